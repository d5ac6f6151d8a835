import { useEffect } from "react";
import { useSession } from "../api/session";
import { href, navigate, usePageName, useParams, type PageName } from "../lib/router";
import { ConnectorsPage } from "../pages/connectors/ConnectorsPage";
import { GroupPage } from "../pages/groups/GroupPage";
import { GroupsPage } from "../pages/groups/GroupsPage";
import { OverviewPage } from "../pages/overview/OverviewPage";
import { QueuePage } from "../pages/queues/QueuePage";
import { QueuesPage } from "../pages/queues/QueuesPage";
import { SchemaPage } from "../pages/schemas/SchemaPage";
import { SchemasPage } from "../pages/schemas/SchemasPage";
import { AclsPage } from "../pages/security/AclsPage";
import { UsersPage } from "../pages/security/UsersPage";
import { TopicPage } from "../pages/topics/TopicPage";
import { TopicsPage } from "../pages/topics/TopicsPage";
import { TransactionsPage } from "../pages/transactions/TransactionsPage";
import { Page } from "../ui/Page";
import { Empty } from "../ui/states";

export function Routes() {
  const { name, group, topic } = useParams();
  const { permissions } = useSession();
  switch (usePageName()) {
    case "":
      return permissions.includes("describe") ? <OverviewPage /> : <Redirect to="topics" />;
    case "topics":
      return <TopicsPage />;
    case "topic":
      return name === undefined ? <Redirect to="topics" /> : <TopicPage name={name} />;
    case "groups":
      return <GroupsPage />;
    case "group":
      return name === undefined ? <Redirect to="groups" /> : <GroupPage name={name} />;
    case "queues":
      return <QueuesPage />;
    case "queue":
      return group === undefined || topic === undefined ? (
        <Redirect to="queues" />
      ) : (
        <QueuePage group={group} topic={topic} />
      );
    case "connectors":
      return <ConnectorsPage />;
    case "schemas":
      return <SchemasPage />;
    case "schema":
      return name === undefined ? <Redirect to="schemas" /> : <SchemaPage name={name} />;
    case "transactions":
      return <TransactionsPage />;
    case "users":
      return <UsersPage />;
    case "acls":
      return <AclsPage />;
    default:
      return (
        <Page title="Page not found">
          <Empty title="The console has no page at this address">Choose a page from the navigation.</Empty>
        </Page>
      );
  }
}

function Redirect({ to }: { to: PageName }) {
  useEffect(() => navigate(href(to), { replace: true }), [to]);
  return null;
}
