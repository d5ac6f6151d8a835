import { useState, type ReactNode } from "react";
import { Pager } from "./Pager";

/** A topic can have 4,096 partitions, which are too many to render on every refresh. */
const MAX_ROWS = 100;

export interface Column<T> {
  header: string;
  cell: (row: T) => ReactNode;
  kind?: "number" | "actions" | "prose";
}

export interface TableProps<T> {
  label: string;
  columns: Column<T>[];
  rows: T[];
  rowKey: (row: T, index: number) => string | number;
  footer?: ReactNode;
}

export function Table<T>({ label, columns, rows, rowKey, footer }: TableProps<T>) {
  const [requestedSkip, setSkip] = useState(0);
  const skip = requestedSkip < rows.length ? requestedSkip : 0;
  return (
    <div className="card">
      <div className="scroll" role="group" aria-label={label} tabIndex={0}>
        <table aria-label={label}>
          <thead>
            <tr>
              {columns.map(({ header, kind }) => (
                <th key={header} scope="col" className={kind && `cell-${kind}`}>
                  {kind === "actions" ? <span className="visually-hidden">{header}</span> : header}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(skip, skip + MAX_ROWS).map((row, index) => (
              <tr key={rowKey(row, index)}>
                {columns.map(({ header, kind, cell }) => (
                  <td key={header} className={kind && `cell-${kind}`}>
                    {cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > MAX_ROWS && <Pager skip={skip} size={MAX_ROWS} total={rows.length} onChange={setSkip} />}
      {footer}
    </div>
  );
}
