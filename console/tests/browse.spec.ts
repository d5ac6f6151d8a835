import { expect, test } from "./support/fixtures";
import { avroOrder, numbered, ORDER_AVRO, ORDER_PROTOBUF, protobufOrder } from "./support/payloads";

for (const format of ["rows", "batches"]) {
  test(`browses ${format} from the newest record, the oldest, an offset and a time`, async ({ ui, page, clients }) => {
    await clients.createTopic("events", 1, { "pgqueue.storage.format": format });
    const values = numbered("event", 120);
    const start = Date.UTC(2026, 0, 1);
    await clients.produce(
      "events",
      values.map((value, index) => ({ value, timestamp: String(start + index * 60_000) })),
    );

    await ui.open("topic", { name: "events" });
    await expect(ui.values).toHaveText(values.slice(70).toReversed());
    await ui.button("Load more").click();
    await expect(ui.values).toHaveCount(100);
    await ui.button("Load more").click();
    await expect(ui.values).toHaveText(values.toReversed());
    await expect(ui.button("Load more")).toBeHidden();

    await ui.field("Start").selectOption("Oldest");
    await expect(ui.values).toHaveText(values.slice(0, 50));
    await expect(ui.records.first()).toContainText("2026-01-01 05:30:00.000");

    await ui.field("Start").selectOption("Offset");
    await ui.field("Offset").fill("117");
    await ui.button("Search").click();
    await expect(ui.values).toHaveText(values.slice(117));

    await ui.field("Start").selectOption("Time");
    await ui.field("Local time").fill("2026-01-01T07:20");
    await ui.button("Search").click();
    await expect(ui.values).toHaveText(values.slice(110));
    await page.goBack();
    await expect(ui.field("Offset")).toHaveValue("117");
    await expect(ui.values).toHaveText(values.slice(117));
  });
}

test("decodes JSON, Avro and Protobuf, and shows other bytes as hex", async ({ ui, page, clients }) => {
  await clients.createTopic("mixed");
  const avro = await clients.register("mixed-value", "AVRO", ORDER_AVRO);
  const protobuf = await clients.register("other-value", "PROTOBUF", ORDER_PROTOBUF);
  await clients.produce("mixed", [
    '{"id":12345678901234567891,"2":1.10,"1":[],"s":"a,\\"{"}',
    { value: avroOrder(avro, "tea", 3) },
    { value: protobufOrder(protobuf, "jam", 7) },
    { value: Buffer.from([0xff, 0xfe, 0x41]) },
    { value: avroOrder(avro, "tea", 3).subarray(0, -2) },
    { key: "deleted", value: null },
  ]);
  const open = (offset: number) =>
    ui.open("topic", { name: "mixed", partition: "0", start: "offset", value: `${offset}` });
  const value = ui.code("Value");

  await open(0);
  expect(await value.textContent()).toBe(
    '{\n  "id": 12345678901234567891,\n  "2": 1.10,\n  "1": [],\n  "s": "a,\\"{"\n}',
  );
  await open(1);
  await expect(value).toHaveText('{ "item": "tea", "count": 3 }');
  await expect(ui.values.first()).toContainText("Avro");
  await ui.button("Hex").click();
  await expect(value).toContainText("06 74 65 61 06");
  await open(2);
  await expect(value).toHaveText('{ "item": "jam", "count": 7 }');
  await expect(ui.values.first()).toContainText("Protobuf");
  await open(3);
  await expect(value).toHaveText("00000000 ff fe 41 ..A");
  await open(4);
  await expect(page.getByText("Decoding failed")).toBeVisible();
  await open(5);
  await expect(ui.values).toHaveText(["tombstone"]);
});

test("loads the whole record on expansion, and never shows another record instead", async ({ ui, page, clients }) => {
  await clients.createTopic("large");
  const long = `${"x".repeat(5000)}end`;
  await clients.produce("large", ["first", { key: "k", value: long, headers: { source: "shop" } }]);
  await ui.open("topic", { name: "large" });
  await ui.expandRecord(0);
  await expect(ui.code("Value")).toHaveText(long);
  await expect(ui.cells("Headers")).toHaveText(["source", "shop"]);
  await expect(ui.link("Link to record")).toHaveAttribute(
    "href",
    "./topic?name=large&partition=0&start=offset&value=1",
  );
  await ui.expandRecord(0);

  const admin = await clients.admin();
  // KafkaJS does not look up the partition's leader for DeleteRecords.
  await admin.fetchTopicOffsets("large");
  await admin.deleteTopicRecords({ topic: "large", partitions: [{ partition: 0, offset: "1" }] });
  await ui.expandRecord(1);
  await expect(page.getByText("This record no longer exists")).toBeVisible();
  await ui.open("topic", { name: "large", partition: "0", start: "offset", value: "0" });
  await expect(page.getByText("no committed record at offset 0")).toBeVisible();
});

test("shows offsets above 2^53 and any timestamp exactly", async ({ ui, clients }) => {
  await clients.createTopic("huge");
  await clients.sql(`
    INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, priority, payload, kafka_timestamp)
    SELECT id, 0, 'k', seq, 5, 'far', stamp FROM queue.metadata_queue_topic,
      (VALUES (9007199254740994, 9223372036854775807), (9007199254740995, -1)) AS row (seq, stamp)`);
  await ui.open("topic", { name: "huge", partition: "0", start: "offset", value: "9007199254740993" });
  await expect(ui.records.locator("td:nth-child(3)")).toHaveText(["9007199254740993", "9007199254740994"]);
  await expect(ui.records.locator("td:nth-child(1)")).toHaveText(["9223372036854775807", "No timestamp"]);
  await expect(ui.code("Value")).toHaveText("far");
  await ui.link("Partitions").click();
  await expect(ui.cells("Partitions").nth(3)).toHaveText("9007199254740995");

  await clients.commit("readers", "huge", ["9007199254740995"]);
  await ui.open("group", { name: "readers" });
  await ui.button("Reset offsets").click();
  await ui.fill({ "Reset to": "Specific offset", Offset: "9007199254740993" });
  await ui.button("Preview").click();
  await expect(ui.cells("Preview")).toHaveText(["0", "9007199254740995", "9007199254740993", "Rewinds 2", "2"]);
  await ui.confirm("Apply reset");
  expect(await clients.committedOffsets("readers", "huge")).toEqual(["9007199254740993"]);
});

test("tails a topic, pauses without losing records, and keeps the last 1,000", async ({ ui, page, clients }) => {
  await clients.createTopic("live");
  await clients.produce("live", ["before"]);
  await ui.open("topic", { name: "live" });
  await ui.field("Start").selectOption("Live tail");
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await clients.kcat(["-P", "-t", "live"], { input: "one\ntwo\n" });
  await expect(ui.values).toHaveText(["two", "one"]);

  await ui.button("Pause").click();
  await clients.produce("live", ["three"]);
  await expect(ui.stat("Records")).toHaveText("4");
  await expect(ui.values).toHaveCount(2);
  await ui.button("Resume").click();
  await expect(ui.values).toHaveText(["three", "two", "one"]);

  await clients.produce("live", numbered("first", 800));
  await expect(page.getByText("Skipped 300 records")).toBeVisible();
  await clients.produce("live", numbered("second", 500));
  await expect(ui.values.first()).toHaveText("second-499");
  await expect(ui.values).toHaveCount(1000);
  await expect(ui.values.last()).toHaveText("first-300");
});
