import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import type { RecordQuery } from "../../api/types";
import { Button } from "../../ui/Button";
import { Code } from "../../ui/Code";
import { CopyButton } from "../../ui/CopyButton";
import { Dialog } from "../../ui/Dialog";
import { Loaded } from "../../ui/states";

export function SqlDialog({ query, onClose }: { query: RecordQuery; onClose: () => void }) {
  const statement = useApiQuery(["sql", query], () => unwrap(api.POST("/records/sql", { body: query })), {
    once: true,
  });
  return (
    <Dialog title="Copy as SQL" wide onClose={onClose}>
      <div className="dialog-body">
        <p className="muted">Run this statement in psql or another PostgreSQL client. The console does not run it.</p>
        <Loaded query={statement}>{({ sql }) => <Code label="SQL statement" text={sql} />}</Loaded>
      </div>
      <div className="dialog-actions">
        <Button onClick={onClose}>Close</Button>
        {statement.data && <CopyButton variant="primary" text={statement.data.sql} />}
      </div>
    </Dialog>
  );
}
