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

export const DIALOGS = { Pause: PauseDialog, Resume: ResumeDialog, Remove: RemoveDialog };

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

function ResumeDialog({ connector: { name, kind, error }, onClose }: Props) {
  const [skipFailed, setSkipFailed] = useState(false);
  const submit = async () => {
    await unwrap(api.POST("/connector/resume", { params: { query: { name } }, body: { skip_failed: skipFailed } }));
    return `Resumed the ${kind}.`;
  };
  const failed = kind === "capture" ? "held changes" : "failed records";
  return (
    <FormDialog title={`Resume ${kind}`} submitLabel="Resume" danger={skipFailed} submit={submit} onClose={onClose}>
      <p>
        <Name>{name}</Name> continues where it stopped, and its warning is cleared.
      </p>
      {error !== null && (
        <Checkbox label={`Permanently skip the ${failed}`} value={skipFailed} onChange={setSkipFailed} />
      )}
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
