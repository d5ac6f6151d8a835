import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { useDenial } from "../../api/session";
import type { Config, Queue } from "../../api/types";
import { DialogButton } from "../../ui/Dialog";
import { Select, TextField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";
import { Name } from "../../ui/Name";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";

const ORDER = "pgqueue.order";
const MAX_IN_FLIGHT = "pgqueue.max.in.flight";
const NAMES = [
  ORDER,
  MAX_IN_FLIGHT,
  "share.delivery.count.limit",
  "pgqueue.retry.backoff.ms",
  "pgqueue.retry.backoff.max.ms",
];

/** These values are removed instead of stored, because any stored value makes the group's queues slower. */
const OFF: Partial<Record<string, string>> = { [ORDER]: "none", [MAX_IN_FLIGHT]: "0" };

export function GroupSettings({ queue: { group, permissions } }: { queue: Queue }) {
  const query = useApiQuery(["group-configs", group], async () => {
    const all = await unwrap(api.GET("/group/configs", { params: { query: { name: group } } }));
    return NAMES.flatMap((name) => all.filter((config) => config.name === name));
  });
  const denial = useDenial(permissions.includes("alter_configs"), "ALTER_CONFIGS permission on this group");
  const { data } = query;
  const edit = data && (
    <DialogButton denial={denial} dialog={(close) => <SettingsDialog group={group} configs={data} onClose={close} />}>
      Edit settings
    </DialogButton>
  );
  return (
    <Section title="Group settings" aside={edit}>
      <Loaded query={query}>
        {(configs) => (
          <Table
            label="Group settings"
            rows={configs}
            rowKey={(config) => config.name}
            columns={[
              {
                header: "Setting",
                kind: "prose",
                cell: (config) => (
                  <>
                    <code className="setting">{config.name}</code>
                    <div className="hint">{config.documentation}</div>
                  </>
                ),
              },
              { header: "Value", cell: (config) => <Name>{config.value}</Name> },
              { header: "Source", cell: (config) => (config.source === "group" ? "Group" : "Default") },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}

function SettingsDialog({ group, configs, onClose }: { group: string; configs: Config[]; onClose: () => void }) {
  const [edits, setEdits] = useState<Record<string, string>>({});
  const submit = async () => {
    const changes = Object.entries(edits).map(
      ([name, value]) => [name, value === "" || value === OFF[name] ? null : value] as const,
    );
    await unwrap(
      api.PATCH("/group/configs", { params: { query: { name: group } }, body: Object.fromEntries(changes) }),
    );
    return "Changed the group's settings.";
  };
  return (
    <FormDialog title="Edit group settings" submitLabel="Save" submit={submit} onClose={onClose}>
      <p className="muted">These settings apply to all topics of the group. An empty field means the default.</p>
      {configs.map(({ name, value, source }) => {
        const field = { label: name, onChange: (next: string) => setEdits({ ...edits, [name]: next }) };
        return name === ORDER ? (
          <Select key={name} {...field} value={edits[name] ?? value} options={["none", "key"]} />
        ) : (
          <TextField
            key={name}
            {...field}
            inputMode="numeric"
            placeholder={source === "group" ? undefined : value}
            value={edits[name] ?? (source === "group" ? value : "")}
          />
        );
      })}
    </FormDialog>
  );
}
