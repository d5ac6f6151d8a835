import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { useDenial } from "../../api/session";
import type { Group } from "../../api/types";
import { formatCount, formatDuration, NONE } from "../../lib/format";
import { href, recordHref } from "../../lib/router";
import { visible } from "../../lib/text";
import { DialogButton } from "../../ui/Dialog";
import { Link } from "../../ui/Link";
import { Name, NameLink, TopicPartitions } from "../../ui/Name";
import { Notice } from "../../ui/Notice";
import { Page, Section, Stats } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";
import { DeleteGroupDialog } from "./DeleteGroupDialog";
import { GroupState, KIND_NAMES } from "./labels";
import { ResetOffsetsDialog } from "./ResetOffsetsDialog";

export function GroupPage({ name }: { name: string }) {
  const query = useApiQuery(["group", name], () => unwrap(api.GET("/group", { params: { query: { name } } })));
  return (
    <Page
      title={name}
      parent={{ page: "groups", label: "Groups" }}
      actions={query.data && <Actions group={query.data} />}
    >
      <Loaded query={query}>{(group) => <GroupDetail group={group} />}</Loaded>
    </Page>
  );
}

function Actions({ group }: { group: Group }) {
  const deleteDenial = useDenial(group.permissions.includes("delete"), "DELETE permission on this group");
  // The dialog opens in read-only mode too, because a preview changes nothing.
  let resetDenial;
  if (group.summary.topics.length === 0) resetDenial = "The group has no offsets.";
  if (!group.permissions.includes("read")) resetDenial = "You need the READ permission on this group.";
  return (
    <>
      <DialogButton denial={resetDenial} dialog={(close) => <ResetOffsetsDialog group={group} onClose={close} />}>
        Reset offsets
      </DialogButton>
      <DialogButton
        variant="danger-outline"
        denial={deleteDenial}
        dialog={(close) => <DeleteGroupDialog group={group.summary} onClose={close} />}
      >
        Delete group
      </DialogButton>
    </>
  );
}

function GroupDetail({ group }: { group: Group }) {
  const { summary } = group;
  return (
    <>
      <Stats
        items={{
          State: <GroupState group={summary} />,
          Type: KIND_NAMES[summary.kind],
          Members: formatCount(summary.members),
          Lag: formatCount(summary.lag_records),
          "Time lag": formatDuration(summary.lag_seconds),
        }}
      />
      {summary.problems.map(({ message }, index) => (
        <Notice key={index} tone="error">
          <span className="sentence">{visible(message)}</span>
        </Notice>
      ))}
      {group.queue_topics.map((topic) => (
        <Notice key={topic} tone="info">
          The group reads <Name>{topic}</Name> as a queue.{" "}
          <Link href={href("queue", { group: summary.name, topic })}>View queue</Link>
        </Notice>
      ))}
      <Section title="Offsets">
        <Offsets offsets={group.offsets} />
      </Section>
      <Section title="Members">
        <Members members={group.members} />
      </Section>
    </>
  );
}

function Offsets({ offsets }: Pick<Group, "offsets">) {
  if (offsets.length === 0) return <Empty title="No committed offsets" />;
  return (
    <Table
      label="Offsets"
      rows={offsets}
      rowKey={(row) => `${row.partition}:${row.topic}`}
      columns={[
        { header: "Topic", cell: (row) => <NameLink page="topic" name={row.topic} /> },
        { header: "Partition", kind: "number", cell: (row) => row.partition },
        { header: "Log start offset", kind: "number", cell: (row) => row.start_offset },
        {
          header: "Committed offset",
          kind: "number",
          cell: ({ topic, partition, offset, end_offset }) =>
            BigInt(offset) < BigInt(end_offset) ? (
              <Link href={recordHref(topic, partition, offset)} title="Show the next unread record">
                {offset}
              </Link>
            ) : (
              offset
            ),
        },
        { header: "Log end offset", kind: "number", cell: (row) => row.end_offset },
        { header: "Lag", kind: "number", cell: (row) => formatCount(row.lag_records) },
        { header: "Time lag", kind: "number", cell: (row) => formatDuration(row.lag_seconds) },
      ]}
    />
  );
}

function Members({ members }: Pick<Group, "members">) {
  if (members.length === 0) return <Empty title="No members" />;
  return (
    <Table
      label="Members"
      rows={members}
      rowKey={(member) => member.id}
      columns={[
        { header: "Member ID", cell: (member) => <Name>{member.id}</Name> },
        { header: "Instance ID", cell: (member) => <Name>{member.instance_id ?? NONE}</Name> },
        { header: "Client ID", cell: (member) => <Name>{member.client_id || NONE}</Name> },
        { header: "Host", cell: (member) => <Name>{member.host || NONE}</Name> },
        { header: "Assigned partitions", cell: (member) => <TopicPartitions topics={member.assignment} /> },
      ]}
    />
  );
}
