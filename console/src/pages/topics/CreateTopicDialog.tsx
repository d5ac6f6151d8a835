import { useId, useState } from "react";
import { api, unwrap } from "../../api/client";
import { href, navigate } from "../../lib/router";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { RowsEditor } from "../../ui/RowsEditor";
import { MAX_PARTITIONS } from "./summary";

const SUGGESTED_CONFIGS = [
  "cleanup.policy",
  "compression.type",
  "max.message.bytes",
  "pgqueue.partitioner",
  "pgqueue.storage.format",
  "retention.bytes",
  "retention.ms",
];

export function CreateTopicDialog({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [configs, setConfigs] = useState<{ name: string; value: string }[]>([]);
  const suggestions = useId();

  const submit = async () => {
    const body = {
      name,
      partitions: partitions ? Number(partitions) : undefined,
      configs: Object.fromEntries(configs.map((config) => [config.name.trim(), config.value])),
    };
    await unwrap(api.POST("/topics", { body }));
    navigate(href("topic", { name }));
    return `Created topic ${name}.`;
  };

  return (
    <FormDialog title="Create topic" submitLabel="Create topic" submit={submit} onClose={onClose}>
      <TextField
        label="Name"
        hint="Letters, digits, periods, underscores and hyphens."
        required
        value={name}
        onChange={setName}
      />
      <TextField
        label="Partitions"
        hint="You can add partitions later, but not remove them."
        type="number"
        min={1}
        max={MAX_PARTITIONS}
        placeholder="The gateway's default"
        value={partitions}
        onChange={setPartitions}
      />
      <RowsEditor
        legend="Configuration"
        noun="setting"
        rows={configs}
        blank={{ name: "", value: "" }}
        onChange={setConfigs}
      >
        {(config, update) => (
          <>
            <TextField
              label="Setting"
              required
              list={suggestions}
              value={config.name}
              onChange={(name) => update({ name })}
            />
            <TextField label="Value" value={config.value} onChange={(value) => update({ value })} />
          </>
        )}
      </RowsEditor>
      <datalist id={suggestions}>
        {SUGGESTED_CONFIGS.map((config) => (
          <option key={config} value={config} />
        ))}
      </datalist>
    </FormDialog>
  );
}
