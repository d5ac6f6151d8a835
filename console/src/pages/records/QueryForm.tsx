import { useState } from "react";
import type { RecordQuery, Topic } from "../../api/types";
import { fromTimeInput, toTimeInput } from "../../lib/format";
import { setParams } from "../../lib/router";
import { Button } from "../../ui/Button";
import { OffsetField, PartitionSelect, Select, TextField, TimeField } from "../../ui/fields";
import { isSearch, parseQuery, STARTS } from "./query";

type Draft = ReturnType<typeof toDraft>;

const NO_FILTERS = { contains: "", key: "", headerKey: "", headerValue: "" };

interface Props {
  topic: Topic;
  query: RecordQuery;
  /** Called when the form is submitted without a change. */
  onRepeat: () => void;
}

/** Edits the record query in the URL. */
export function QueryForm({ topic, query, onRepeat }: Props) {
  const [draft, setDraft] = useState(() => toDraft(query));
  const applied = JSON.stringify(query);
  const [draftSource, setDraftSource] = useState(applied);
  if (draftSource !== applied) {
    setDraftSource(applied);
    setDraft(toDraft(query));
  }

  const edit = (changes: Partial<Draft>) => setDraft({ ...draft, ...changes });
  const apply = (next: Draft) => {
    const params = toParams(next);
    if (JSON.stringify(parseQuery(query.topic, params)) === applied) onRepeat();
    else setParams(params);
  };
  const choose = (changes: Partial<Draft>) => {
    const next = { ...draft, ...changes };
    setDraft(next);
    if (isComplete(next)) apply(next);
  };

  return (
    <form
      className="query-form"
      role="search"
      aria-label="Records"
      onSubmit={(event) => {
        event.preventDefault();
        apply(draft);
      }}
    >
      <Select label="Start" options={STARTS} value={draft.start} onChange={(start) => choose({ start })} />
      {draft.start === "offset" && (
        <OffsetField label="Offset" value={draft.offset} onChange={(offset) => edit({ offset })} />
      )}
      {draft.start === "time" && (
        <TimeField label="Local time" value={draft.time} onChange={(time) => edit({ time })} />
      )}
      <PartitionSelect
        unset="All"
        partitions={topic.partitions.map((row) => row.partition)}
        value={draft.partition}
        onChange={(partition) => choose({ partition })}
      />
      <TextField
        label="Value contains"
        type="search"
        aria-keyshortcuts="/"
        placeholder="Case-sensitive text"
        value={draft.contains}
        onChange={(contains) => edit({ contains })}
      />
      <TextField label="Key" placeholder="Whole key" value={draft.key} onChange={(key) => edit({ key })} />
      <TextField
        label="Header name"
        required={draft.headerValue !== ""}
        value={draft.headerKey}
        onChange={(headerKey) => edit({ headerKey })}
      />
      <TextField
        label="Header value"
        placeholder="Any"
        value={draft.headerValue}
        onChange={(headerValue) => edit({ headerValue })}
      />
      <div className="actions">
        <Button type="submit">Search</Button>
        {isSearch(query) && (
          <Button variant="quiet" onClick={() => choose(NO_FILTERS)}>
            Clear
          </Button>
        )}
      </div>
    </form>
  );
}

function toDraft(query: RecordQuery) {
  return {
    start: query.start ?? "newest",
    offset: query.start === "offset" ? (query.value ?? "") : "",
    time: query.start === "time" ? toTimeInput(query.value ?? "") : "",
    partition: query.partition?.toString() ?? "",
    contains: query.contains ?? "",
    key: query.key ?? "",
    headerKey: query.header_key ?? "",
    headerValue: query.header_value ?? "",
  };
}

function isComplete(draft: Draft): boolean {
  if (draft.headerValue && !draft.headerKey) return false;
  if (draft.start === "offset") return /^\d+$/.test(draft.offset);
  return draft.start !== "time" || draft.time !== "";
}

function toParams(draft: Draft) {
  let value;
  if (draft.start === "offset") value = draft.offset;
  if (draft.start === "time") value = fromTimeInput(draft.time);
  return {
    partition: draft.partition || undefined,
    start: draft.start === "newest" ? undefined : draft.start,
    value,
    key: draft.key || undefined,
    header_key: draft.headerKey || undefined,
    header_value: draft.headerValue || undefined,
    contains: draft.contains || undefined,
  };
}
