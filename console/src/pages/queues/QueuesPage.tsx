import { api, unwrap } from "../../api/client";
import { formatCount, formatDuration, NONE } from "../../lib/format";
import { href } from "../../lib/router";
import { Badge } from "../../ui/Badge";
import { Link } from "../../ui/Link";
import { Name } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";

export function QueuesPage() {
  return (
    <Page title="Queues">
      <SearchBox label="Search groups and topics" />
      <PagedTable
        label="Queues"
        load={(query) => unwrap(api.GET("/queues", { params: { query } }))}
        rowKey={({ group, topic }) => JSON.stringify([group, topic])}
        empty={
          <Empty title="No queues">A queue appears when a share consumer or a SQL worker receives from a topic.</Empty>
        }
        columns={[
          {
            header: "Group",
            cell: ({ group, topic }) => (
              <Link href={href("queue", { group, topic })}>
                <Name>{group}</Name>
              </Link>
            ),
          },
          {
            header: "Topic",
            cell: (queue) => (
              <>
                <Name>{queue.topic}</Name> {queue.paused && <Badge tone="warning">Paused</Badge>}
              </>
            ),
          },
          { header: "Ready", kind: "number", cell: (queue) => formatCount(queue.ready) },
          { header: "In flight", kind: "number", cell: (queue) => formatCount(queue.in_flight) },
          { header: "Delayed", kind: "number", cell: (queue) => formatCount(queue.delayed) },
          {
            header: "Dead",
            kind: "number",
            cell: ({ dead }) => (dead === "0" ? dead : <Badge tone="error">{formatCount(dead)}</Badge>),
          },
          {
            header: "Oldest ready",
            kind: "number",
            cell: (queue) => (queue.ready === "0" ? NONE : formatDuration(queue.oldest_seconds)),
          },
        ]}
      />
    </Page>
  );
}
