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
