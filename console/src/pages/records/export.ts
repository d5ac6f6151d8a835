import type { KafkaRecord, Payload, RecordQuery } from "../../api/types";
import { progress, readPage } from "./query";

// The browser holds the whole file until it is saved.
export const MAX_RECORDS = 100_000;
export const MAX_BYTES = 250_000_000;
const PAGE_SIZE = 1000;

export interface ExportProgress {
  records: number;
  bytes: number;
  /** From 0 to 1. */
  done: number;
}

export interface ExportResult {
  parts: Blob[];
  records: number;
  /** Whether a limit ended the export before the query was complete. */
  capped: boolean;
}

/** Reads the records of a query as JSON Lines. Rejects if the signal is aborted. */
export async function exportRecords(
  query: RecordQuery,
  signal: AbortSignal,
  onProgress: (progress: ExportProgress) => void,
): Promise<ExportResult> {
  const parts: Blob[] = [];
  let [records, bytes, scanned] = [0, 0, 0n];
  let cursor: string | undefined;
  do {
    const limit = Math.min(PAGE_SIZE, MAX_RECORDS - records);
    const page = await readPage({ ...query, cursor, limit, full: true }, signal);
    const part = new Blob(page.records.map((record) => toLine(query.topic, record)));
    parts.push(part);
    records += page.records.length;
    bytes += part.size;
    scanned += BigInt(page.scanned);
    cursor = page.cursor ?? undefined;
    const done = Math.max(progress(scanned, BigInt(page.remaining)), records / MAX_RECORDS, bytes / MAX_BYTES);
    onProgress({ records, bytes, done });
  } while (cursor !== undefined && records < MAX_RECORDS && bytes < MAX_BYTES);
  signal.throwIfAborted();
  return { parts, records, capped: cursor !== undefined };
}

function toLine(topic: string, { partition, offset, timestamp, key, value, headers }: KafkaRecord): string {
  const line = {
    topic,
    partition,
    offset,
    timestamp,
    key: exported(key),
    value: exported(value),
    headers: headers.map((header) => ({ key: header.key, value: exported(header.value) })),
  };
  return `${JSON.stringify(line)}\n`;
}

function exported(payload: Payload) {
  if (!payload) return null;
  const { format, text, truncated, base64, schema_id } = payload;
  return { format, text: format === "binary" || truncated ? undefined : text, base64, schema_id };
}
