/** Stands for a value that is unknown or does not apply. */
export const NONE = "–";

const integer = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const compact = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const threeDigits = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 });

/** Formats an integer exactly. A string is a decimal 64-bit value. */
export function formatCount(count: string | number | bigint | null): string {
  if (count === null) return NONE;
  return integer.format(typeof count === "string" ? BigInt(count) : count);
}

export function plural(count: string | number | bigint, noun: string): string {
  return `${formatCount(count)} ${noun}${String(count) === "1" ? "" : "s"}`;
}

export function formatCompact(value: number): string {
  return compact.format(value);
}

export function formatBytes(bytes: number | null): string {
  if (bytes === null) return NONE;
  const units = ["B", "kB", "MB", "GB", "TB", "PB"];
  const power = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), units.length - 1);
  return `${threeDigits.format(bytes / 1000 ** power)} ${units[power] ?? ""}`;
}

/** Formats a duration with its two largest units, such as "3 h 20 min". */
export function formatDuration(seconds: number | null): string {
  if (seconds === null) return NONE;
  if (seconds < 10) return `${Math.round(Math.max(seconds, 0) * 10) / 10} s`;
  const total = Math.round(seconds);
  const parts = [
    [Math.floor(total / 86400), "d"],
    [Math.floor(total / 3600) % 24, "h"],
    [Math.floor(total / 60) % 60, "min"],
    [total % 60, "s"],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  return parts
    .slice(first, first + 2)
    .filter(([count]) => count > 0)
    .map(([count, unit]) => `${formatCount(count)} ${unit}`)
    .join(" ");
}

/** Formats Unix milliseconds in the browser's time zone, as "2026-01-31 14:05:09". */
export function formatTime(milliseconds: number): string {
  return localIsoTime(milliseconds).slice(0, 19).replace("T", " ");
}

/** Formats a record's timestamp. A value outside the years 1970 to 9999 is shown as a number. */
export function formatTimestamp(timestamp: string): string {
  if (timestamp === "-1") return "No timestamp";
  return isDate(timestamp) ? localIsoTime(Number(timestamp)).replace("T", " ") : timestamp;
}

/** Converts Unix milliseconds to the value of a `datetime-local` input. */
export function toTimeInput(timestamp: string): string {
  return isDate(timestamp) ? localIsoTime(Number(timestamp)).slice(0, 19) : "";
}

export function fromTimeInput(value: string): string {
  return String(new Date(value).getTime());
}

/** Formats partition numbers as ranges, such as "0–3, 7". */
export function formatRanges(numbers: number[]): string {
  const ranges: [number, number][] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.[1] === number - 1) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}–${to}`)).join(", ");
}

function isDate(timestamp: string): boolean {
  return /^\d+$/.test(timestamp) && BigInt(timestamp) < BigInt(Date.UTC(9999, 11, 31));
}

function localIsoTime(milliseconds: number): string {
  const offset = new Date(milliseconds).getTimezoneOffset() * 60_000;
  return new Date(milliseconds - offset).toISOString().slice(0, -1);
}
