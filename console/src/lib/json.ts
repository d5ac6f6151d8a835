// JSON is formatted as tokens, because JSON.parse rounds large numbers, reorders numeric keys and drops duplicates.

export interface Token {
  kind: "key" | "string" | "literal" | "plain";
  text: string;
}

// The closing quote is optional because previews are truncated.
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Without a limit, the output would grow with the square of the nesting depth. */
const MAX_INDENT = 32;

const opens = (text: string | undefined) => text === "{" || text === "[";
const closes = (text: string | undefined) => text === "}" || text === "]";

/** Splits JSON text into tokens, with indentation between them. */
export function indentedTokens(json: string): Token[] {
  const texts = json.match(TOKEN) ?? [];
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(Math.max(depth, 0), MAX_INDENT))}`;
  return texts.map((text, index): Token => {
    const next = texts[index + 1];
    if (opens(text)) {
      depth += 1;
      return { kind: "plain", text: closes(next) ? text : text + newline() };
    }
    if (closes(text)) {
      depth -= 1;
      return { kind: "plain", text: opens(texts[index - 1]) ? text : newline() + text };
    }
    if (text === ",") return { kind: "plain", text: text + newline() };
    if (text === ":") return { kind: "plain", text: ": " };
    if (text.startsWith('"')) return { kind: next === ":" ? "key" : "string", text };
    return { kind: "literal", text };
  });
}

export function indentJson(json: string): string {
  return indentedTokens(json)
    .map((token) => token.text)
    .join("");
}
