import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import { formatCount } from "../../lib/format";
import { indentJson } from "../../lib/json";
import { href, integerParam, setParams, useParams } from "../../lib/router";
import { Code } from "../../ui/Code";
import { CopyButton } from "../../ui/CopyButton";
import { Select } from "../../ui/fields";
import { Link } from "../../ui/Link";
import { Name } from "../../ui/Name";
import { Page, Section, Stats } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";
import { Diff } from "./Diff";
import { FORMAT_NAMES } from "./formats";

type Version = Awaited<ReturnType<typeof loadVersion>>;

async function loadVersion(name: string, version: number) {
  const loaded = await unwrap(api.GET("/subject/version", { params: { query: { name, version } } }));
  return { ...loaded, text: loaded.format === "PROTOBUF" ? loaded.schema : indentJson(loaded.schema) };
}

export function SchemaPage({ name }: { name: string }) {
  const query = useApiQuery(["subject", name], () => unwrap(api.GET("/subject", { params: { query: { name } } })));
  return (
    <Page title={name} parent={{ page: "schemas", label: "Schemas" }}>
      <Loaded query={query}>
        {(subject) => {
          const latest = subject.versions.at(-1);
          return latest === undefined ? <Empty title="No versions" /> : <Subject {...subject} latest={latest} />;
        }}
      </Loaded>
    </Page>
  );
}

interface SubjectProps {
  name: string;
  compatibility: string;
  versions: number[];
  latest: number;
}

function Subject({ name, compatibility, versions, latest }: SubjectProps) {
  const params = useParams();
  const version = integerParam(params.version) ?? latest;
  const compare = integerParam(params.compare);
  const query = useApiQuery(
    ["subject-versions", name, version, compare],
    () => Promise.all([loadVersion(name, version), compare === undefined ? undefined : loadVersion(name, compare)]),
    { once: true, keepPrevious: true },
  );
  const shown = query.data?.[0];
  const options = versions
    .toReversed()
    .map((number) => [`${number}`, `Version ${number}${number === latest ? " (latest)" : ""}`] as const);

  return (
    <>
      <Stats
        items={{
          Format: shown && FORMAT_NAMES[shown.format],
          "Schema ID": shown?.id,
          Versions: formatCount(versions.length),
          Compatibility: compatibility,
        }}
      />
      <div className="toolbar">
        <div className="filters">
          <Select
            label="Version"
            options={options}
            value={`${version}`}
            onChange={(next) => setParams({ version: next })}
          />
          <Select
            label="Compare with"
            options={[["", "No comparison"], ...options]}
            value={`${compare ?? ""}`}
            onChange={(next) => setParams({ version, compare: next || undefined })}
          />
        </div>
        {shown && <CopyButton text={shown.text}>Copy schema</CopyButton>}
      </div>
      <Loaded query={query}>
        {([current, other]) => (
          <>
            {other ? (
              <Diff from={other} to={current} />
            ) : (
              <Code label="Schema" text={current.text} syntax={current.format === "PROTOBUF" ? undefined : "json"} />
            )}
            <References references={current.references} />
          </>
        )}
      </Loaded>
    </>
  );
}

function References({ references }: Pick<Version, "references">) {
  if (references.length === 0) return null;
  return (
    <Section title="References">
      <Table
        label="References"
        rows={references}
        rowKey={(_reference, index) => index}
        columns={[
          { header: "Name", cell: (reference) => <Name>{reference.name}</Name> },
          {
            header: "Subject",
            cell: ({ subject, version }) => (
              <Link href={href("schema", { name: subject, version })}>
                <Name>{subject}</Name>
              </Link>
            ),
          },
          { header: "Version", kind: "number", cell: (reference) => reference.version },
        ]}
      />
    </Section>
  );
}
