import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { href, navigate } from "../../lib/router";
import { visible } from "../../lib/text";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";

export function DeleteTopicDialog({ name, onClose }: { name: string; onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const submit = async () => {
    await unwrap(api.DELETE("/topic", { params: { query: { name } } }));
    navigate(href("topics"), { replace: true });
    return `Deleted topic ${visible(name)}.`;
  };
  return (
    <FormDialog
      title="Delete topic"
      submitLabel="Delete topic"
      danger
      disabled={typed !== name && typed !== visible(name)}
      submit={submit}
      onClose={onClose}
    >
      <p>
        This deletes <Name>{name}</Name> with all of its records and committed offsets. It cannot be undone.
      </p>
      <TextField label="Type the topic's name to confirm" value={typed} onChange={setTyped} />
    </FormDialog>
  );
}
