import { formatBytes, formatDuration } from "../../lib/format";

/** Whether a change of this setting can make retention or compaction delete records. */
export function canDeleteRecords(name: string): boolean {
  return /retention|cleanup|compact/.test(name);
}

/** Restates a large number of milliseconds or bytes in a readable unit. */
export function explainValue(name: string, value: string): string | undefined {
  if (!/^\d{4,15}$/.test(value)) return undefined;
  if (name.endsWith(".ms")) return formatDuration(Number(value) / 1000);
  return name.endsWith(".bytes") ? formatBytes(Number(value)) : undefined;
}
