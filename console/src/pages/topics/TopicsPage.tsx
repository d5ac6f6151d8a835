import { api, unwrap } from "../../api/client";
import { useDenial } from "../../api/session";
import { formatBytes, formatCount } from "../../lib/format";
import { Badge } from "../../ui/Badge";
import { DialogButton } from "../../ui/Dialog";
import { NameLink } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { CreateTopicDialog } from "./CreateTopicDialog";
import { formatRecords, formatRetention } from "./summary";

export function TopicsPage() {
  const create = (
    <DialogButton variant="primary" denial={useDenial()} dialog={(close) => <CreateTopicDialog onClose={close} />}>
      Create topic
    </DialogButton>
  );
  return (
    <Page title="Topics" actions={create}>
      <SearchBox label="Search topics" />
      <PagedTable
        label="Topics"
        load={(query) => unwrap(api.GET("/topics", { params: { query } }))}
        rowKey={(topic) => topic.name}
        empty={<Empty title="No topics">Create a topic here, with a Kafka client or with SQL.</Empty>}
        columns={[
          {
            header: "Name",
            cell: (topic) => (
              <>
                <NameLink page="topic" name={topic.name} /> {topic.compacted && <Badge>Compacted</Badge>}
              </>
            ),
          },
          { header: "Partitions", kind: "number", cell: (topic) => formatCount(topic.partitions) },
          { header: "Records", kind: "number", cell: formatRecords },
          { header: "Estimated size", kind: "number", cell: (topic) => formatBytes(topic.payload_bytes) },
          { header: "Retention", kind: "number", cell: formatRetention },
          { header: "Groups", kind: "number", cell: (topic) => formatCount(topic.groups) },
          { header: "Storage", cell: (topic) => topic.storage_format },
        ]}
      />
    </Page>
  );
}
