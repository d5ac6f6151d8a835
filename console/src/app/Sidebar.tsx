import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api, unwrap } from "../api/client";
import { useSession } from "../api/session";
import { href, usePageName, type PageName } from "../lib/router";
import { useStore } from "../lib/store";
import { theme, toggleTheme } from "../lib/theme";
import { Badge } from "../ui/Badge";
import { Button } from "../ui/Button";
import { Icon } from "../ui/Icon";
import { Link } from "../ui/Link";
import { Name } from "../ui/Name";
import { toast } from "../ui/Toasts";
import { Brand } from "./Brand";

const ITEMS = [
  { page: "", label: "Overview", needsDescribe: true },
  { page: "topics", label: "Topics", detail: "topic" },
  { page: "groups", label: "Groups", detail: "group" },
  { page: "queues", label: "Queues", detail: "queue" },
  { page: "connectors", label: "Connectors" },
  { page: "schemas", label: "Schemas", detail: "schema" },
  { page: "transactions", label: "Transactions" },
  { page: "users", label: "Users", needsDescribe: true },
  { page: "acls", label: "ACLs", needsDescribe: true },
] satisfies { page: PageName; label: string; detail?: PageName; needsDescribe?: boolean }[];

export function Sidebar({ view, onLogout }: { view: string; onLogout: () => void }) {
  const session = useSession();
  const current = usePageName();
  // In a narrow window the navigation is a menu, which closes when the view changes.
  const [openInView, setOpenInView] = useState<string>();
  if (openInView !== undefined && openInView !== view) setOpenInView(undefined);
  const open = openInView === view;

  return (
    <header className={open ? "sidebar open" : "sidebar"}>
      <div className="sidebar-top">
        <Brand />
        <Button
          variant="quiet"
          aria-label="Menu"
          aria-expanded={open}
          onClick={() => setOpenInView(open ? undefined : view)}
        >
          <Icon name={open ? "close" : "menu"} />
        </Button>
      </div>
      {session.read_only && <Badge tone="warning">Read-only mode</Badge>}
      <nav aria-label="Main">
        {ITEMS.filter((item) => !item.needsDescribe || session.permissions.includes("describe")).map((item) => (
          <Link
            key={item.page}
            href={href(item.page)}
            aria-current={current === item.page || current === item.detail ? "page" : undefined}
          >
            <Icon name={item.page || "overview"} />
            {item.label}
          </Link>
        ))}
      </nav>
      <Footer onLogout={onLogout} />
    </header>
  );
}

function Footer({ onLogout }: { onLogout: () => void }) {
  const session = useSession();
  const dark = useStore(theme) === "dark";
  const logout = useMutation({
    mutationFn: () => unwrap(api.DELETE("/session")),
    onSuccess: onLogout,
    onError: (error) => toast(`You are still logged in. ${error.message}`),
  });
  return (
    <div className="sidebar-footer">
      {session.user !== null && (
        <>
          <div className="sidebar-note">
            Logged in as <Name>{session.user}</Name>
          </div>
          <Button variant="quiet" onClick={() => logout.mutate()}>
            <Icon name="logout" />
            Log out
          </Button>
        </>
      )}
      <Button variant="quiet" onClick={toggleTheme}>
        <Icon name={dark ? "sun" : "moon"} />
        {dark ? "Light theme" : "Dark theme"}
      </Button>
      <div className="sidebar-note">
        Version {session.version} · Node {session.node_id}
        <br />
        <a href="./api/v1/openapi.json">API</a> · <a href="./assets/licenses.txt">Licenses</a>
      </div>
    </div>
  );
}
