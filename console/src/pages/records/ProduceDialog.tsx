import { useState } from "react";
import { api, unwrap } from "../../api/client";
import type { Input, Topic } from "../../api/types";
import { visible } from "../../lib/text";
import { PartitionSelect, Select, TextArea, TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { RowsEditor } from "../../ui/RowsEditor";
import { ProducedMessage } from "./ProducedMessage";

interface Draft {
  encoding: NonNullable<Input>["encoding"] | "null";
  data: string;
}

const BLANK: Draft = { encoding: "text", data: "" };
const BYTES = [
  ["text", "Text"],
  ["hex", "Hex"],
  ["base64", "Base64"],
] as const;
const KEY_ENCODINGS = [...BYTES, ["schema", "Schema"], ["null", "Null"]] as const;
const VALUE_ENCODINGS = [...BYTES, ["schema", "Schema"], ["null", "Tombstone"]] as const;
const HEADER_ENCODINGS = [...BYTES, ["null", "Null"]] as const;

function toInput({ encoding, data }: Draft): Input {
  if (encoding === "null") return null;
  return { encoding, data: encoding === "hex" || encoding === "base64" ? data.replace(/\s/g, "") : data };
}

interface Props {
  topic: Topic;
  onProduced: () => void;
  onClose: () => void;
}

export function ProduceDialog({ topic, onProduced, onClose }: Props) {
  const { name } = topic.summary;
  const [partition, setPartition] = useState("");
  const [key, setKey] = useState(BLANK);
  const [value, setValue] = useState(BLANK);
  const [headers, setHeaders] = useState<(Draft & { key: string })[]>([]);
  // An empty key would send all such records to one partition. The hex encoding can still produce an empty key.
  const keyIsBlank = key.encoding === "text" && key.data === "";

  const submit = async () => {
    const body = {
      topic: name,
      partition: partition ? Number(partition) : undefined,
      key: keyIsBlank ? null : toInput(key),
      value: toInput(value),
      headers: headers.map((header) => ({ key: header.key, value: toInput(header) })),
    };
    const produced = await unwrap(api.POST("/records", { body }));
    onProduced();
    return <ProducedMessage produced={produced} />;
  };
  const schemaHint = (draft: Draft, part: string) =>
    draft.encoding === "schema" && `Enter JSON. It is serialized with the latest version of ${visible(name)}-${part}.`;

  return (
    <FormDialog title="Produce record" submitLabel="Produce" wide submit={submit} onClose={onClose}>
      <div className="payload-input">
        <TextField
          label="Key"
          hint={schemaHint(key, "key")}
          placeholder={keyIsBlank ? "null" : undefined}
          disabled={key.encoding === "null"}
          value={key.data}
          onChange={(data) => setKey({ ...key, data })}
        />
        <Select
          label="Key encoding"
          options={KEY_ENCODINGS}
          value={key.encoding}
          onChange={(encoding) => setKey({ ...key, encoding })}
        />
      </div>
      <div className="payload-input">
        <TextArea
          label="Value"
          hint={schemaHint(value, "value")}
          rows={8}
          disabled={value.encoding === "null"}
          value={value.data}
          onChange={(data) => setValue({ ...value, data })}
        />
        <div className="stack">
          <Select
            label="Value encoding"
            options={VALUE_ENCODINGS}
            value={value.encoding}
            onChange={(encoding) => setValue({ ...value, encoding })}
          />
          <PartitionSelect
            unset="Automatic"
            partitions={topic.partitions.map((row) => row.partition)}
            value={partition}
            onChange={setPartition}
          />
        </div>
      </div>
      <RowsEditor legend="Headers" noun="header" rows={headers} blank={{ ...BLANK, key: "" }} onChange={setHeaders}>
        {(header, update) => (
          <>
            <TextField label="Header name" required value={header.key} onChange={(key) => update({ key })} />
            <TextField
              label="Header value"
              disabled={header.encoding === "null"}
              value={header.data}
              onChange={(data) => update({ data })}
            />
            <Select
              label="Encoding"
              options={HEADER_ENCODINGS}
              value={header.encoding}
              onChange={(encoding) => update({ encoding })}
            />
          </>
        )}
      </RowsEditor>
    </FormDialog>
  );
}
