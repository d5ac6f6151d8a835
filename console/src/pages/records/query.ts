import { api, hasStatus, unwrap } from "../../api/client";
import type { RecordPage, RecordQuery } from "../../api/types";
import { integerParam } from "../../lib/router";
import { delay } from "../../lib/wait";

export type Start = NonNullable<RecordQuery["start"]>;

export const STARTS = [
  ["newest", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "Offset"],
  ["time", "Time"],
  ["tail", "Live tail"],
] as const satisfies [Start, string][];

const THROTTLE_RETRY_MS = 1000;

/** Reads the record query from the URL's parameters. */
export function parseQuery(topic: string, params: Partial<Record<string, string>>): RecordQuery {
  const start = STARTS.find(([name]) => name === params.start)?.[0] ?? "newest";
  return {
    topic,
    partition: integerParam(params.partition),
    start,
    value: start === "offset" || start === "time" ? params.value : undefined,
    key: params.key,
    header_key: params.header_key,
    header_value: params.header_value,
    contains: params.contains,
  };
}

export function isSearch(query: RecordQuery): boolean {
  return [query.key, query.header_key, query.contains].some((filter) => filter !== undefined);
}

export function singleRecordQuery(topic: string, partition: number, offset: string): RecordQuery {
  return { topic, partition, start: "offset", value: offset, limit: 1 };
}

/** Reads one page, and retries while the gateway is running too many searches. */
export async function readPage(body: RecordQuery, signal: AbortSignal, onThrottled?: () => void): Promise<RecordPage> {
  for (;;) {
    try {
      return await unwrap(api.POST("/records/query", { body, signal }));
    } catch (error) {
      if (!hasStatus(error, 429)) throw error;
    }
    onThrottled?.();
    await delay(THROTTLE_RETRY_MS, signal);
  }
}

/** The part of a query's offsets that has been scanned, from 0 to 1. */
export function progress(scanned: bigint, remaining: bigint): number {
  const total = scanned + remaining;
  return total > 0n ? Number((scanned * 1000n) / total) / 1000 : 0;
}
