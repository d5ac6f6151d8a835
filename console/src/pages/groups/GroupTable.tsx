import type { ReactNode } from "react";
import { api, unwrap } from "../../api/client";
import { formatCount, formatDuration, NONE, plural } from "../../lib/format";
import { NameLink } from "../../ui/Name";
import { PagedTable } from "../../ui/PagedTable";
import { GroupState, KIND_NAMES } from "./labels";

export function GroupTable({ topic, stuck, empty }: { topic?: string; stuck?: true; empty: ReactNode }) {
  return (
    <PagedTable
      label="Groups"
      scope={[topic, stuck]}
      load={(page) => unwrap(api.GET("/groups", { params: { query: { ...page, topic, stuck } } }))}
      rowKey={(group) => group.name}
      empty={empty}
      columns={[
        { header: "Name", cell: (group) => <NameLink page="group" name={group.name} /> },
        { header: "State", cell: (group) => <GroupState group={group} /> },
        { header: "Type", cell: (group) => KIND_NAMES[group.kind] },
        { header: "Topics", cell: (group) => <Topics names={group.topics} /> },
        { header: "Members", kind: "number", cell: (group) => formatCount(group.members) },
        { header: "Lag", kind: "number", cell: (group) => formatCount(group.lag_records) },
        { header: "Time lag", kind: "number", cell: (group) => formatDuration(group.lag_seconds) },
      ]}
    />
  );
}

function Topics({ names }: { names: string[] }) {
  const [first] = names;
  if (first === undefined) return NONE;
  return names.length === 1 ? <NameLink page="topic" name={first} /> : plural(names.length, "topic");
}
