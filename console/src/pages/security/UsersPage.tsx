import { api, unwrap } from "../../api/client";
import { useClusterDenial, useSession } from "../../api/session";
import { href } from "../../lib/router";
import { DialogButton } from "../../ui/Dialog";
import { Link } from "../../ui/Link";
import { Name } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";
import { ChangePasswordDialog, CreateUserDialog, DeleteUserDialog } from "./UserDialogs";

export function UsersPage() {
  const { acls_enabled } = useSession();
  const denial = useClusterDenial();
  const create = (
    <DialogButton variant="primary" denial={denial} dialog={(close) => <CreateUserDialog onClose={close} />}>
      Create user
    </DialogButton>
  );
  return (
    <Page
      title="Users"
      description="Users with SCRAM credentials. OAuth users and database roles are not listed."
      actions={create}
    >
      <SearchBox label="Search users" />
      <PagedTable
        label="Users"
        load={(query) => unwrap(api.GET("/users", { params: { query } }))}
        rowKey={(user) => user.name}
        empty={<Empty title="No users">Clients need a user to authenticate on a SASL listener.</Empty>}
        columns={[
          { header: "Name", cell: (user) => <Name>{user.name}</Name> },
          { header: "Mechanisms", cell: (user) => user.mechanisms.join(", ") },
          {
            header: "Actions",
            kind: "actions",
            cell: ({ name }) => (
              <>
                {acls_enabled && (
                  <Link className="button small" href={href("acls", { search: `User:${name}` })}>
                    View ACLs
                  </Link>
                )}
                <DialogButton
                  small
                  denial={denial}
                  dialog={(close) => <ChangePasswordDialog name={name} onClose={close} />}
                >
                  Change password
                </DialogButton>
                <DialogButton
                  small
                  variant="danger-outline"
                  denial={denial}
                  dialog={(close) => <DeleteUserDialog name={name} onClose={close} />}
                >
                  Delete
                </DialogButton>
              </>
            ),
          },
        ]}
      />
    </Page>
  );
}
