import { expect, test } from "./support/fixtures";
import { numbered } from "./support/payloads";

test("counts a queue's records, links dead records and redrives them", async ({ ui, page, clients }) => {
  await clients.createTopic("jobs");
  await clients.produce("jobs", numbered("job", 10));
  await clients.reject("workers", "jobs", 3, "printer on fire");
  await clients.sql(`
    SELECT FROM queue.metadata_queue_receive('workers', 'jobs', 2, '1 hour');
    SELECT queue.metadata_queue_nack(receipt, '1 hour') FROM queue.metadata_queue_receive('workers', 'jobs')`);
  const counts = () => clients.sql("SELECT ready, dead FROM queue.metadata_queue_queues");

  await ui.open("queues");
  await expect(ui.cells("Queues")).toHaveText(["workers", "jobs", "4", "2", "1", "3", /\d/]);
  await ui.link("workers").click();
  await expect(ui.cells("Dead records", "offset 1")).toContainText(["printer on fire"]);
  await ui.link("Partition 0, offset 1").click();
  await expect(ui.code("Value")).toHaveText("job-1");
  await page.goBack();

  await ui.button("Redrive").click();
  await expect(ui.cells("Dry run", "Requeued").nth(1)).toHaveText("3");
  await ui.fill({ "Maximum number of records": "1" });
  await expect(ui.cells("Dry run", "Requeued").nth(1)).toHaveText("1");
  expect(await counts()).toBe("4|3");
  await ui.confirm("Redrive 1 record");
  expect(await counts()).toBe("5|2");

  await ui.button("Redrive").click();
  await ui.confirm("Redrive 2 records");
  await expect(page.getByText("No dead records", { exact: true })).toBeVisible();
  expect(await counts()).toBe("7|0");
});

test("lists jobs by state, and reschedules and cancels them", async ({ ui, page, clients }) => {
  await clients.createTopic("jobs");
  await clients.sql(`
    SELECT queue.metadata_queue_configure_group('workers', '{"pgqueue.order": "key"}');
    SELECT queue.metadata_queue_enqueue('jobs', to_jsonb(name), key)
      FROM (VALUES ('failing', 'a'), ('behind', 'a'), ('busy', 'b')) job(name, key);
    SELECT queue.metadata_queue_enqueue('jobs', to_jsonb(name), run_at => now() + interval '1 day')
      FROM unnest('{reminder,mistake}'::text[]) name;
    SELECT queue.metadata_queue_schedule('nightly', '0 3 * * *', 'jobs', '{}', time_zone => 'Europe/Berlin')`);
  await expect.poll(() => clients.sql("SELECT count(*) FROM queue.metadata_queue_message")).toBe("3");
  await clients.sql(`SELECT queue.metadata_queue_nack(receipt, '1 hour', reason => 'printer on fire')
    FROM queue.metadata_queue_receive('workers', 'jobs', 9, '1 hour') WHERE key = 'a'`);
  const row = (value: string) => ui.rows("Jobs").filter({ hasText: value });

  await ui.open("queue", { group: "workers", topic: "jobs" });
  await expect(ui.cells("Jobs")).toHaveText([/\d+/, "b", '"busy"', /\d{4}-/, "1", "5", "–", ""]);
  await expect(ui.stat("Outbox")).toHaveText("0");
  await expect(ui.stat("Expired")).toHaveText("0");
  await expect(ui.cells("Schedules")).toContainText(["nightly", "0 3 * * *", "Europe/Berlin"]);
  await ui.button("Outbox").click();
  await expect(page.getByText("No outbox jobs")).toBeVisible();
  await ui.button("Delayed").click();
  await expect(row("failing")).toContainText("printer on fire");
  await expect(row("failing").getByRole("button")).toHaveCount(0);

  await ui.button("Cancel job", row("mistake")).click();
  await ui.confirm("Cancel job");
  await expect(row("mistake")).toHaveCount(0);
  await ui.button("Reschedule", row("reminder")).click();
  await ui.field("Run now").uncheck();
  const nextYear = new Date().getFullYear() + 1;
  await ui.fill({ "Run time": `${nextYear}-12-31T09:30` });
  await ui.confirm("Reschedule");
  await expect(row("reminder")).toContainText(`${nextYear}-12-31 09:30:00`);
  await ui.button("Reschedule", row("reminder")).click();
  await ui.confirm("Reschedule");
  await ui.button("Ready").click();
  await expect(ui.rows("Jobs")).toHaveText([/reminder/, /Blocked by key.*behind/]);
});

test("pauses and resumes a queue, and edits its group's settings", async ({ ui, clients }) => {
  await clients.createTopic("jobs");
  await clients.sql("SELECT FROM queue.metadata_queue_receive('workers', 'jobs')");
  const settings = async (): Promise<unknown> =>
    JSON.parse(await clients.sql("SELECT queue.metadata_queue_configure_group('workers', '{}')"));

  await ui.open("queue", { group: "workers", topic: "jobs" });
  for (const [paused, notice] of [
    ["jobs", "this topic"],
    ["*", "all topics"],
  ]) {
    await ui.button("Pause").click();
    await ui.field("All topics of this group").setChecked(paused === "*");
    await ui.confirm("Pause");
    await expect(ui.main).toContainText(`The group is paused for ${notice}`);
    expect(await settings()).toEqual({ "pgqueue.paused.topics": paused });
    await ui.button("Resume").click();
    await ui.confirm("Resume");
    expect(await settings()).toEqual({});
  }

  const edited = { "pgqueue.order": "key", "pgqueue.max.in.flight": "4", "pgqueue.retry.backoff.ms": "500" };
  await ui.button("Edit settings").click();
  await ui.fill({ ...edited, "share.delivery.count.limit": "99" });
  await ui.button("Save").click();
  await expect(ui.dialog.getByRole("alert")).toContainText("expected an integer from 2 to 10");
  await ui.fill({ "share.delivery.count.limit": "" });
  await ui.confirm("Save");
  expect(await settings()).toEqual(edited);
  await expect(ui.cells("Group settings", "pgqueue.max.in.flight")).toContainText(["4", "Group"]);
  await ui.button("Edit settings").click();
  await ui.fill({ "pgqueue.order": "none", "pgqueue.max.in.flight": "0" });
  await ui.confirm("Save");
  expect(await settings()).toEqual({ "pgqueue.retry.backoff.ms": "500" });
});
