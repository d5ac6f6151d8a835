import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { useDenial } from "../../api/session";
import type { Topic } from "../../api/types";
import { formatBytes, formatCount, formatTime } from "../../lib/format";
import { href, useParams } from "../../lib/router";
import { DialogButton } from "../../ui/Dialog";
import { Link } from "../../ui/Link";
import { Page, Stats } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/states";
import { GroupTable } from "../groups/GroupTable";
import { RecordsTab } from "../records/RecordsTab";
import { ConfigurationTab } from "./ConfigurationTab";
import { DeleteTopicDialog } from "./DeleteTopicDialog";
import { PartitionsTab } from "./PartitionsTab";
import { formatRecords, formatRetention } from "./summary";

const TABS = { records: "Records", partitions: "Partitions", configuration: "Configuration", groups: "Groups" };

export function TopicPage({ name }: { name: string }) {
  const query = useApiQuery(["topic", name], () => unwrap(api.GET("/topic", { params: { query: { name } } })));
  const denial = useDenial(query.data?.permissions.includes("delete"), "DELETE permission on this topic");
  const actions = query.data && (
    <DialogButton
      variant="danger-outline"
      denial={denial}
      dialog={(close) => <DeleteTopicDialog name={name} onClose={close} />}
    >
      Delete topic
    </DialogButton>
  );
  return (
    <Page title={name} parent={{ page: "topics", label: "Topics" }} actions={actions}>
      <Loaded query={query}>{(topic) => <TopicDetail topic={topic} />}</Loaded>
    </Page>
  );
}

function TopicDetail({ topic }: { topic: Topic }) {
  const { summary } = topic;
  const params = useParams();
  const tab = params.tab !== undefined && Object.hasOwn(TABS, params.tab) ? params.tab : "records";
  return (
    <>
      <Stats
        items={{
          Records: formatRecords(summary),
          "Estimated size": formatBytes(summary.payload_bytes),
          Partitions: formatCount(summary.partitions),
          Retention: formatRetention(summary),
          Storage: summary.compacted ? `${summary.storage_format}, compacted` : summary.storage_format,
          Created: <span title={formatTime(topic.created_at)}>{formatTime(topic.created_at).slice(0, 10)}</span>,
        }}
      />
      <nav className="tabs" aria-label="Topic">
        {Object.entries(TABS).map(([id, label]) => (
          <Link
            key={id}
            href={href("topic", { name: summary.name, tab: id })}
            aria-current={id === tab ? "page" : undefined}
          >
            {label}
          </Link>
        ))}
      </nav>
      {tab === "records" && <RecordsTab topic={topic} />}
      {tab === "partitions" && <PartitionsTab topic={topic} />}
      {tab === "configuration" && <ConfigurationTab topic={topic} />}
      {tab === "groups" && (
        <GroupTable
          topic={summary.name}
          empty={<Empty title="No groups">No group has an offset in this topic.</Empty>}
        />
      )}
    </>
  );
}
