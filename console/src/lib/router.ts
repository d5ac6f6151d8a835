// The hooks of wouter's main module decode the query string, which would decode a name that contains "%" twice.
import { useMemo } from "react";
import { navigate, usePathname, useSearch } from "wouter/use-browser-location";

export { navigate };

/** A page is one path segment, so that relative URLs resolve alike on every page. The overview is "". */
export type PageName =
  | ""
  | "topics"
  | "topic"
  | "groups"
  | "group"
  | "queues"
  | "queue"
  | "connectors"
  | "schemas"
  | "schema"
  | "transactions"
  | "users"
  | "acls";

export type Params = Record<string, string | number | undefined>;

/** Returns a relative URL. Undefined parameters are omitted. */
export function href(page: PageName, params: Params = {}): string {
  return `./${page}${queryString(params)}`;
}

export function recordHref(topic: string, partition: number, offset: string): string {
  return href("topic", { name: topic, partition, start: "offset", value: offset });
}

/** Changes some parameters of the current URL and retains the others. */
export function setParams(changes: Params, options?: { replace: boolean }) {
  const search = queryString({ ...Object.fromEntries(new URLSearchParams(location.search)), ...changes });
  if (search !== location.search) navigate(location.pathname + search, options);
}

export function usePageName(): string {
  return usePathname().split("/").at(-1) ?? "";
}

export function useParams(): Partial<Record<string, string>> {
  const search = useSearch();
  return useMemo(() => Object.fromEntries(new URLSearchParams(search)), [search]);
}

/** Parses a parameter that is a non-negative 32-bit integer. */
export function integerParam(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,9}$/.test(text) ? Number(text) : undefined;
}

function queryString(params: Params): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) if (value !== undefined) search.set(name, String(value));
  return search.size > 0 ? `?${search.toString()}` : "";
}
