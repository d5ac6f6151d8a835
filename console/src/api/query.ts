import { keepPreviousData, QueryClient, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { outageOf, useReportOutage } from "./outage";

const POLL_INTERVAL_MS = 5000;
const OUTAGE_RETRY_MS = 2000;

export function createQueryClient(): QueryClient {
  // The default network mode suspends requests while the browser is offline, although a local gateway is reachable.
  return new QueryClient({
    defaultOptions: { queries: { retry: false, networkMode: "always" }, mutations: { networkMode: "always" } },
  });
}

export interface Loadable<T> {
  /** The last successful result, which is retained when a refresh fails. */
  data: T | undefined;
  error: Error | null;
  retry: () => void;
}

interface Options {
  /** Loads the data once for each time that it is shown, instead of polling. */
  once?: boolean;
  /** Shows the previous key's data while the next key loads. */
  keepPrevious?: boolean;
}

/** Loads data and refreshes it while the tab is visible. */
export function useApiQuery<T>(key: unknown[], load: () => Promise<T>, options: Options = {}): Loadable<T> {
  const interval = options.once ? false : POLL_INTERVAL_MS;
  const query = useQuery({
    queryKey: key,
    queryFn: load,
    refetchInterval: ({ state }) => (outageOf(state.error) ? OUTAGE_RETRY_MS : interval),
    refetchOnWindowFocus: !options.once,
    meta: { once: options.once },
    ...(options.once && { gcTime: 0 }),
    ...(options.keepPrevious && { placeholderData: keepPreviousData }),
  });

  // A query without data clears its error during each retry, which would make the error state flicker.
  const [lastError, setLastError] = useState(query.error);
  if (query.error && query.error !== lastError) setLastError(query.error);
  const error = query.error ?? (query.errorUpdatedAt > query.dataUpdatedAt ? lastError : null);

  useReportOutage(outageOf(error));
  return { data: query.data, error, retry: () => void query.refetch() };
}

/** Refreshes the polled data immediately, so that a change is visible without delay. */
export function refreshPolled(client: QueryClient) {
  void client.invalidateQueries({ predicate: (query) => !query.meta?.once });
}
