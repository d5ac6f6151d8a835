import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useDenial } from "../../api/session";
import type { Group, OffsetChange } from "../../api/types";
import { formatCount, fromTimeInput, NONE, plural } from "../../lib/format";
import { OffsetField, PartitionSelect, Select, TimeField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Notice } from "../../ui/Notice";
import { Table } from "../../ui/Table";

const TARGETS = [
  ["earliest", "Earliest offset"],
  ["latest", "Latest offset"],
  ["offset", "Specific offset"],
  ["time", "Time"],
  ["shift", "Relative offset"],
] as const;

interface Draft {
  topic: string;
  partition: string;
  to: (typeof TARGETS)[number][0];
  value: string;
}

export function ResetOffsetsDialog({ group, onClose }: { group: Group; onClose: () => void }) {
  const { name, topics, members } = group.summary;
  const denial = useDenial();
  const [draft, setDraft] = useState<Draft>({ topic: topics[0] ?? "", partition: "", to: "earliest", value: "" });
  const [preview, setPreview] = useState<{ draft: Draft; changes: OffsetChange[] }>();
  // Any edit invalidates the preview, including an edit made while the preview was loading.
  const changes = preview?.draft === draft ? preview.changes : undefined;
  const edit = (edits: Partial<Draft>) => setDraft({ ...draft, ...edits });

  const submit = async () => {
    const params = { query: { name } };
    if (!changes) {
      setPreview({
        draft,
        changes: await unwrap(api.POST("/group/offsets/preview", { params, body: toRequest(draft) })),
      });
      return null;
    }
    const offsets = changes.map(({ partition, offset }) => ({ partition, offset }));
    await unwrap(api.PUT("/group/offsets", { params, body: { topic: draft.topic, offsets } }));
    return `Reset the offsets of ${plural(offsets.length, "partition")}.`;
  };

  const valueField = { value: draft.value, onChange: (value: string) => edit({ value }) };
  const partitions = group.offsets.filter((row) => row.topic === draft.topic).map((row) => row.partition);
  return (
    <FormDialog
      title="Reset offsets"
      submitLabel={changes ? "Apply reset" : "Preview"}
      danger={changes !== undefined}
      disabled={changes !== undefined && denial !== undefined}
      wide
      submit={submit}
      onClose={onClose}
    >
      <div className="field-grid">
        <Select
          label="Topic"
          options={topics}
          value={draft.topic}
          onChange={(topic) => edit({ topic, partition: "" })}
        />
        <PartitionSelect
          unset="All"
          partitions={partitions}
          value={draft.partition}
          onChange={(partition) => edit({ partition })}
        />
        <Select label="Reset to" options={TARGETS} value={draft.to} onChange={(to) => edit({ to, value: "" })} />
        {draft.to === "offset" && <OffsetField label="Offset" {...valueField} />}
        {draft.to === "shift" && (
          <OffsetField label="Shift by" hint="A negative number moves back." signed {...valueField} />
        )}
        {draft.to === "time" && <TimeField label="Local time" {...valueField} />}
      </div>
      {denial && <Notice tone="info">{denial} You can preview a reset, but not apply it.</Notice>}
      {!denial && members > 0 && <Notice tone="warning">Stop the group's members before you apply the reset.</Notice>}
      {changes && <Preview changes={changes} />}
    </FormDialog>
  );
}

function toRequest({ topic, partition, to, value }: Draft) {
  return {
    topic,
    partition: partition ? Number(partition) : undefined,
    to,
    value: to === "time" ? fromTimeInput(value) : value || undefined,
  };
}

function Preview({ changes }: { changes: OffsetChange[] }) {
  return (
    <Table
      label="Preview"
      rows={changes}
      rowKey={(change) => change.partition}
      columns={[
        { header: "Partition", cell: (change) => change.partition },
        { header: "Current offset", kind: "number", cell: (change) => change.current ?? NONE },
        { header: "New offset", kind: "number", cell: (change) => <strong>{change.offset}</strong> },
        { header: "Effect", kind: "number", cell: effect },
        { header: "Lag afterward", kind: "number", cell: (change) => formatCount(change.lag_after) },
      ]}
    />
  );
}

function effect({ current, offset }: OffsetChange): string {
  if (current === null) return NONE;
  const distance = BigInt(offset) - BigInt(current);
  if (distance === 0n) return "No change";
  return distance > 0n ? `Skips ${formatCount(distance)}` : `Rewinds ${formatCount(-distance)}`;
}
