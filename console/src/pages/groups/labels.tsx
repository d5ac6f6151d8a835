import type { GroupSummary } from "../../api/types";
import { Badge, type Tone } from "../../ui/Badge";

export const KIND_NAMES: Record<GroupSummary["kind"], string> = {
  classic: "Classic",
  consumer: "Consumer",
  share: "Share",
  sql: "SQL",
  pgqueue: "pgQueue",
  sink: "Sink",
};

export function GroupState({ group }: { group: GroupSummary }) {
  return (
    <>
      <Badge tone={stateTone(group.state)}>{group.state}</Badge>{" "}
      {group.problems.length > 0 && <Badge tone="error">Stuck</Badge>}
    </>
  );
}

function stateTone(state: string): Tone {
  if (state === "Stable" || state === "Active") return "success";
  return ["Empty", "Idle", "Dead"].includes(state) ? "neutral" : "warning";
}
