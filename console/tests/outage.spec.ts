import { expect, test } from "./support/fixtures";

test("keeps its data while PostgreSQL is unavailable, and recovers", async ({ ui, page, clients, postgres }) => {
  await clients.createTopic("orders");
  await ui.open("topics");
  await expect(ui.link("orders")).toBeVisible();
  const banner = page.locator(".outage");

  await postgres.stop();
  await expect(banner).toContainText("PostgreSQL is unavailable.");
  await expect(page.getByText("Showing earlier data.")).toBeVisible();
  await expect(ui.link("orders")).toBeVisible();
  await ui.link("Overview").click();
  await expect(page.getByText("The gateway cannot reach PostgreSQL.")).toBeVisible();
  await expect(banner).toBeVisible();
  await ui.link("Queues").click();
  await expect(page.getByText("The data could not be loaded")).toBeVisible();
  await expect(ui.button("Retry")).toBeVisible();

  await postgres.start();
  await expect(page.getByText("No queues")).toBeVisible();
  await expect(banner).toBeHidden();
});

test("resumes a live tail after the gateway restarts", async ({ ui, page, clients, gateway }) => {
  await clients.createTopic("live");
  await ui.open("topic", { name: "live", start: "tail" });
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await clients.produce("live", ["before"]);
  await expect(ui.values).toHaveText(["before"]);

  await gateway.stop();
  await expect(page.getByText("The gateway is unavailable.")).toBeVisible();
  await clients.sql("SELECT queue.metadata_queue_send_text('live', NULL, 'during')");
  await gateway.start();
  await expect(ui.values).toHaveText(["during", "before"]);
  await expect(page.getByText("The gateway is unavailable.")).toBeHidden();
});
