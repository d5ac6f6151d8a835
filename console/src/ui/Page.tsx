import { useEffect, useId, type ReactNode } from "react";
import { href, type PageName } from "../lib/router";
import { shorten, visible } from "../lib/text";
import { Link } from "./Link";
import { Name } from "./Name";

export function useTitle(title: string) {
  useEffect(() => {
    document.title = `${shorten(visible(title), 80)} · pgqueue-gateway`;
  }, [title]);
}

interface PageProps {
  title: string;
  parent?: { page: PageName; label: string };
  description?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}

export function Page({ title, parent, description, actions, children }: PageProps) {
  useTitle(parent ? `${title} · ${parent.label}` : title);
  return (
    <>
      <div className="page-header">
        <div className="page-title">
          <div className="breadcrumb">
            {parent && <Link href={href(parent.page)}>{parent.label}</Link>}
            <h1>
              <Name>{title}</Name>
            </h1>
          </div>
          {description && <p className="muted">{description}</p>}
        </div>
        {actions && <div className="actions">{actions}</div>}
      </div>
      {children}
    </>
  );
}

export function Section({ title, aside, children }: { title: string; aside?: ReactNode; children: ReactNode }) {
  const id = useId();
  return (
    <section className="stack" aria-labelledby={id}>
      <div className="section-header">
        <h2 id={id}>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

/** A row of key figures. */
export function Stats({ items }: { items: Record<string, ReactNode> }) {
  return (
    <dl className="stats card">
      {Object.entries(items).map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
