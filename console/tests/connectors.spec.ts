import { expect, test } from "./support/fixtures";

test("shows why a sink has stopped, skips the record, and pauses and removes the sink", async ({
  ui,
  page,
  clients,
}) => {
  await clients.createTopic("orders");
  await clients.produce("orders", ['{"id":1}', '{"id":"<b>two</b>"}', '{"id":3}']);
  await clients.sql("CREATE TABLE copy (id int PRIMARY KEY); SELECT queue.metadata_queue_sink('orders', 'copy')");

  await ui.open("connectors");
  const row = ui.rows("Connectors");
  await expect(row).toContainText("Failed");
  await expect(row).toContainText("<b>two</b>");
  await ui.button("Resume").click();
  await page.getByLabel("Permanently skip").check();
  await ui.confirm("Resume");
  await expect.poll(() => clients.sql("SELECT array_agg(id ORDER BY id) FROM copy")).toContain("{1,3}");
  await expect(row).toContainText("Running");

  await ui.button("Pause").click();
  await ui.confirm("Pause");
  await expect(row).toContainText("Paused");
  await ui.button("Remove").click();
  await ui.confirm("Remove sink");
  await expect(page.getByText("No connectors")).toBeVisible();
});

test("resyncs a capture, keeps its actions in view and labels a sink's group", async ({ ui, page, clients }) => {
  await page.setViewportSize({ width: 1360, height: 800 });
  const table = "customer_subscription_billing_events_by_region_and_quarter";
  await clients.sql(`CREATE TABLE ${table} (id int PRIMARY KEY); CREATE TABLE copy (id int PRIMARY KEY);
    INSERT INTO ${table} VALUES (1), (2); SELECT queue.capture('${table}'); SELECT queue.sink('public.${table}', 'copy')`);
  await expect.poll(() => clients.sql("SELECT array_agg(id ORDER BY id) FROM copy")).toContain("{1,2}");
  await clients.sql(`TRUNCATE ${table}; INSERT INTO ${table} VALUES (2)`);

  await ui.open("connectors");
  const row = ui.rows("Connectors").filter({ hasText: "Capture" });
  await expect(row).toContainText("truncated");
  await expect(row.getByRole("button", { name: "Remove" })).toBeInViewport({ ratio: 1 });
  await row.getByRole("button", { name: "Resync" }).click();
  await page.getByLabel("Only count").check();
  await ui.confirm("Resync");
  await expect(row).toContainText("found 0 missing, 0 changed, 1 extra");
  await row.getByRole("button", { name: "Resync" }).click();
  await ui.confirm("Resync");
  await expect(row).toContainText("repaired 0 missing, 0 changed, 1 extra");
  await expect(row).not.toContainText("truncated");
  await expect.poll(() => clients.sql("SELECT array_agg(id) FROM copy")).toContain("{2}");

  await ui.open("groups");
  await expect(page.getByRole("cell", { name: "Sink", exact: true })).toBeVisible();
});
