import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useSession } from "../../api/session";
import { TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";
import { Notice } from "../../ui/Notice";

interface Props {
  name: string;
  onClose: () => void;
}

const PASSWORD_INPUT = { type: "password", autoComplete: "new-password", required: true };

function storePassword(name: string, password: string) {
  return unwrap(api.PUT("/user", { params: { query: { name } }, body: { password } }));
}

async function userExists(name: string): Promise<boolean> {
  const limit = 500;
  for (let skip = 0; ; skip += limit) {
    const { items, total } = await unwrap(api.GET("/users", { params: { query: { search: name, skip, limit } } }));
    if (items.some((user) => user.name === name)) return true;
    if (skip + limit >= total) return false;
  }
}

export function CreateUserDialog({ onClose }: Pick<Props, "onClose">) {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  const submit = async () => {
    // The request would replace an existing user's password and lock out its clients.
    if (await userExists(name)) throw new Error("A user with this name already exists.");
    await storePassword(name, password);
    return "Created the user.";
  };
  return (
    <FormDialog title="Create user" submitLabel="Create user" submit={submit} onClose={onClose}>
      <TextField label="Name" required value={name} onChange={setName} />
      <TextField
        label="Password"
        hint="Valid for SCRAM-SHA-256 and SCRAM-SHA-512."
        {...PASSWORD_INPUT}
        value={password}
        onChange={setPassword}
      />
    </FormDialog>
  );
}

export function ChangePasswordDialog({ name, onClose }: Props) {
  const [password, setPassword] = useState("");
  const submit = async () => {
    await storePassword(name, password);
    return "Changed the password.";
  };
  return (
    <FormDialog title="Change password" submitLabel="Change password" submit={submit} onClose={onClose}>
      <p>
        New connections of <Name>{name}</Name> need the new password. Existing Kafka connections remain open.
      </p>
      <TextField label="New password" {...PASSWORD_INPUT} value={password} onChange={setPassword} />
    </FormDialog>
  );
}

export function DeleteUserDialog({ name, onClose }: Props) {
  const isSelf = useSession().user === name;
  const submit = async () => {
    await unwrap(api.DELETE("/user", { params: { query: { name } } }));
    return "Deleted the user.";
  };
  return (
    <FormDialog title="Delete user" submitLabel="Delete user" danger submit={submit} onClose={onClose}>
      <p>
        This deletes the credentials of <Name>{name}</Name>. The user's ACLs are retained, and existing Kafka
        connections remain open.
      </p>
      {isSelf && <Notice tone="warning">You are logged in as this user and will not be able to log in again.</Notice>}
    </FormDialog>
  );
}
