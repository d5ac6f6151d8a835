import { expect, test } from "./support/fixtures";
import { avroOrder, ORDER_AVRO } from "./support/payloads";

test("produces text, hex, Base64, headers, a null key and a tombstone", async ({ ui, clients }) => {
  await clients.createTopic("orders", 2);
  await ui.open("topic", { name: "orders" });

  await ui.button("Produce record").click();
  await ui.fill({ Key: "k1", Value: "thé", Partition: "1" });
  await ui.button("Add header").click();
  await ui.fill({ "Header name": "source", "Header value": "shop" });
  await ui.button("Add header").click();
  await ui.fill({ "Header name": "none", Encoding: "Null" });
  await ui.confirm("Produce");
  await expect(ui.notifications).toContainText("partition 1 at offset 0");
  await expect(ui.values).toHaveText(["thé"]);

  await ui.button("Produce record").click();
  await ui.fill({ Value: "xyz", "Value encoding": "Hex", Partition: "1" });
  await ui.button("Produce").click();
  await expect(ui.dialog.getByRole("alert")).toBeVisible();
  await ui.fill({ Value: "6a 61 6d" });
  await ui.confirm("Produce");

  await ui.button("Produce record").click();
  await ui.fill({ Key: btoa("k3"), "Key encoding": "Base64", "Value encoding": "Tombstone", Partition: "1" });
  await ui.confirm("Produce");
  expect(await clients.consume("orders", "%p|%k|%s|%h")).toEqual([
    "1|k1|thé|source=shop,none=NULL",
    "1|NULL|jam|",
    "1|k3|NULL|",
  ]);
});

test("serializes JSON with the topic's schema", async ({ ui, clients }) => {
  await clients.createTopic("orders");
  const id = await clients.register("orders-value", "AVRO", ORDER_AVRO);
  await ui.open("topic", { name: "orders" });
  await ui.button("Produce record").click();
  await ui.fill({ "Value encoding": "Schema", Value: '{"item": 5}' });
  await ui.button("Produce").click();
  await expect(ui.dialog.getByRole("alert")).toBeVisible();
  await ui.fill({ Value: '{"item": "tea", "count": 3}' });
  await ui.confirm("Produce");
  const stored = await clients.sql("SELECT encode(value, 'hex') FROM queue.metadata_queue_records('orders', 0)");
  expect(stored).toBe(avroOrder(id, "tea", 3).toString("hex"));
});

test("resends a record to its own topic and to another", async ({ ui, page, clients }) => {
  await clients.createTopic("orders");
  await clients.createTopic("retries");
  await clients.produce("orders", [{ key: "k", value: "tea", headers: { source: "shop" } }]);
  await ui.open("topic", { name: "orders" });
  await ui.expandRecord();
  await ui.button("Resend").click();
  await ui.confirm("Resend");
  expect(await clients.consume("orders", "%k|%s|%h")).toEqual(["k|tea|source=shop", "k|tea|source=shop"]);

  await ui.button("Resend").click();
  await ui.fill({ "Destination topic": "retries" });
  await ui.confirm("Resend");
  await ui.link("View record").last().click();
  await expect(page).toHaveTitle(/^retries/);
  await expect(ui.code("Value")).toHaveText("tea");
  expect(await clients.consume("retries", "%k|%s|%h")).toEqual(["k|tea|source=shop"]);
});
