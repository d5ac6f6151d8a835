import { expect, test } from "./support/fixtures";

const CONFIGS = "SELECT configs FROM queue.metadata_queue_topics";

test("creates a topic with a configuration", async ({ ui, page, clients }) => {
  await ui.open("topics");
  await expect(page.getByText("No topics")).toBeVisible();
  await ui.button("Create topic").click();
  await ui.fill({ Name: "not valid", Partitions: "3" });
  await ui.button("Add setting").click();
  await ui.fill({ Setting: "cleanup.policy", Value: "compact" });
  await ui.button("Create topic", ui.dialog).click();
  await expect(ui.dialog.getByRole("alert")).toContainText("INVALID_TOPIC_EXCEPTION");

  await ui.fill({ Name: "orders" });
  await ui.confirm("Create topic");
  await expect(page).toHaveTitle(/^orders · Topics/);
  await expect(page.getByText("No records", { exact: true })).toBeVisible();
  expect(await clients.kcat(["-L"])).toContain('topic "orders" with 3 partitions');
  expect(await clients.sql("SELECT cleanup_policy FROM queue.metadata_queue_topics")).toBe("compact");
});

test("keeps the list's search and page in the URL", async ({ ui, page, clients }) => {
  await clients.sql(
    "SELECT queue.metadata_queue_create_topic('t-' || to_char(n, 'FM000'), 1) FROM generate_series(1, 120) n",
  );
  await ui.open("topics");
  await expect(page.getByText("1–50 of 120")).toBeVisible();
  await ui.button("Next").click();
  await expect(page).toHaveURL(/skip=50/);
  await page.reload();
  await expect(ui.rows("Topics").first()).toContainText("t-051");

  await ui.field("Search topics").fill("T-11");
  await expect(ui.rows("Topics")).toHaveCount(10);
  await expect(page).toHaveURL(/topics\?search=T-11$/);
  await ui.link("t-115").click();
  await page.goBack();
  await expect(ui.field("Search topics")).toHaveValue("T-11");
  await ui.field("Search topics").fill("%");
  await expect(page.getByText("No matches")).toBeVisible();
});

test("sets and resets a setting, and confirms a change of retention", async ({ ui, clients }) => {
  await clients.createTopic("orders");
  await ui.open("topic", { name: "orders", tab: "configuration" });
  await ui.button("Edit max.message.bytes").click();
  await ui.fill({ "max.message.bytes": "many" });
  await ui.button("Save").click();
  await expect(ui.dialog.getByRole("alert")).toContainText("INVALID_CONFIG");
  await ui.fill({ "max.message.bytes": "2048" });
  await ui.confirm("Save");
  expect(await clients.sql(CONFIGS)).toContain('"max.message.bytes": "2048"');

  await ui.button("Reset max.message.bytes").click();
  await ui.confirm("Reset to default");
  expect(await clients.sql(CONFIGS)).not.toContain("max.message.bytes");

  const retention = () => clients.sql("SELECT retention FROM queue.metadata_queue_topics");
  await ui.button("Edit retention.ms").click();
  await ui.fill({ "retention.ms": "3600000" });
  await ui.button("Save").dblclick({ delay: 50 });
  await expect(ui.dialog).toContainText("can delete records");
  expect(await retention()).toBe("7 days");
  await ui.confirm("Confirm change");
  expect(await retention()).toBe("01:00:00");
  await expect(ui.stat("Retention")).toHaveText("1 h");
});

test("adds partitions, and deletes a topic only after its name is typed", async ({ ui, page, clients }) => {
  await clients.createTopic("orders");
  await clients.produce("orders", ["tea", "jam"]);
  await ui.open("topic", { name: "orders", tab: "partitions" });
  await expect(ui.cells("Partitions")).toHaveText(["Partition 0", "0", "2", "2", "2"]);
  await ui.button("Add partitions").click();
  await ui.fill({ "New partition count": "4" });
  await ui.confirm("Add partitions");
  await expect(ui.rows("Partitions")).toHaveCount(4);
  expect(await clients.kcat(["-L"])).toContain('topic "orders" with 4 partitions');

  await ui.button("Delete topic").click();
  await ui.fill({ "Type the topic's name to confirm": "order" });
  await expect(ui.button("Delete topic", ui.dialog)).toBeDisabled();
  await ui.fill({ "Type the topic's name to confirm": "orders" });
  await ui.confirm("Delete topic");
  await expect(page.getByText("No topics")).toBeVisible();
  expect(await clients.kcat(["-L"])).toContain(" 0 topics");

  await ui.open("topic", { name: "orders" });
  await expect(ui.main.getByRole("alert")).toContainText("Not found");
});
