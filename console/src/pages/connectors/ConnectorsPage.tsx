import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useClusterDenial } from "../../api/session";
import type { Connector } from "../../api/types";
import { formatCount, formatDuration, NONE, plural } from "../../lib/format";
import { href } from "../../lib/router";
import { Badge, type Tone } from "../../ui/Badge";
import { Button } from "../../ui/Button";
import { Link } from "../../ui/Link";
import { Name } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { Reason } from "../../ui/Reason";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { DIALOGS, type Action } from "./dialogs";

const STATES: Record<Connector["state"], { label: string; tone: Tone }> = {
  running: { label: "Running", tone: "success" },
  snapshot: { label: "Snapshot", tone: "info" },
  paused: { label: "Paused", tone: "warning" },
  failed: { label: "Failed", tone: "error" },
  removing: { label: "Removing", tone: "neutral" },
};

function actionsOf({ state, warning }: Connector): Action[] {
  if (state === "paused") return ["Resume", "Remove"];
  return state === "failed" || warning !== null ? ["Resume", "Pause", "Remove"] : ["Pause", "Remove"];
}

export function ConnectorsPage() {
  const denial = useClusterDenial();
  // The dialog keeps the connector that the user chose, even if a refresh changes or removes its row.
  const [chosen, setChosen] = useState<{ action: Action; connector: Connector }>();
  const Dialog = chosen && DIALOGS[chosen.action];
  return (
    <Page title="Connectors" description="A capture publishes a table to a topic. A sink writes a topic to a table.">
      <SearchBox label="Search connectors, tables and topics" />
      <PagedTable
        label="Connectors"
        load={(query) => unwrap(api.GET("/connectors", { params: { query } }))}
        rowKey={(connector) => connector.name}
        empty={
          <Empty title="No connectors">
            Create one with the SQL function <code>metadata_queue_capture</code> or <code>metadata_queue_sink</code>.
          </Empty>
        }
        columns={[
          { header: "Name", cell: ({ name }) => <Name>{name}</Name> },
          { header: "Kind", cell: ({ kind }) => (kind === "capture" ? "Capture" : "Sink") },
          { header: "Table", cell: ({ table }) => <Name>{table}</Name> },
          {
            header: "Topic",
            cell: ({ topic }) => (
              <Link href={href("topic", { name: topic })}>
                <Name>{topic}</Name>
              </Link>
            ),
          },
          { header: "State", kind: "prose", cell: (connector) => <State connector={connector} /> },
          { header: "Records", kind: "number", cell: ({ records }) => formatCount(records) },
          { header: "Backlog", kind: "number", cell: ({ backlog }) => formatCount(backlog) },
          {
            header: "Backlog age",
            kind: "number",
            cell: ({ backlog_seconds }) => (backlog_seconds === null ? NONE : formatDuration(backlog_seconds)),
          },
          {
            header: "Actions",
            kind: "actions",
            cell: (connector) =>
              actionsOf(connector).map((action) => (
                <Button
                  key={action}
                  small
                  variant={action === "Remove" ? "danger-outline" : undefined}
                  aria-haspopup="dialog"
                  denial={denial}
                  onClick={() => setChosen({ action, connector })}
                >
                  {action}
                </Button>
              )),
          },
        ]}
      />
      {Dialog && <Dialog connector={chosen.connector} onClose={() => setChosen(undefined)} />}
    </Page>
  );
}

function State({ connector }: { connector: Connector }) {
  const { state, snapshot_rows, snapshot_estimate, dead_letters, error, warning } = connector;
  const total = snapshot_estimate === null ? "" : ` of about ${formatCount(snapshot_estimate)}`;
  const progress = state === "snapshot" ? `${formatCount(snapshot_rows ?? 0)}${total} rows` : null;
  const details = [progress, error, warning, dead_letters > 0 ? plural(dead_letters, "dead letter") : null];
  return (
    <>
      <Badge tone={STATES[state].tone}>{STATES[state].label}</Badge>
      {details
        .filter((text) => text !== null)
        .map((text) => (
          <div key={text} className="hint">
            <Reason text={text} />
          </div>
        ))}
    </>
  );
}
