import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { formatTime, NONE } from "../../lib/format";
import { Name } from "../../ui/Name";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";
import { Reason } from "../../ui/Reason";

const LIMIT = 500;

const optionalTime = (time: number | null) => (time === null ? NONE : formatTime(time));

/** Renders nothing for a topic without schedules. */
export function Schedules({ topic }: { topic: string }) {
  const query = useApiQuery(["schedules", topic], () =>
    unwrap(api.GET("/schedules", { params: { query: { topic, limit: LIMIT } } })),
  );
  if (!query.error && !query.data?.total) return null;
  return (
    <Section title="Schedules">
      <Loaded query={query}>
        {({ total, items }) => (
          <>
            <Table
              label="Schedules"
              rows={items}
              rowKey={(schedule) => schedule.name}
              columns={[
                { header: "Name", cell: (schedule) => <Name>{schedule.name}</Name> },
                { header: "Cron expression", cell: (schedule) => <Name>{schedule.cron}</Name> },
                { header: "Time zone", cell: (schedule) => <Name>{schedule.time_zone}</Name> },
                { header: "Next run", cell: (schedule) => optionalTime(schedule.next_run_at) },
                { header: "Last run", cell: (schedule) => optionalTime(schedule.last_run_at) },
                {
                  header: "Last error",
                  kind: "prose",
                  cell: (schedule) => <Reason text={schedule.last_error ?? NONE} />,
                },
              ]}
            />
            {total > LIMIT && <p className="muted">Only the first {LIMIT} schedules are listed.</p>}
          </>
        )}
      </Loaded>
    </Section>
  );
}
