import { shorten, visibleLines } from "../lib/text";

/** A reason can be a whole stack trace. */
export function Reason({ text }: { text: string }) {
  const summary = shorten(text.split("\n", 1)[0] ?? "", 120);
  if (summary === text) return visibleLines(text);
  return (
    <details>
      <summary>{visibleLines(summary) || "Details"}</summary>
      <pre className="code">{visibleLines(text)}</pre>
    </details>
  );
}
