import type { Overview } from "../../api/types";
import { formatDuration } from "../../lib/format";
import { Name } from "../../ui/Name";
import { Section, Stats } from "../../ui/Page";
import { Empty } from "../../ui/states";
import { Table } from "../../ui/Table";

export function PostgresHealth({ postgres }: Pick<Overview, "postgres">) {
  if (!postgres) {
    return (
      <Section title="PostgreSQL">
        <Empty title="No connection">The gateway cannot reach PostgreSQL.</Empty>
      </Section>
    );
  }
  return (
    <Section title="PostgreSQL">
      <Stats
        items={{
          Version: <span title={postgres.version}>{/\d\S*/.exec(postgres.version)?.[0] ?? postgres.version}</span>,
          "Round trip": `${postgres.round_trip_ms.toFixed(1)} ms`,
          Connections: `${postgres.connections} of ${postgres.max_connections}`,
          "Oldest transaction": formatDuration(postgres.oldest_transaction_seconds),
        }}
      />
      <div className="two-columns">
        <Table
          label="Connection pools"
          rows={postgres.pools}
          rowKey={(pool) => pool.name}
          columns={[
            { header: "Connection pool", cell: (pool) => pool.name },
            { header: "Usage", cell: (pool) => <progress aria-label={pool.name} value={pool.in_use} max={pool.max} /> },
            { header: "In use", kind: "number", cell: (pool) => `${pool.in_use} of ${pool.max}` },
          ]}
        />
        {postgres.replicas.length === 0 ? (
          <Empty title="No replicas" />
        ) : (
          <Table
            label="Replicas"
            rows={postgres.replicas}
            rowKey={(_replica, index) => index}
            columns={[
              { header: "Replica", cell: (replica) => <Name>{replica.address}</Name> },
              { header: "State", cell: (replica) => replica.state },
              { header: "Lag", kind: "number", cell: (replica) => formatDuration(replica.lag_seconds) },
            ]}
          />
        )}
      </div>
    </Section>
  );
}
