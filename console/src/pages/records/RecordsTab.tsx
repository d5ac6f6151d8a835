import { useState } from "react";
import { useDenial } from "../../api/session";
import type { RecordQuery, Topic } from "../../api/types";
import { formatRanges } from "../../lib/format";
import { href, useParams } from "../../lib/router";
import { DialogButton } from "../../ui/Dialog";
import { Link } from "../../ui/Link";
import { Notice } from "../../ui/Notice";
import { Empty } from "../../ui/states";
import { ExportDialog } from "./ExportDialog";
import { ProduceDialog } from "./ProduceDialog";
import { parseQuery } from "./query";
import { QueryForm } from "./QueryForm";
import { RecordResults } from "./RecordResults";
import { SqlDialog } from "./SqlDialog";

export function RecordsTab({ topic }: { topic: Topic }) {
  const query = parseQuery(topic.summary.name, useParams());
  const denial = useDenial(topic.permissions.includes("write"), "WRITE permission on this topic");
  const [runs, setRuns] = useState(0);
  const runAgain = () => setRuns((count) => count + 1);
  const onProduced = () => {
    if (query.start !== "tail") runAgain();
  };

  const produce = (
    <DialogButton
      variant="primary"
      denial={denial}
      dialog={(close) => <ProduceDialog topic={topic} onProduced={onProduced} onClose={close} />}
    >
      Produce record
    </DialogButton>
  );
  if (!topic.permissions.includes("read")) {
    return (
      <>
        <div className="actions">{produce}</div>
        <Empty title="Access denied">You need the READ permission on this topic to see its records.</Empty>
      </>
    );
  }

  // A tail has no end, so its export and its SQL cover the existing records.
  const finiteQuery: RecordQuery = query.start === "tail" ? { ...query, start: "newest" } : query;
  return (
    <>
      <QueryForm topic={topic} query={query} onRepeat={runAgain} />
      <OpenTransactionNotice topic={topic} partition={query.partition} />
      <div className="results">
        <div className="actions results-actions">
          <DialogButton dialog={(close) => <SqlDialog query={finiteQuery} onClose={close} />}>Copy as SQL</DialogButton>
          <DialogButton dialog={(close) => <ExportDialog query={finiteQuery} onClose={close} />}>Export</DialogButton>
          {produce}
        </div>
        <RecordResults key={JSON.stringify([query, runs])} query={query} />
      </div>
    </>
  );
}

function OpenTransactionNotice({ topic, partition }: { topic: Topic; partition?: number }) {
  const blocked = topic.partitions
    .filter(
      (row) => (partition ?? row.partition) === row.partition && BigInt(row.stable_offset) < BigInt(row.end_offset),
    )
    .map((row) => row.partition);
  if (blocked.length === 0) return null;
  return (
    <Notice tone="info">
      Records behind an <Link href={href("transactions")}>open transaction</Link> in{" "}
      {blocked.length === 1 ? "partition" : "partitions"} {formatRanges(blocked)} are not shown yet.
    </Notice>
  );
}
