import { api, unwrap } from "../../api/client";
import type { GroupSummary } from "../../api/types";
import { href, navigate } from "../../lib/router";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";
import { Notice } from "../../ui/Notice";

export function DeleteGroupDialog({ group, onClose }: { group: GroupSummary; onClose: () => void }) {
  const submit = async () => {
    await unwrap(api.DELETE("/group", { params: { query: { name: group.name } } }));
    navigate(href("groups"), { replace: true });
    return "Deleted the group.";
  };
  return (
    <FormDialog title="Delete group" submitLabel="Delete group" danger submit={submit} onClose={onClose}>
      <p>
        This deletes <Name>{group.name}</Name> with its committed offsets and queues. It cannot be undone. The topics
        and their records are not affected.
      </p>
      {group.members > 0 && <Notice tone="warning">Stop the group's members first.</Notice>}
    </FormDialog>
  );
}
