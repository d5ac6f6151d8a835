import type { Ui } from "./ui";

interface View {
  name: string;
  page: string;
  params?: Record<string, string>;
  /** The buttons that open the view's dialogs. */
  dialogs?: string[];
}

/** Every view of the sample data. */
const VIEWS: View[] = [
  { name: "overview", page: "" },
  { name: "topics", page: "topics", dialogs: ["Create topic"] },
  {
    name: "records",
    page: "topic",
    params: { name: "orders" },
    dialogs: ["Produce record", "Export", "Copy as SQL", "Delete topic"],
  },
  {
    name: "record",
    page: "topic",
    params: { name: "orders", partition: "0", start: "offset", value: "60" },
    dialogs: ["Resend"],
  },
  {
    name: "search",
    page: "topic",
    params: { name: "orders", contains: "teapot", start: "time", value: "1700000000000" },
  },
  { name: "tail", page: "topic", params: { name: "payments", start: "tail" } },
  { name: "partitions", page: "topic", params: { name: "payments", tab: "partitions" }, dialogs: ["Add partitions"] },
  {
    name: "configuration",
    page: "topic",
    params: { name: "orders", tab: "configuration" },
    dialogs: ["Edit retention.ms"],
  },
  { name: "groups", page: "groups" },
  { name: "stuck group", page: "group", params: { name: "analytics" }, dialogs: ["Reset offsets", "Delete group"] },
  { name: "active group", page: "group", params: { name: "shipping" } },
  { name: "queues", page: "queues" },
  {
    name: "queue",
    page: "queue",
    params: { group: "mailers", topic: "emails" },
    dialogs: ["Redrive", "Pause", "Edit settings"],
  },
  { name: "connectors", page: "connectors", dialogs: ["Resync", "Pause", "Remove"] },
  { name: "schemas", page: "schemas" },
  { name: "schema", page: "schema", params: { name: "invoices-value" } },
  { name: "schema diff", page: "schema", params: { name: "invoices-value", version: "2", compare: "1" } },
  { name: "transactions", page: "transactions", dialogs: ["Abort"] },
  { name: "users", page: "users", dialogs: ["Create user"] },
  { name: "ACLs", page: "acls", dialogs: ["Create ACL"] },
  { name: "missing topic", page: "topic", params: { name: "missing" } },
];

/** Opens every view and each of its dialogs, and calls `inspect` when it has loaded. */
export async function visitAllViews(ui: Ui, inspect: (name: string) => Promise<void>) {
  for (const { name, page, params, dialogs = [] } of VIEWS) {
    await ui.open(page, params);
    await ui.loaded();
    await inspect(name);
    for (const button of dialogs) {
      await ui.button(button).click();
      await ui.dialog.waitFor();
      await ui.loaded();
      await inspect(`${name}: ${button}`);
      await ui.dialog.press("Escape");
    }
  }
}
