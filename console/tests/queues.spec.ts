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
