import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { ProducedMessage } from "./ProducedMessage";

interface Props {
  topic: string;
  partition: number;
  offset: string;
  onClose: () => void;
}

export function ResendDialog({ topic, partition, offset, onClose }: Props) {
  const [target, setTarget] = useState(topic);
  const submit = async () => {
    const body = { topic, partition, offset, to_topic: target === topic ? undefined : target };
    return <ProducedMessage produced={await unwrap(api.POST("/records/resend", { body }))} />;
  };
  return (
    <FormDialog title="Resend record" submitLabel="Resend" submit={submit} onClose={onClose}>
      <p>
        This produces a copy of the record at offset {offset} of partition {partition}, with the same key, value and
        headers and a new timestamp. Every group that reads the destination topic receives the copy.
      </p>
      <TextField label="Destination topic" required value={target} onChange={setTarget} />
    </FormDialog>
  );
}
