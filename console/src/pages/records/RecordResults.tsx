import { useCallback, useEffect, useState } from "react";
import { outageOf, useReportOutage } from "../../api/outage";
import type { RecordQuery } from "../../api/types";
import { useStore } from "../../lib/store";
import { Button } from "../../ui/Button";
import { ErrorNotice, Notice } from "../../ui/Notice";
import { Empty, Failure, Loading } from "../../ui/states";
import { isSearch } from "./query";
import { RecordRow } from "./RecordRow";
import { RecordScan, type ScanState } from "./scan";
import { ScanStatus } from "./ScanStatus";

/** Runs a query once and shows its records. The parent changes the key to run another query. */
export function RecordResults({ query }: { query: RecordQuery }) {
  const [scan] = useState(() => new RecordScan(query));
  useEffect(() => {
    scan.resume();
    return () => scan.stop();
  }, [scan]);
  const state = useStore(scan.state);
  const { records, error, status } = state;
  useReportOutage(outageOf(error));

  // New records would move the expanded record and eventually evict it.
  const pauseTail = useCallback(() => {
    if (scan.isTail) scan.stop();
  }, [scan]);

  const linked = linkedOffset(query);
  const settled = records.length > 0 || status === "complete";
  return (
    <>
      <ScanStatus scan={scan} state={state} />
      <div className="stack results-body">
        {linked !== undefined && settled && records[0]?.offset !== linked && (
          <Notice tone="info">
            Partition {query.partition} has no committed record at offset {linked}.
          </Notice>
        )}
        {error && records.length > 0 && <ErrorNotice error={error} retry={() => scan.resume()} />}
        {records.length === 0 ? (
          <NoRecords scan={scan} state={state} />
        ) : (
          <div className="card">
            <table className="records" aria-label="Records">
              <thead>
                <tr>
                  <th scope="col">Timestamp</th>
                  <th scope="col" className="cell-number">
                    Partition
                  </th>
                  <th scope="col" className="cell-number">
                    Offset
                  </th>
                  <th scope="col">Key</th>
                  <th scope="col">Value</th>
                  <th scope="col" className="cell-number">
                    Size
                  </th>
                </tr>
              </thead>
              <tbody>
                {records.map((record) => (
                  <RecordRow
                    key={`${record.partition}:${record.offset}`}
                    topic={query.topic}
                    record={record}
                    initiallyOpen={record.offset === linked}
                    onOpen={pauseTail}
                  />
                ))}
              </tbody>
            </table>
            {!scan.isTail && status !== "complete" && (
              <div className="card-footer load-more">
                <Button busy={status === "running"} onClick={() => scan.resume()}>
                  Load more
                </Button>
              </div>
            )}
          </div>
        )}
      </div>
    </>
  );
}

/** The offset of the record that the query identifies, as in a link to that record. */
function linkedOffset(query: RecordQuery): string | undefined {
  const identifiesRecord = query.start === "offset" && query.partition !== undefined && !isSearch(query);
  return identifiesRecord ? query.value?.replace(/^0+(?=\d)/, "") : undefined;
}

function NoRecords({ scan, state }: { scan: RecordScan; state: ScanState }) {
  if (state.error) return <Failure error={state.error} retry={() => scan.resume()} />;
  if (state.status === "running" && state.remaining === undefined) return <Loading />;
  if (scan.isTail) return <Empty title="No new records yet">Records appear here when they are committed.</Empty>;
  if (state.status !== "complete") return <Empty title="No records found so far" />;
  if (isSearch(scan.query)) {
    return (
      <Empty title="No matching records">Keys and headers must match exactly, and the search is case-sensitive.</Empty>
    );
  }
  return <Empty title="No records">The topic has no committed records in this range.</Empty>;
}
