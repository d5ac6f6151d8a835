// Control characters are invisible, and bidirectional controls reorder the text around them.
const HIDDEN = /[\p{Cc}\p{Bidi_Control}\u200b\u2028\u2029\ufeff]/gu;

const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Replaces control characters with escapes such as `\u202e`, for display on one line. */
export function visible(text: string): string {
  return text.replace(HIDDEN, escape);
}

/** Like `visible`, but retains line breaks and tabs. */
export function visibleLines(text: string): string {
  return text.replace(HIDDEN, (character) => ("\n\r\t".includes(character) ? character : escape(character)));
}

export function shorten(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}
