import { api, unwrap } from "../../api/client";
import { useReportOutage } from "../../api/outage";
import { useApiQuery } from "../../api/query";
import type { Overview } from "../../api/types";
import { formatBytes, formatCompact, formatCount, formatDuration, NONE } from "../../lib/format";
import { visible } from "../../lib/text";
import { Badge } from "../../ui/Badge";
import { Name } from "../../ui/Name";
import { Notice } from "../../ui/Notice";
import { Page, Section, Stats } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";
import { Chart, type ChartDefinition } from "./Chart";
import { Findings } from "./Findings";
import { PostgresHealth } from "./PostgresHealth";

const CHARTS: ChartDefinition[] = [
  {
    title: "Throughput",
    series: [
      { label: "Produced", field: "produced_bytes" },
      { label: "Fetched", field: "fetched_bytes" },
    ],
    format: (value) => `${formatBytes(value)}/s`,
  },
  {
    title: "Record rate",
    series: [{ label: "Produced", field: "produced_records" }],
    format: (value) => `${formatCompact(value)}/s`,
  },
  { title: "Consumer lag", series: [{ label: "Records in all groups", field: "lag_records" }], format: formatCompact },
  { title: "Time lag", series: [{ label: "Slowest group", field: "lag_seconds" }], format: formatDuration },
];

export function OverviewPage() {
  const query = useApiQuery(["overview"], () => unwrap(api.GET("/overview")));
  useReportOutage(query.data?.postgres === null ? "postgres" : undefined);
  const clusterId = query.data?.cluster_id;
  return (
    <Page title="Overview" description={clusterId && `Cluster ${visible(clusterId)}`}>
      <Loaded query={query}>{(overview) => <Cluster overview={overview} />}</Loaded>
    </Page>
  );
}

function Cluster({ overview }: { overview: Overview }) {
  const ready = overview.not_ready_reason === null;
  return (
    <>
      {overview.not_ready_reason !== null && (
        <Notice tone="error">
          <strong>This gateway cannot serve clients:</strong> {visible(overview.not_ready_reason)}
        </Notice>
      )}
      <Stats
        items={{
          Status: <Badge tone={ready ? "success" : "error"}>{ready ? "Ready" : "Not ready"}</Badge>,
          Gateways: overview.gateways.length || NONE,
          Topics: formatCount(overview.topics),
          Partitions: formatCount(overview.partitions),
          Groups: formatCount(overview.groups),
          "Table size": formatBytes(overview.postgres?.table_bytes ?? null),
        }}
      />
      <Section
        title="Last hour"
        aside={<span className="muted">Rates cover this gateway, and lag covers the cluster.</span>}
      >
        <div className="two-columns">
          {CHARTS.map((definition) => (
            <Chart key={definition.title} definition={definition} samples={overview.samples} />
          ))}
        </div>
      </Section>
      <Findings />
      <PostgresHealth postgres={overview.postgres} />
      <Gateways gateways={overview.gateways} />
    </>
  );
}

function Gateways({ gateways }: Pick<Overview, "gateways">) {
  return (
    <Section title="Gateways">
      {gateways.length === 0 ? (
        <Empty title="No gateway is registered" />
      ) : (
        <Table
          label="Gateways"
          rows={gateways}
          rowKey={(gateway) => gateway.node_id}
          columns={[
            {
              header: "Node ID",
              cell: (gateway) => (
                <>
                  {gateway.node_id} {gateway.is_self && <Badge tone="info">This gateway</Badge>}
                </>
              ),
            },
            { header: "Address", cell: (gateway) => <Name>{gateway.address}</Name> },
            { header: "Rack", cell: (gateway) => <Name>{gateway.rack ?? NONE}</Name> },
            { header: "Version", cell: (gateway) => gateway.version ?? "Unknown (before 0.32)" },
          ]}
        />
      )}
    </Section>
  );
}
