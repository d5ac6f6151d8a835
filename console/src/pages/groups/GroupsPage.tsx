import { setParams, useParams } from "../../lib/router";
import { Checkbox } from "../../ui/fields";
import { Page } from "../../ui/Page";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { GroupTable } from "./GroupTable";

export function GroupsPage() {
  const stuck = useParams().stuck === "true";
  const empty = stuck ? (
    <Empty title="No stuck groups" />
  ) : (
    <Empty title="No groups">
      A group appears when a Kafka consumer, a SQL worker or a pgQueue worker reads a topic.
    </Empty>
  );
  return (
    <Page title="Groups">
      <div className="filters">
        <SearchBox label="Search groups" />
        <Checkbox
          label="Stuck only"
          value={stuck}
          onChange={(on) => setParams({ stuck: on ? "true" : undefined, skip: undefined })}
        />
      </div>
      <GroupTable stuck={stuck || undefined} empty={empty} />
    </Page>
  );
}
