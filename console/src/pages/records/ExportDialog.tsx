import { useMutation } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import type { RecordQuery } from "../../api/types";
import { download } from "../../lib/download";
import { formatBytes, plural } from "../../lib/format";
import { Button } from "../../ui/Button";
import { Dialog } from "../../ui/Dialog";
import { ErrorNotice, Notice } from "../../ui/Notice";
import { exportRecords, MAX_BYTES, MAX_RECORDS, type ExportProgress } from "./export";

const NO_PROGRESS: ExportProgress = { records: 0, bytes: 0, done: 0 };

export function ExportDialog({ query, onClose }: { query: RecordQuery; onClose: () => void }) {
  const [progress, setProgress] = useState(NO_PROGRESS);
  const controller = useRef<AbortController>(null);
  useEffect(() => () => controller.current?.abort(), []);

  const { mutate, data, error, isPending } = useMutation({
    mutationFn: async () => {
      controller.current = new AbortController();
      setProgress(NO_PROGRESS);
      const { parts, ...result } = await exportRecords(query, controller.current.signal, setProgress);
      if (result.records > 0) download(`${query.topic}.jsonl`, parts);
      return result;
    },
  });

  return (
    <Dialog title="Export records" onClose={onClose}>
      <div className="dialog-body">
        <p>
          This saves all records of the current query as JSON Lines, {query.start === "newest" ? "newest" : "oldest"}{" "}
          first. Each key, value and header has its decoded text and its exact bytes in Base64.
        </p>
        <p className="muted">
          An export stops at {plural(MAX_RECORDS, "record")} or {formatBytes(MAX_BYTES)}.
        </p>
        {isPending && (
          <div className="scan-status">
            <progress aria-label="Export progress" value={progress.done} />
            {plural(progress.records, "record")}, {formatBytes(progress.bytes)}
          </div>
        )}
        {data && (
          <Notice tone={data.capped ? "warning" : "success"} role="status">
            {data.records === 0 ? "The query has no records to export." : `Exported ${plural(data.records, "record")}.`}
            {data.capped &&
              " The export reached its limit, so the file is incomplete. Narrow the query to export the rest."}
          </Notice>
        )}
        {error && <ErrorNotice error={error} />}
      </div>
      <div className="dialog-actions">
        <Button onClick={onClose}>{data ? "Close" : "Cancel"}</Button>
        <Button variant="primary" busy={isPending} onClick={() => mutate()}>
          Export
        </Button>
      </div>
    </Dialog>
  );
}
