import { useMemo } from "react";
import { indentedTokens } from "../lib/json";
import { visibleLines } from "../lib/text";

/** One element for each token makes larger documents slow to render. */
const MAX_HIGHLIGHTED_TOKENS = 20_000;

interface Props {
  label: string;
  text: string;
  /** JSON is indented and highlighted. The lines of `columns` are not wrapped. */
  syntax?: "json" | "columns";
}

export function Code({ label, text, syntax }: Props) {
  const content = useMemo(() => (syntax === "json" ? highlight(text) : visibleLines(text)), [text, syntax]);
  return (
    <pre className={syntax === "columns" ? "code columns" : "code"} role="group" aria-label={label} tabIndex={0}>
      {content}
    </pre>
  );
}

function highlight(json: string) {
  const tokens = indentedTokens(json);
  if (tokens.length > MAX_HIGHLIGHTED_TOKENS) return visibleLines(tokens.map(({ text }) => text).join(""));
  return tokens.map(({ kind, text }, index) =>
    kind === "plain" ? (
      text
    ) : (
      <span key={index} className={`json-${kind}`}>
        {visibleLines(text)}
      </span>
    ),
  );
}
