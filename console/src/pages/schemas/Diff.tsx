import { diffLines } from "diff";
import { useMemo } from "react";
import { plural } from "../../lib/format";
import { visibleLines } from "../../lib/text";
import { Empty } from "../../ui/states";

/** The comparison blocks the page, and its time grows with the square of the number of changes. */
const TIMEOUT_MS = 3000;

interface Side {
  version: number;
  text: string;
}

export function Diff({ from, to }: { from: Side; to: Side }) {
  const changes = useMemo(
    () => diffLines(from.text, to.text, { oneChangePerToken: true, ignoreNewlineAtEof: true, timeout: TIMEOUT_MS }),
    [from.text, to.text],
  );
  if (!changes) return <Empty title="The versions differ too much to compare">View each version separately.</Empty>;

  const added = changes.filter((change) => change.added).length;
  const removed = changes.filter((change) => change.removed).length;
  return (
    <div className="card">
      <div className="card-header">
        From version {from.version} to version {to.version}: {plural(added, "line")} added, {plural(removed, "line")}{" "}
        removed
      </div>
      <pre className="diff" role="group" aria-label="Differences">
        {changes.map((change, index) => {
          const line = visibleLines(change.value.replace(/\r?\n$/, ""));
          if (change.added) return <ins key={index}>{line}</ins>;
          return change.removed ? <del key={index}>{line}</del> : <span key={index}>{line}</span>;
        })}
      </pre>
    </div>
  );
}
