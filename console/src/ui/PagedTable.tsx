import type { ReactNode } from "react";
import { useApiQuery } from "../api/query";
import { integerParam, setParams, useParams } from "../lib/router";
import { Button } from "./Button";
import { Name } from "./Name";
import { Pager } from "./Pager";
import { Empty, Loaded } from "./states";
import { Table, type TableProps } from "./Table";

const PAGE_SIZE = 50;

interface Props<T> extends Omit<TableProps<T>, "rows" | "footer"> {
  /** The inputs of `load` other than the search and the page. */
  scope?: unknown[];
  load: (query: { search?: string; skip: number; limit: number }) => Promise<{ total: number; items: T[] }>;
  empty: ReactNode;
}

/** A polled list that the gateway searches and pages according to the URL's `search` and `skip` parameters. */
export function PagedTable<T>({ scope = [], load, empty, ...table }: Props<T>) {
  const params = useParams();
  const page = { search: params.search || undefined, skip: integerParam(params.skip) ?? 0, limit: PAGE_SIZE };
  const query = useApiQuery(["list", table.label, ...scope, page], async () => ({ ...page, ...(await load(page)) }), {
    keepPrevious: true,
  });
  const goTo = (skip: number) => setParams({ skip: skip || undefined });

  return (
    <Loaded query={query}>
      {({ items, total, skip, search }) => {
        if (items.length > 0) {
          const pager = <Pager skip={skip} size={PAGE_SIZE} total={total} onChange={goTo} />;
          return <Table {...table} rows={items} footer={pager} />;
        }
        if (skip > 0) {
          return (
            <Empty title="This page is past the end of the list">
              <Button onClick={() => goTo(0)}>Go to the first page</Button>
            </Empty>
          );
        }
        if (!search) return empty;
        return (
          <Empty title="No matches">
            No name contains <Name>{search}</Name>.
          </Empty>
        );
      }}
    </Loaded>
  );
}
