import { outageOf } from "../../api/outage";
import type { KafkaRecord, RecordPage, RecordQuery } from "../../api/types";
import { Store } from "../../lib/store";
import { delay, tabVisible } from "../../lib/wait";
import { readPage } from "./query";

const PAGE_SIZE = 50;
export const TAIL_CAPACITY = 1000;
const TAIL_PAGE_SIZE = 500;
const TAIL_INTERVAL_MS = 1000;
const OUTAGE_RETRY_MS = 2000;
/** A search in a forgotten tab must not keep loading the database. */
export const TIME_LIMIT_SECONDS = 60;

export interface ScanState {
  status: "running" | "page-full" | "stopped" | "timed-out" | "failed" | "complete";
  records: KafkaRecord[];
  scanned: bigint;
  /** The records that a tail skipped because they arrived faster than it polls. */
  skipped: bigint;
  /** Undefined before the first response. */
  remaining?: bigint;
  throttled?: boolean;
  error?: Error;
}

/** Follows the cursor of one record query. It can be stopped and resumed without losing or repeating records. */
export class RecordScan {
  readonly state = new Store<ScanState>({ status: "running", records: [], scanned: 0n, skipped: 0n });
  readonly isTail: boolean;
  private cursor?: string;
  private wanted = PAGE_SIZE;
  private controller?: AbortController;

  constructor(readonly query: RecordQuery) {
    this.isTail = query.start === "tail";
  }

  resume() {
    this.controller?.abort();
    this.controller = new AbortController();
    if (this.state.get().records.length >= this.wanted) this.wanted += PAGE_SIZE;
    this.update({ status: "running", error: undefined });
    void this.run(this.controller.signal);
  }

  stop() {
    this.controller?.abort();
    if (this.state.get().status === "running") this.update({ status: "stopped", throttled: false, error: undefined });
  }

  private async run(signal: AbortSignal) {
    const deadline = performance.now() + TIME_LIMIT_SECONDS * 1000;
    for (;;) {
      const page = await this.nextPage(signal);
      if (!page || signal.aborted) return;
      this.append(page, deadline);
      if (this.state.get().status !== "running") return;
      if (this.isTail) {
        if (page.remaining === "0" || page.scanned === "0") await delay(TAIL_INTERVAL_MS, signal);
        await tabVisible(signal);
      }
    }
  }

  /** Retries during an outage. Returns undefined after a stop or any other error. */
  private async nextPage(signal: AbortSignal): Promise<RecordPage | undefined> {
    const limit = this.isTail ? TAIL_PAGE_SIZE : this.wanted - this.state.get().records.length;
    for (;;) {
      try {
        return await readPage({ ...this.query, cursor: this.cursor, limit }, signal, () =>
          this.update({ throttled: true }),
        );
      } catch (error) {
        if (signal.aborted) return undefined;
        const transient = outageOf(error) !== undefined;
        this.update({ error: error as Error, status: transient ? "running" : "failed", throttled: false });
        if (!transient) return undefined;
      }
      await delay(OUTAGE_RETRY_MS, signal);
      await tabVisible(signal);
    }
  }

  private append(page: RecordPage, deadline: number) {
    const previous = this.state.get();
    const records = this.isTail
      ? [...page.records.toReversed(), ...previous.records].slice(0, TAIL_CAPACITY)
      : [...previous.records, ...page.records];
    let status: ScanState["status"] = "running";
    if (page.cursor === null) status = "complete";
    else if (!this.isTail && records.length >= this.wanted) status = "page-full";
    else if (!this.isTail && performance.now() > deadline) status = "timed-out";
    this.cursor = page.cursor ?? undefined;
    this.state.set({
      status,
      records,
      scanned: previous.scanned + BigInt(page.scanned),
      skipped: previous.skipped + BigInt(page.skipped),
      remaining: BigInt(page.remaining),
    });
  }

  private update(changes: Partial<ScanState>) {
    this.state.set({ ...this.state.get(), ...changes });
  }
}
