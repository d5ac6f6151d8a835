import { useState } from "react";
import { api, unwrap } from "../../api/client";
import type { Connector } from "../../api/types";
import { Checkbox } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";

interface Props {
  connector: Connector;
  onClose: () => void;
}

export const DIALOGS = { Pause: PauseDialog, Resume: ResumeDialog, Resync: ResyncDialog, Remove: RemoveDialog };

export type Action = keyof typeof DIALOGS;

function PauseDialog({ connector: { name, kind }, onClose }: Props) {
  const submit = async () => {
    await unwrap(api.POST("/connector/pause", { params: { query: { name } } }));
    return `Paused the ${kind}.`;
  };
  return (
    <FormDialog title={`Pause ${kind}`} submitLabel="Pause" submit={submit} onClose={onClose}>
      <p>
        <Name>{name}</Name>{" "}
        {kind === "capture"
          ? "stops publishing. The table's changes are kept until you resume it."
          : "stops writing. Retention can delete records before you resume it."}
      </p>
    </FormDialog>
  );
}

function ResumeDialog({ connector: { name, kind, state, error }, onClose }: Props) {
  const [skipFailed, setSkipFailed] = useState(false);
  const submit = async () => {
    await unwrap(api.POST("/connector/resume", { params: { query: { name } }, body: { skip_failed: skipFailed } }));
    return `Resumed the ${kind}.`;
  };
  const failed = kind === "capture" ? "held changes" : "failed records";
  return (
    <FormDialog title={`Resume ${kind}`} submitLabel="Resume" danger={skipFailed} submit={submit} onClose={onClose}>
      <p>
        <Name>{name}</Name> continues where it stopped.
        {state !== "paused" && !skipFailed && " Its warnings about differences are dismissed without a repair."}
      </p>
      {error !== null && (
        <Checkbox label={`Permanently skip the ${failed}`} value={skipFailed} onChange={setSkipFailed} />
      )}
    </FormDialog>
  );
}

function ResyncDialog({ connector: { name, kind }, onClose }: Props) {
  const [dryRun, setDryRun] = useState(false);
  const submit = async () => {
    await unwrap(api.POST("/connector/resync", { params: { query: { name } }, body: { dry_run: dryRun } }));
    return dryRun ? "Started counting the differences." : "Started the resync.";
  };
  return (
    <FormDialog title={`Resync ${kind}`} submitLabel="Resync" danger={!dryRun} submit={submit} onClose={onClose}>
      <p>
        <Name>{name}</Name>{" "}
        {kind === "capture"
          ? "publishes the rows in which its topic differs from the table, and deletes the keys that the table lacks."
          : "writes the rows in which its table differs from the captured table, and deletes all rows that the captured table lacks."}
      </p>
      <Checkbox label="Only count the differences" value={dryRun} onChange={setDryRun} />
    </FormDialog>
  );
}

function RemoveDialog({ connector: { name, kind }, onClose }: Props) {
  const [discard, setDiscard] = useState(false);
  const submit = async () => {
    const query = { name, discard_backlog: discard };
    const { removed } = await unwrap(api.DELETE("/connector", { params: { query } }));
    return removed ? `Removed the ${kind}.` : "The capture will be removed when its backlog is published.";
  };
  return (
    <FormDialog title={`Remove ${kind}`} submitLabel={`Remove ${kind}`} danger submit={submit} onClose={onClose}>
      <p>
        This removes <Name>{name}</Name> and its {kind === "capture" ? "triggers" : "offsets"}. The table and the topic
        are kept.
      </p>
      {kind === "capture" && <Checkbox label="Discard unpublished changes" value={discard} onChange={setDiscard} />}
    </FormDialog>
  );
}
