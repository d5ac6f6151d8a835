import type { ReactNode } from "react";
import { hasStatus } from "../api/client";
import type { Loadable } from "../api/query";
import { Button } from "./Button";
import { ErrorNotice, ErrorText } from "./Notice";

export function Loading() {
  return (
    <div className="state" role="status">
      <span className="spinner" />
      Loading…
    </div>
  );
}

export function Empty({ title, children }: { title: string; children?: ReactNode }) {
  return (
    <div className="state">
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

export function Failure({ error, retry }: { error: Error; retry: () => void }) {
  let title = "The data could not be loaded";
  if (hasStatus(error, 403)) title = "Access denied";
  if (hasStatus(error, 404)) title = "Not found";
  return (
    <div className="state" role="alert">
      <strong>{title}</strong>
      <p>
        <ErrorText error={error} />
      </p>
      <Button onClick={retry}>Retry</Button>
    </div>
  );
}

/** Renders a query's data, or its loading or error state. */
export function Loaded<T>({ query, children }: { query: Loadable<T>; children: (data: T) => ReactNode }) {
  const { data, error, retry } = query;
  // Old data is useful during an outage, but misleading after a deletion or the loss of a permission.
  if (error && (data === undefined || hasStatus(error, 403, 404))) return <Failure error={error} retry={retry} />;
  if (data === undefined) return <Loading />;
  return (
    <>
      {error && <ErrorNotice title="Showing earlier data." error={error} retry={retry} />}
      {children(data)}
    </>
  );
}
