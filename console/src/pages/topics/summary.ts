import type { TopicSummary } from "../../api/types";
import { formatCount, formatDuration } from "../../lib/format";

export const MAX_PARTITIONS = 4096;

/** Compaction leaves gaps between offsets, so the count of a compacted topic is an upper limit. */
export function formatRecords(topic: TopicSummary): string {
  return `${topic.compacted && topic.records !== "0" ? "≤ " : ""}${formatCount(topic.records)}`;
}

export function formatRetention(topic: TopicSummary): string {
  return topic.retention_seconds === null ? "Unlimited" : formatDuration(topic.retention_seconds);
}
