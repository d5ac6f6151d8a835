import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useDenial } from "../../api/session";
import type { Topic } from "../../api/types";
import { formatCount, plural } from "../../lib/format";
import { href } from "../../lib/router";
import { Badge } from "../../ui/Badge";
import { DialogButton } from "../../ui/Dialog";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Link } from "../../ui/Link";
import { Notice } from "../../ui/Notice";
import { Table } from "../../ui/Table";
import { MAX_PARTITIONS } from "./summary";

export function PartitionsTab({ topic }: { topic: Topic }) {
  const denial = useDenial(topic.permissions.includes("alter"), "ALTER permission on this topic");
  return (
    <>
      <div className="toolbar">
        <span className="muted">
          Topic ID <code>{topic.id}</code>
        </span>
        <DialogButton denial={denial} dialog={(close) => <AddPartitionsDialog topic={topic} onClose={close} />}>
          Add partitions
        </DialogButton>
      </div>
      <Table
        label="Partitions"
        rows={topic.partitions}
        rowKey={(row) => row.partition}
        columns={[
          {
            header: "Partition",
            cell: ({ partition, stable_offset, end_offset }) => (
              <>
                <Link href={href("topic", { name: topic.summary.name, partition })}>Partition {partition}</Link>{" "}
                {stable_offset !== end_offset && <Badge tone="warning">Open transaction</Badge>}
              </>
            ),
          },
          { header: "Log start offset", kind: "number", cell: (row) => row.start_offset },
          { header: "Last stable offset", kind: "number", cell: (row) => row.stable_offset },
          { header: "Log end offset", kind: "number", cell: (row) => row.end_offset },
          {
            header: "Records",
            kind: "number",
            cell: (row) => formatCount(BigInt(row.end_offset) - BigInt(row.start_offset)),
          },
        ]}
      />
    </>
  );
}

function AddPartitionsDialog({ topic, onClose }: { topic: Topic; onClose: () => void }) {
  const { name, partitions } = topic.summary;
  const [count, setCount] = useState(String(partitions + 1));
  const submit = async () => {
    await unwrap(api.PUT("/topic/partitions", { params: { query: { name } }, body: { count: Number(count) } }));
    return `The topic now has ${plural(Number(count), "partition")}.`;
  };
  return (
    <FormDialog title="Add partitions" submitLabel="Add partitions" submit={submit} onClose={onClose}>
      <TextField
        label="New partition count"
        hint={`The topic has ${plural(partitions, "partition")}.`}
        type="number"
        required
        min={partitions + 1}
        max={MAX_PARTITIONS}
        value={count}
        onChange={setCount}
      />
      <Notice tone="warning">
        Partitions cannot be removed. Producers will map keys to different partitions, so a key's new records can be
        consumed before its existing records.
      </Notice>
    </FormDialog>
  );
}
