import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { useDenial } from "../../api/session";
import type { Queue } from "../../api/types";
import { formatCount, formatDuration, formatTime, NONE } from "../../lib/format";
import { recordHref } from "../../lib/router";
import { DialogButton } from "../../ui/Dialog";
import { Link } from "../../ui/Link";
import { NameLink } from "../../ui/Name";
import { Notice } from "../../ui/Notice";
import { Page, Section, Stats } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { Empty, Loaded } from "../../ui/states";
import { GroupSettings } from "./GroupSettings";
import { Jobs } from "./Jobs";
import { PauseButton } from "./PauseButton";
import { Reason } from "../../ui/Reason";
import { RedriveDialog } from "./RedriveDialog";
import { Schedules } from "./Schedules";

export function QueuePage({ group, topic }: { group: string; topic: string }) {
  const query = useApiQuery(["queue", group, topic], () =>
    unwrap(api.GET("/queue", { params: { query: { group, topic } } })),
  );
  const description = (
    <>
      Group <NameLink page="group" name={group} /> reads topic <NameLink page="topic" name={topic} /> as a queue.
    </>
  );
  return (
    <Page
      title={group}
      parent={{ page: "queues", label: "Queues" }}
      description={description}
      actions={query.data && <PauseButton queue={query.data} />}
    >
      <Loaded query={query}>{(queue) => <QueueDetail queue={queue} />}</Loaded>
    </Page>
  );
}

function QueueDetail({ queue }: { queue: Queue }) {
  const denial = useDenial(queue.can_redrive, "READ permission on this group and topic");
  const redrive = (
    <DialogButton
      variant="primary"
      denial={denial ?? (queue.dead === "0" ? "The queue has no dead records." : undefined)}
      dialog={(close) => <RedriveDialog queue={queue} onClose={close} />}
    >
      Redrive
    </DialogButton>
  );
  return (
    <>
      {queue.paused && (
        <Notice tone="warning">
          The group is paused for {queue.paused === "group" ? "all topics" : "this topic"}, so its workers receive no
          jobs.
        </Notice>
      )}
      <Stats
        items={{
          Ready: formatCount(queue.ready),
          "In flight": formatCount(queue.in_flight),
          Delayed: formatCount(queue.delayed),
          Outbox: formatCount(queue.outbox),
          Dead: formatCount(queue.dead),
          Expired: formatCount(queue.expired),
          "Oldest ready": queue.ready === "0" ? NONE : formatDuration(queue.oldest_seconds),
        }}
      />
      <Jobs queue={queue} />
      <Section title="Dead records" aside={redrive}>
        <DeadRecords group={queue.group} topic={queue.topic} />
      </Section>
      <Schedules topic={queue.topic} />
      {queue.permissions.includes("describe_configs") && <GroupSettings queue={queue} />}
    </>
  );
}

function DeadRecords({ group, topic }: { group: string; topic: string }) {
  return (
    <PagedTable
      label="Dead records"
      scope={[group, topic]}
      load={({ skip, limit }) =>
        unwrap(api.GET("/queue/dead-records", { params: { query: { group, topic, skip, limit } } }))
      }
      rowKey={(record) => `${record.partition}:${record.offset}`}
      empty={
        <Empty title="No dead records">
          A record becomes dead when a worker rejects it or its deliveries reach the limit.
        </Empty>
      }
      columns={[
        {
          header: "Record",
          cell: ({ partition, offset }) => (
            <Link href={recordHref(topic, partition, offset)}>
              Partition {partition}, offset {offset}
            </Link>
          ),
        },
        { header: "Dead since", cell: (record) => formatTime(record.dead_at) },
        { header: "Reason", kind: "prose", cell: ({ reason }) => <Reason text={reason ?? NONE} /> },
        { header: "Deliveries", kind: "number", cell: (record) => record.delivery_count },
        { header: "Priority", kind: "number", cell: (record) => record.priority },
        {
          header: "Dead-letter topic",
          cell: ({ dead_letter_topic: name }) => (name === null ? NONE : <NameLink page="topic" name={name} />),
        },
      ]}
    />
  );
}
