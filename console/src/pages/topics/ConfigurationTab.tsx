import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { useDenial } from "../../api/session";
import type { Config, Topic } from "../../api/types";
import { useParams } from "../../lib/router";
import { Badge } from "../../ui/Badge";
import { DialogButton } from "../../ui/Dialog";
import { Name } from "../../ui/Name";
import { SearchBox } from "../../ui/SearchBox";
import { Empty, Loaded } from "../../ui/states";
import { Table, type Column } from "../../ui/Table";
import { EditConfigDialog, ResetConfigDialog } from "./ConfigDialogs";
import { explainValue } from "./configs";

const SOURCES: Record<Config["source"], string> = {
  topic: "Topic",
  group: "Group",
  broker: "Broker",
  default: "Default",
};

export function ConfigurationTab({ topic }: { topic: Topic }) {
  const { name } = topic.summary;
  const query = useApiQuery(["configs", name], () =>
    unwrap(api.GET("/topic/configs", { params: { query: { name } } })),
  );
  const denial = useDenial(topic.permissions.includes("alter_configs"), "ALTER_CONFIGS permission on this topic");
  const search = useParams().search?.toLowerCase() ?? "";

  const columns: Column<Config>[] = [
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
    {
      header: "Value",
      cell: (config) => (
        <>
          <code className="setting-value">
            <Name>{config.value}</Name>
          </code>
          <div className="hint">{explainValue(config.name, config.value)}</div>
        </>
      ),
    },
    {
      header: "Source",
      cell: ({ source }) => <Badge tone={source === "topic" ? "info" : "neutral"}>{SOURCES[source]}</Badge>,
    },
    {
      header: "Actions",
      kind: "actions",
      cell: (config) => (
        <>
          {config.source === "topic" && (
            <DialogButton
              small
              aria-label={`Reset ${config.name}`}
              denial={denial}
              dialog={(close) => <ResetConfigDialog topic={name} config={config} onClose={close} />}
            >
              Reset
            </DialogButton>
          )}
          <DialogButton
            small
            aria-label={`Edit ${config.name}`}
            denial={denial}
            dialog={(close) => <EditConfigDialog topic={name} config={config} onClose={close} />}
          >
            Edit
          </DialogButton>
        </>
      ),
    },
  ];

  return (
    <>
      <SearchBox label="Search settings" />
      <Loaded query={query}>
        {(configs) => {
          const rows = configs
            .filter((config) => config.name.includes(search))
            .toSorted((a, b) => Number(b.source === "topic") - Number(a.source === "topic"));
          if (rows.length === 0) return <Empty title="No matching settings" />;
          return <Table label="Configuration" rows={rows} rowKey={(config) => config.name} columns={columns} />;
        }}
      </Loaded>
    </>
  );
}
