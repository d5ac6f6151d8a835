import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useClusterDenial } from "../../api/session";
import type { Connector } from "../../api/types";
import { formatCount, formatDuration, plural } from "../../lib/format";
import { Badge, type Tone } from "../../ui/Badge";
import { Button } from "../../ui/Button";
import { Name, NameLink } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { Reason } from "../../ui/Reason";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { DIALOGS, type Action } from "./dialogs";

const STATES: Record<Connector["state"], { label: string; tone: Tone }> = {
  running: { label: "Running", tone: "success" },
  snapshot: { label: "Snapshot", tone: "info" },
  resync: { label: "Resync", tone: "info" },
  paused: { label: "Paused", tone: "warning" },
  failed: { label: "Failed", tone: "error" },
  removing: { label: "Removing", tone: "neutral" },
};

const RESYNC_PHASES = {
  waiting: "waiting",
  reading_topic: "reading the topic",
  comparing: "comparing rows",
  deleting: "finding deleted rows",
  writing: "writing rows",
  cleaning_up: "cleaning up",
};

function actionsOf({ state, warning }: Connector): Action[] {
  if (state === "paused") return ["Resume", "Remove"];
  const actions: Action[] = ["Resync", "Pause", "Remove"];
  return state === "failed" || warning !== null ? ["Resume", ...actions] : actions;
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
          { header: "Connector", cell: (connector) => <Route connector={connector} /> },
          { header: "State", kind: "prose", cell: (connector) => <State connector={connector} /> },
          { header: "Records", kind: "number", cell: ({ records }) => formatCount(records) },
          {
            header: "Backlog",
            kind: "number",
            cell: ({ backlog, backlog_seconds }) => (
              <>
                {formatCount(backlog)}
                {backlog_seconds !== null && <div className="hint">{formatDuration(backlog_seconds)} old</div>}
              </>
            ),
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

function Route({ connector: { name, kind, table, topic } }: { connector: Connector }) {
  const ends = [
    <>
      table <Name>{table}</Name>
    </>,
    <>
      topic <NameLink page="topic" name={topic} />
    </>,
  ];
  const [from, to] = kind === "capture" ? ends : ends.reverse();
  return (
    <div className="connector-route">
      <Name>{name}</Name>
      <div className="hint">
        {kind === "capture" ? "Capture" : "Sink"} from {from}
      </div>
      <div className="hint">to {to}</div>
    </div>
  );
}

function describeResync({ dry_run, phase, checked, total, error, ...rows }: NonNullable<Connector["resync"]>): string {
  const subject = dry_run ? "The dry run" : "The resync";
  if (phase === "failed") return `${subject} has failed: ${error ?? ""}`;
  if (phase === "done") {
    const counts = (["missing", "changed", "extra", "moved"] as const).map(
      (kind) => `${formatCount(rows[kind])} ${kind}`,
    );
    return `${subject} ${dry_run ? "found" : "repaired"} ${counts.join(", ")} rows`;
  }
  return `${subject} is ${RESYNC_PHASES[phase]}: ${formatCount(checked)}${total === null ? "" : ` of about ${formatCount(total)}`}`;
}

function State({ connector }: { connector: Connector }) {
  const { state, snapshot_rows, snapshot_estimate, dead_letters, error, warning, resync } = connector;
  const total = snapshot_estimate === null ? "" : ` of about ${formatCount(snapshot_estimate)}`;
  const progress = state === "snapshot" ? `${formatCount(snapshot_rows ?? 0)}${total} rows` : null;
  const details = [
    progress,
    resync && describeResync(resync),
    error,
    warning,
    dead_letters > 0 ? plural(dead_letters, "dead letter") : null,
  ];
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
