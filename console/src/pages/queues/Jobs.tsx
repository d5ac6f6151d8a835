import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import type { Job, Queue } from "../../api/types";
import { formatTime, NONE } from "../../lib/format";
import { recordHref, setParams, useParams } from "../../lib/router";
import { Badge } from "../../ui/Badge";
import { Link } from "../../ui/Link";
import { Name } from "../../ui/Name";
import { Section } from "../../ui/Page";
import { Segments } from "../../ui/Segments";
import { Empty, Loaded } from "../../ui/states";
import { Table, type Column } from "../../ui/Table";
import { JobActions } from "./JobActions";
import { Reason } from "../../ui/Reason";

const LIMIT = 50;
const STATES = [
  ["running", "Running"],
  ["ready", "Ready"],
  ["delayed", "Delayed"],
  ["outbox", "Outbox"],
] as const;

export function Jobs({ queue }: { queue: Queue }) {
  const { group, topic } = queue;
  const wanted = useParams().state;
  const [state] = STATES.find(([name]) => name === wanted) ?? STATES[0];
  const query = useApiQuery(["jobs", group, topic, state], () =>
    unwrap(api.GET("/queue/jobs", { params: { query: { group, topic, state, limit: LIMIT } } })),
  );
  const isRunning = state === "running";

  const columns: Column<Job>[] = [
    { header: "Job", cell: (job) => <JobName topic={topic} job={job} /> },
    { header: "Key", cell: ({ key }) => (key === null ? NONE : <Name>{key}</Name>) },
    { header: "Value", cell: ({ value }) => (value === null ? NONE : <Name>{value}</Name>) },
    {
      header: isRunning ? "Locked until" : "Run time",
      cell: (job) => {
        const time = isRunning ? job.locked_until : job.run_at;
        return time === null ? NONE : formatTime(time);
      },
    },
    { header: "Attempts", kind: "number", cell: (job) => job.attempts },
    { header: "Priority", kind: "number", cell: (job) => job.priority },
    { header: "Last error", kind: "prose", cell: (job) => <Reason text={job.last_error ?? NONE} /> },
    {
      header: "Actions",
      kind: "actions",
      cell: ({ id, attempts }) => id !== null && attempts === 0 && <JobActions queue={queue} id={id} />,
    },
  ];
  const select = (next: string) => setParams({ state: next }, { replace: true });

  return (
    <Section title="Jobs" aside={<Segments label="Job state" value={state} options={STATES} onChange={select} />}>
      <Loaded query={query}>
        {({ items, contents_hidden }) =>
          items.length === 0 ? (
            <div className="card">
              <Empty title={`No ${state} jobs`} />
            </div>
          ) : (
            <>
              <Table label="Jobs" rows={items} rowKey={rowKey} columns={columns} />
              {items.length === LIMIT && <p className="muted">Only the first {LIMIT} jobs are listed.</p>}
              {contents_hidden && (
                <p className="muted">
                  Keys, values and errors are hidden because you are logged in as a database role.
                </p>
              )}
            </>
          )
        }
      </Loaded>
    </Section>
  );
}

/** A refresh must not hand an open dialog to another job. A record in the outbox may have no identity and no dialog. */
function rowKey(job: Job, index: number): string {
  return job.id ?? `${job.partition}:${job.offset ?? `outbox-${index}`}`;
}

function JobName({ topic, job: { id, partition, offset, state } }: { topic: string; job: Job }) {
  const place = partition !== null && offset !== null && (
    <Link href={recordHref(topic, partition, offset)}>{id ?? `Partition ${partition}, offset ${offset}`}</Link>
  );
  return (
    <>
      {place || (id ?? NONE)} {state === "blocked" && <Badge tone="info">Blocked by key</Badge>}
    </>
  );
}
