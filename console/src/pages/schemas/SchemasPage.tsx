import { api, unwrap } from "../../api/client";
import { formatCount } from "../../lib/format";
import { Badge } from "../../ui/Badge";
import { NameLink } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { FORMAT_NAMES } from "./formats";

export function SchemasPage() {
  return (
    <Page title="Schemas">
      <SearchBox label="Search subjects" />
      <PagedTable
        label="Subjects"
        load={(query) => unwrap(api.GET("/subjects", { params: { query } }))}
        rowKey={(subject) => subject.name}
        empty={
          <Empty title="No subjects">
            A subject appears when a client registers a schema with the schema registry.
          </Empty>
        }
        columns={[
          { header: "Subject", cell: (subject) => <NameLink page="schema" name={subject.name} /> },
          { header: "Format", cell: (subject) => <Badge>{FORMAT_NAMES[subject.format]}</Badge> },
          { header: "Versions", kind: "number", cell: (subject) => formatCount(subject.versions) },
          { header: "Latest version", kind: "number", cell: (subject) => subject.latest_version },
        ]}
      />
    </Page>
  );
}
