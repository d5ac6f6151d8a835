import { useState } from "react";
import { api, unwrap } from "../../api/client";
import type { Config } from "../../api/types";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";
import { Notice } from "../../ui/Notice";
import { canDeleteRecords, explainValue } from "./configs";

interface Props {
  topic: string;
  config: Config;
  onClose: () => void;
}

function alter(topic: string, setting: string, value: string | null) {
  return unwrap(api.PATCH("/topic/configs", { params: { query: { name: topic } }, body: { [setting]: value } }));
}

export function EditConfigDialog({ topic, config, onClose }: Props) {
  const [value, setValue] = useState(config.value);
  const [confirming, setConfirming] = useState(false);

  const submit = async () => {
    if (canDeleteRecords(config.name) && !confirming) {
      setConfirming(true);
      return null;
    }
    await alter(topic, config.name, value);
    return `Changed ${config.name}.`;
  };
  const edit = (next: string) => {
    setValue(next);
    setConfirming(false);
  };

  return (
    <FormDialog
      title="Edit setting"
      submitLabel={confirming ? "Confirm change" : "Save"}
      danger={confirming}
      submit={submit}
      onClose={onClose}
    >
      <p className="muted">{config.documentation}</p>
      <TextField label={config.name} hint={explainValue(config.name, value)} value={value} onChange={edit} />
      {confirming && (
        <Notice tone="warning" role="alert">
          Changing this setting from <Name>{config.value}</Name> to <Name>{value}</Name> can delete records permanently.
        </Notice>
      )}
    </FormDialog>
  );
}

export function ResetConfigDialog({ topic, config, onClose }: Props) {
  const danger = canDeleteRecords(config.name);
  const submit = async () => {
    await alter(topic, config.name, null);
    return `Reset ${config.name}.`;
  };
  return (
    <FormDialog title="Reset setting" submitLabel="Reset to default" danger={danger} submit={submit} onClose={onClose}>
      <p>
        This removes the topic's value <Name>{config.value}</Name> for <code>{config.name}</code>, so that the default
        applies.
      </p>
      {danger && <Notice tone="warning">The default can delete records permanently.</Notice>}
    </FormDialog>
  );
}
