import { ADMIN, literal } from "./support/clients";
import { expect, test } from "./support/fixtures";
import { ORDER_AVRO } from "./support/payloads";

/** Markup, followed by the characters that are special in a URL. */
const NAME = `<img src=x onerror=alert(1)><b id="injected">'/../%2F%25#?a=b&c+d`;

test.use({ gatewayOptions: { secure: true } });

test.beforeEach(async ({ ui }) => {
  await ui.open("topics");
  await ui.logIn(ADMIN);
  await expect(ui.button("Log out")).toBeVisible();
});

test("shows markup in records and names as text", async ({ ui, page, clients, gateway }) => {
  await clients.createTopic("orders");
  await clients.produce("orders", [{ key: NAME, value: JSON.stringify({ [NAME]: NAME }), headers: { [NAME]: NAME } }]);
  await clients.reject(NAME, "orders", 1, NAME);
  await clients.register(NAME, "AVRO", { ...ORDER_AVRO, doc: NAME });
  await clients.openTransaction(NAME, "orders", "pending");
  await clients.allow(NAME, "GROUP", NAME, "READ");
  await gateway.setPassword(NAME, "secret");
  // Kafka rejects this topic name, but a pgQueue client can insert it.
  await clients.sql(`INSERT INTO queue.metadata_queue_topic
    (topic_name, partition_count, retention_max_age_seconds, max_rows_per_topic, max_total_payload_bytes)
    VALUES (${literal(NAME)}, 1, 0, 0, 0)`);
  const expectOnlyText = async () => {
    await ui.loaded();
    await expect(ui.main).toContainText(NAME);
    await expect(page.locator("img, #injected")).toHaveCount(0);
  };

  await ui.open("topic", { name: "orders" });
  await ui.expandRecord();
  await expect(ui.code("Key")).toHaveText(NAME);
  await expect(ui.code("Value")).toContainText(JSON.stringify(NAME));
  await expect(ui.cells("Headers")).toHaveText([NAME, NAME]);
  await expectOnlyText();

  for (const list of ["topics", "groups", "queues", "schemas"]) {
    await ui.open(list, { search: NAME });
    await ui.link(NAME).click();
    await page.reload();
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(NAME);
    await expect(page.locator(".stats")).toBeVisible();
    await expectOnlyText();
  }
  for (const list of ["transactions", "acls", "users"]) {
    await ui.open(list);
    await expectOnlyText();
  }
  await ui.button("Delete", ui.rows("Users").filter({ hasText: NAME })).click();
  await expect(ui.dialog).toContainText(NAME);
  await ui.confirm("Delete user");
  await expect(ui.rows("Users")).toHaveText([/^admin/]);
});

test("escapes bidirectional controls and confines long names", async ({ ui, page, clients }) => {
  const group = `safe\u202egnp.${"W".repeat(1500)}`;
  await clients.createTopic("t".repeat(249));
  await clients.produce("t".repeat(249), [{ key: group, value: group, headers: { [group]: group } }]);
  await clients.reject(group, "t".repeat(249), 1, group);

  for (const width of [1280, 380]) {
    await page.setViewportSize({ width, height: 800 });
    const views: [string, Record<string, string>][] = [
      ["topic", { name: "t".repeat(249), partition: "0", start: "offset", value: "0" }],
      ["groups", {}],
      ["queue", { group, topic: "t".repeat(249) }],
      ["group", { name: group }],
    ];
    for (const [view, params] of views) {
      await ui.open(view, params);
      await ui.loaded();
      await expect(ui.main).toContainText("safe\\u202egnp");
      await expect(ui.main).not.toContainText("\u202e");
      expect(await ui.horizontalOverflow(), view).toBe(0);
    }
    await ui.button("Delete group").click();
    expect(await ui.horizontalOverflow()).toBe(0);
  }
});
