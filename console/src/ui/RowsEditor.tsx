import type { ReactNode } from "react";
import { Button } from "./Button";
import { Icon } from "./Icon";

interface Props<T> {
  legend: string;
  /** The name of one row, such as "header". */
  noun: string;
  rows: T[];
  blank: T;
  onChange: (rows: T[]) => void;
  children: (row: T, update: (changes: Partial<T>) => void) => ReactNode;
}

/** Edits a list in which each row has the same fields. */
export function RowsEditor<T>({ legend, noun, rows, blank, onChange, children }: Props<T>) {
  return (
    <fieldset>
      <legend>{legend}</legend>
      {rows.map((row, index) => (
        <div key={index} className="field-row" role="group" aria-label={`${noun} ${index + 1}`}>
          {children(row, (changes) => onChange(rows.with(index, { ...row, ...changes })))}
          <Button variant="quiet" aria-label={`Remove ${noun}`} onClick={() => onChange(rows.toSpliced(index, 1))}>
            <Icon name="close" />
          </Button>
        </div>
      ))}
      <div>
        <Button small onClick={() => onChange([...rows, blank])}>
          Add {noun}
        </Button>
      </div>
    </fieldset>
  );
}
