import { formatCount, plural } from "../../lib/format";
import { Badge } from "../../ui/Badge";
import { Button } from "../../ui/Button";
import { isSearch, progress } from "./query";
import { TAIL_CAPACITY, TIME_LIMIT_SECONDS, type RecordScan, type ScanState } from "./scan";

const SEARCH_STATES: Record<ScanState["status"], string> = {
  running: "Searching",
  "page-full": "More may follow",
  stopped: "Search canceled",
  "timed-out": `Search paused after ${TIME_LIMIT_SECONDS} seconds`,
  failed: "Search failed",
  complete: "Search complete",
};

/** Reports a scan's progress, with the button that stops or resumes it. */
export function ScanStatus({ scan, state }: { scan: RecordScan; state: ScanState }) {
  const { status, records, scanned, remaining = 0n } = state;
  const running = status === "running";
  const toggle = (stopLabel: string, resumeLabel: string) => (
    <Button small onClick={() => (running ? scan.stop() : scan.resume())}>
      {running ? stopLabel : resumeLabel}
    </Button>
  );
  const throttled = state.throttled && <span>Waiting for other searches to finish…</span>;

  if (scan.isTail) {
    const live = state.remaining !== undefined && !state.error;
    return (
      <div className="scan-status">
        <span role="status">
          {running ? (
            <Badge tone={live ? "success" : "neutral"}>{live ? "Live" : "Connecting"}</Badge>
          ) : (
            <Badge>Paused</Badge>
          )}
        </span>
        {toggle("Pause", "Resume")}
        <span>
          {records.length === TAIL_CAPACITY && "Last "}
          {plural(records.length, "record")}
          {remaining > 0n && `, ${formatCount(remaining)} behind`}
        </span>
        {state.skipped > 0n && <Badge tone="warning">Skipped {plural(state.skipped, "record")} to keep up</Badge>}
        {throttled}
      </div>
    );
  }

  const interrupted = status === "stopped" || status === "timed-out";
  if (!isSearch(scan.query) && !interrupted) {
    return (
      <div className="scan-status">
        <span role="status">
          {state.remaining !== undefined && plural(records.length, "record")}
          {records.length > 1 && (scan.query.start === "newest" ? ", newest first" : ", oldest first")}
        </span>
        {throttled}
      </div>
    );
  }

  return (
    <div className="scan-status">
      {(running || interrupted) && toggle("Cancel", "Continue")}
      {(running || interrupted) && <progress aria-label="Search progress" value={progress(scanned, remaining)} />}
      <span role="status">
        {SEARCH_STATES[status]}: {plural(records.length, "record")} found
      </span>
      {state.remaining !== undefined && (
        <span>
          {formatCount(scanned)} of {plural(scanned + remaining, "offset")} scanned
        </span>
      )}
      {throttled}
    </div>
  );
}
