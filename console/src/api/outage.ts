import { useEffect } from "react";
import { Store, useStore } from "../lib/store";
import { ApiError, UNREACHABLE } from "./client";

export type Outage = "gateway" | "postgres";

/** One entry for each mounted view that cannot load its data. */
const reports = new Store<{ outage: Outage }[]>([]);

export function outageOf(error: unknown): Outage | undefined {
  if (!(error instanceof ApiError)) return undefined;
  if (error.code === UNREACHABLE) return "gateway";
  return error.status === 503 ? "postgres" : undefined;
}

/** Shows the outage banner for as long as the calling component passes an outage. */
export function useReportOutage(outage: Outage | undefined) {
  useEffect(() => {
    if (!outage) return;
    const report = { outage };
    reports.set([...reports.get(), report]);
    return () => reports.set(reports.get().filter((other) => other !== report));
  }, [outage]);
}

export function useOutage(): Outage | undefined {
  const current = useStore(reports);
  return (current.find(({ outage }) => outage === "gateway") ?? current[0])?.outage;
}
