import { api, unwrap } from "../../api/client";
import { useClusterDenial, useSession } from "../../api/session";
import { Badge } from "../../ui/Badge";
import { DialogButton } from "../../ui/Dialog";
import { Name } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { CreateAclDialog, DeleteAclDialog } from "./AclDialogs";

export function AclsPage() {
  const { acls_enabled } = useSession();
  const denial = useClusterDenial();
  if (!acls_enabled) {
    return (
      <Page title="ACLs">
        <Empty title="ACLs are disabled">
          Every client has full access. To enforce ACLs, start the gateway with <code>--authorizer standard</code>.
        </Empty>
      </Page>
    );
  }

  const create = (
    <DialogButton variant="primary" denial={denial} dialog={(close) => <CreateAclDialog onClose={close} />}>
      Create ACL
    </DialogButton>
  );
  return (
    <Page
      title="ACLs"
      description="A DENY rule overrides any ALLOW rule. Super users bypass all ACLs."
      actions={create}
    >
      <SearchBox label="Search principals and resources" />
      <PagedTable
        label="ACLs"
        load={(query) => unwrap(api.GET("/acls", { params: { query } }))}
        rowKey={(acl) => JSON.stringify(acl)}
        empty={<Empty title="No ACLs">Create an ACL to give a user access to a topic, a group or the cluster.</Empty>}
        columns={[
          { header: "Principal", cell: (acl) => <Name>{acl.principal}</Name> },
          {
            header: "Permission",
            cell: ({ permission }) => <Badge tone={permission === "ALLOW" ? "success" : "error"}>{permission}</Badge>,
          },
          { header: "Operation", cell: (acl) => acl.operation },
          { header: "Resource type", cell: (acl) => acl.resource_type },
          { header: "Resource name", cell: (acl) => <Name>{acl.resource_name}</Name> },
          { header: "Pattern", cell: (acl) => acl.pattern_type },
          { header: "Host", cell: (acl) => <Name>{acl.host}</Name> },
          {
            header: "Actions",
            kind: "actions",
            cell: (acl) => (
              <DialogButton
                small
                variant="danger-outline"
                denial={denial}
                dialog={(close) => <DeleteAclDialog acl={acl} onClose={close} />}
              >
                Delete
              </DialogButton>
            ),
          },
        ]}
      />
    </Page>
  );
}
