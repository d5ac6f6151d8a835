import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useDenial } from "../../api/session";
import type { Queue } from "../../api/types";
import { DialogButton } from "../../ui/Dialog";
import { Checkbox } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";

export function PauseButton({ queue }: { queue: Queue }) {
  const denial = useDenial(queue.permissions.includes("alter_configs"), "ALTER_CONFIGS permission on this group");
  return (
    <DialogButton denial={denial} dialog={(close) => <PauseDialog queue={queue} onClose={close} />}>
      {queue.paused ? "Resume" : "Pause"}
    </DialogButton>
  );
}

function PauseDialog({ queue, onClose }: { queue: Queue; onClose: () => void }) {
  // A refresh must not reverse the action of an open dialog.
  const [{ group, topic, paused }] = useState(queue);
  const [allTopics, setAllTopics] = useState(paused === "group");
  const action = paused ? "Resume" : "Pause";
  const submit = async () => {
    const body = { paused: !paused, all_topics: allTopics };
    await unwrap(api.PUT("/queue/paused", { params: { query: { group, topic } }, body }));
    return `${action}d the ${allTopics ? "group" : "queue"}.`;
  };
  return (
    <FormDialog title={`${action} queue`} submitLabel={action} submit={submit} onClose={onClose}>
      <p>
        {paused
          ? "The group's workers receive jobs again."
          : "The group's workers receive no further jobs. Running jobs can finish, and producers are unaffected."}
      </p>
      {paused === "group" ? (
        <p>The whole group is paused, so this resumes all of its topics.</p>
      ) : (
        <Checkbox label="All topics of this group" value={allTopics} onChange={setAllTopics} />
      )}
    </FormDialog>
  );
}
