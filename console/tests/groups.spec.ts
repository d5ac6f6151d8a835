import { expect, test } from "./support/fixtures";
import { numbered } from "./support/payloads";

const DURATION = /^[\d.]+ (s|min)/;

test.beforeEach(async ({ clients }) => {
  await clients.createTopic("orders", 2);
  const start = Date.UTC(2026, 0, 1);
  for (const partition of [0, 1]) {
    const records = numbered("order", 10).map((value, index) => ({
      value,
      partition,
      timestamp: String(start + index * 60_000),
    }));
    await clients.produce("orders", records);
  }
});

test("lists Kafka, SQL and pgQueue groups with lag, members and problems", async ({ ui, page, clients }) => {
  await clients.commit("billing", "orders", [4, 10]);
  await clients.joinGroup("billing", "orders");
  await clients.commit("ahead", "orders", [500, 10]);
  await clients.sql(`
    SELECT FROM queue.metadata_queue_consume('archiver', 'orders', 5);
    INSERT INTO queue.metadata_queue_consumer_registration (consumer_group, topic_id)
      SELECT 'datahub', id FROM queue.metadata_queue_topic;
    INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id, offset_value)
      SELECT 'datahub', id, partition, 9 FROM queue.metadata_queue_topic, generate_series(0, 1) partition`);

  await ui.open("groups");
  await expect(ui.cells("Groups", "billing")).toHaveText(["billing", "Stable", "Classic", "orders", "1", "6", /\d/]);
  await expect(ui.cells("Groups", "archiver")).toContainText(["archiver", "SQL", "orders", "15"]);
  await expect(ui.cells("Groups", "datahub")).toContainText(["datahub", "pgQueue", "orders", "2"]);
  await ui.field("Stuck only").check();
  await expect(ui.rows("Groups")).toHaveText([/^ahead.*Stuck/]);
  await ui.link("ahead").click();
  await expect(page.locator(".notice.error")).toContainText("orders");

  await ui.open("topic", { name: "orders", tab: "groups" });
  await expect(ui.rows("Groups")).toHaveCount(4);
  await ui.link("billing").click();
  await expect(ui.cells("Members")).toContainText(["console-test", "127.0.0.1", "orders 0–1"]);
  await expect(ui.rows("Offsets").first().locator("td")).toHaveText(["orders", "0", "0", "4", "10", "6", DURATION]);
  await ui.link("4").click();
  await expect(ui.code("Value")).toHaveText("order-4");
});

test("previews each kind of offset reset before it applies it", async ({ ui, clients }) => {
  await clients.commit("billing", "orders", [4, 6]);
  await ui.open("group", { name: "billing" });
  let committed = ["4", "6"];
  const resets: [Record<string, string>, string[]][] = [
    [{ "Reset to": "Relative offset", "Shift by": "-5" }, ["0", "1"]],
    [{ "Reset to": "Latest offset" }, ["10", "10"]],
    [{ "Reset to": "Time", "Local time": "2026-01-01T05:37" }, ["7", "7"]],
    [{ "Reset to": "Specific offset", Offset: "3", Partition: "1" }, ["7", "3"]],
    [{ "Reset to": "Earliest offset" }, ["0", "0"]],
  ];
  for (const [fields, expected] of resets) {
    await ui.button("Reset offsets").click();
    await ui.button("Preview").click();
    await expect(ui.rows("Preview")).toHaveCount(2);
    await ui.fill(fields);
    await expect(ui.rows("Preview")).toHaveCount(0);
    await ui.button("Preview").click();
    await expect(ui.rows("Preview").last().locator("td").nth(2)).toHaveText(expected.slice(-1));
    expect(await clients.committedOffsets("billing", "orders")).toEqual(committed);
    await ui.confirm("Apply reset");
    committed = await clients.committedOffsets("billing", "orders");
    expect(committed).toEqual(expected);
  }
});

test("resets and deletes a group only while it has no members", async ({ ui, page, clients }) => {
  await clients.commit("billing", "orders", [4, 6]);
  const consumer = await clients.joinGroup("billing", "orders");
  await ui.open("group", { name: "billing" });
  await ui.button("Reset offsets").click();
  await ui.button("Preview").click();
  await ui.button("Apply reset").click();
  await expect(ui.dialog.getByRole("alert")).toContainText("NON_EMPTY_GROUP");
  await ui.button("Cancel").click();
  await ui.button("Delete group").click();
  await ui.button("Delete group", ui.dialog).click();
  await expect(ui.dialog.getByRole("alert")).toContainText("NON_EMPTY_GROUP");
  expect(await clients.committedOffsets("billing", "orders")).toEqual(["4", "6"]);

  await consumer.disconnect();
  await ui.confirm("Delete group");
  await expect(page.getByText("No groups")).toBeVisible();
  expect(await clients.committedOffsets("billing", "orders")).toEqual(["-1", "-1"]);
});
