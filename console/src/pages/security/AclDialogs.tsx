import { useState } from "react";
import { api, unwrap } from "../../api/client";
import type { Acl } from "../../api/types";
import { Select, TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";

/** The operations that Kafka checks for each type of resource. */
const OPERATIONS: Record<Acl["resource_type"], Acl["operation"][]> = {
  TOPIC: ["READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "ALL"],
  GROUP: ["READ", "DELETE", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "ALL"],
  CLUSTER: [
    "DESCRIBE",
    "ALTER",
    "CREATE",
    "CLUSTER_ACTION",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
    "IDEMPOTENT_WRITE",
    "ALL",
  ],
  TRANSACTIONAL_ID: ["DESCRIBE", "WRITE", "TWO_PHASE_COMMIT", "ALL"],
  DELEGATION_TOKEN: ["DESCRIBE", "ALL"],
  USER: ["DESCRIBE_TOKENS", "CREATE_TOKENS", "ALL"],
};
const RESOURCE_TYPES = Object.keys(OPERATIONS) as Acl["resource_type"][];

const BLANK: Acl = {
  principal: "",
  host: "*",
  permission: "ALLOW",
  operation: "READ",
  resource_type: "TOPIC",
  pattern_type: "LITERAL",
  resource_name: "",
};

export function CreateAclDialog({ onClose }: { onClose: () => void }) {
  const [draft, setDraft] = useState(BLANK);
  const edit = (changes: Partial<Acl>) => setDraft({ ...draft, ...changes });
  const isCluster = draft.resource_type === "CLUSTER";
  const acl: Acl = isCluster ? { ...draft, pattern_type: "LITERAL", resource_name: "kafka-cluster" } : draft;

  const submit = async () => {
    await unwrap(api.POST("/acls", { body: acl }));
    return "Created the ACL.";
  };
  return (
    <FormDialog title="Create ACL" submitLabel="Create ACL" submit={submit} onClose={onClose}>
      <div className="field-grid">
        <TextField
          label="Principal"
          hint="User:* matches every user."
          required
          pattern="[^:]+:.+"
          title="A principal such as User:alice"
          placeholder="User:alice"
          value={acl.principal}
          onChange={(principal) => edit({ principal })}
        />
        <TextField
          label="Host"
          hint="An IP address, or * for any."
          required
          value={acl.host}
          onChange={(host) => edit({ host })}
        />
        <Select
          label="Resource type"
          options={RESOURCE_TYPES}
          value={acl.resource_type}
          onChange={(type) => edit({ resource_type: type, operation: OPERATIONS[type][0] })}
        />
        <Select
          label="Pattern"
          options={isCluster ? ["LITERAL"] : ["LITERAL", "PREFIXED"]}
          value={acl.pattern_type}
          onChange={(pattern_type) => edit({ pattern_type })}
        />
      </div>
      <TextField
        label="Resource name"
        hint="The literal name * matches every resource of the type."
        required
        disabled={isCluster}
        value={acl.resource_name}
        onChange={(resource_name) => edit({ resource_name })}
      />
      <div className="field-grid">
        <Select
          label="Operation"
          options={OPERATIONS[acl.resource_type]}
          value={acl.operation}
          onChange={(operation) => edit({ operation })}
        />
        <Select
          label="Permission"
          options={["ALLOW", "DENY"]}
          value={acl.permission}
          onChange={(permission) => edit({ permission })}
        />
      </div>
    </FormDialog>
  );
}

export function DeleteAclDialog({ acl, onClose }: { acl: Acl; onClose: () => void }) {
  const submit = async () => {
    await unwrap(api.POST("/acls/delete", { body: acl }));
    return "Deleted the ACL.";
  };
  return (
    <FormDialog title="Delete ACL" submitLabel="Delete ACL" danger submit={submit} onClose={onClose}>
      <p>
        This deletes the rule that {acl.permission === "ALLOW" ? "allows" : "denies"} <Name>{acl.principal}</Name> the
        operation {acl.operation} on {acl.resource_type} {acl.pattern_type === "PREFIXED" && "names that start with "}
        <Name>{acl.resource_name}</Name> from {acl.host === "*" ? "any host" : <Name>{acl.host}</Name>}. The change also
        applies to connected clients.
      </p>
    </FormDialog>
  );
}
