import { formatCount } from "../lib/format";
import { Button } from "./Button";

interface Props {
  skip: number;
  size: number;
  total: number;
  onChange: (skip: number) => void;
}

export function Pager({ skip, size, total, onChange }: Props) {
  const end = Math.min(skip + size, total);
  return (
    <div className="card-footer">
      <span className="muted">
        {formatCount(skip + 1)}–{formatCount(end)} of {formatCount(total)}
      </span>
      {(skip > 0 || end < total) && (
        <div className="actions">
          <Button small busy={skip === 0} onClick={() => onChange(Math.max(skip - size, 0))}>
            Previous
          </Button>
          <Button small busy={end === total} onClick={() => onChange(end)}>
            Next
          </Button>
        </div>
      )}
    </div>
  );
}
