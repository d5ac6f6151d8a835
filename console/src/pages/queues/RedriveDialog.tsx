import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import type { Queue } from "../../api/types";
import { formatCount, plural } from "../../lib/format";
import { integerParam } from "../../lib/router";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";

const OUTCOMES = [
  { field: "requeued", name: "Requeued", effect: "The record becomes ready again, for this group only." },
  {
    field: "republished",
    name: "Republished",
    effect: "The record has expired. Its dead letter is produced as a new record, which every group receives.",
  },
  { field: "unrecoverable", name: "Unrecoverable", effect: "No usable copy exists, so the record remains dead." },
] as const;

export function RedriveDialog({ queue: { group, topic }, onClose }: { queue: Queue; onClose: () => void }) {
  const [limitText, setLimitText] = useState("");
  const limit = integerParam(limitText) || undefined;
  const redrive = (dry_run: boolean) =>
    unwrap(api.POST("/queue/redrive", { params: { query: { group, topic } }, body: { limit, dry_run } }));
  const dryRun = useApiQuery(["redrive", group, topic, limit], () => redrive(true), { once: true });

  const count = dryRun.data ? dryRun.data.requeued + dryRun.data.republished : 0;
  const submit = async () => {
    const { requeued, republished, unrecoverable } = await redrive(false);
    return `Redrive complete: ${formatCount(requeued)} requeued, ${formatCount(republished)} republished, ${formatCount(unrecoverable)} unrecoverable.`;
  };

  return (
    <FormDialog
      title="Redrive dead records"
      submitLabel={dryRun.data ? `Redrive ${plural(count, "record")}` : "Redrive"}
      disabled={count === 0}
      submit={submit}
      onClose={onClose}
    >
      <TextField
        label="Maximum number of records"
        inputMode="numeric"
        pattern="[1-9][0-9]{0,8}"
        title="A positive whole number"
        placeholder="All"
        value={limitText}
        onChange={setLimitText}
      />
      <Loaded query={dryRun}>
        {(counts) => (
          <Table
            label="Dry run"
            rows={[...OUTCOMES]}
            rowKey={(outcome) => outcome.field}
            columns={[
              {
                header: "Expected outcome",
                kind: "prose",
                cell: (outcome) => (
                  <>
                    {outcome.name}
                    <div className="hint">{outcome.effect}</div>
                  </>
                ),
              },
              {
                header: "Records",
                kind: "number",
                cell: (outcome) => <strong>{formatCount(counts[outcome.field])}</strong>,
              },
            ]}
          />
        )}
      </Loaded>
    </FormDialog>
  );
}
