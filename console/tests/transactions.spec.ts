import { expect, test } from "./support/fixtures";

test("explains records behind an open transaction, and aborts it", async ({ ui, page, clients }) => {
  await clients.createTopic("payments");
  await clients.produce("payments", ["before"]);
  const transaction = await clients.openTransaction("checkout-1", "payments", "uncommitted");
  await clients.produce("payments", ["behind"]);

  await ui.open("topic", { name: "payments" });
  await expect(ui.values).toHaveText(["before"]);
  await expect(page.getByText("in partition 0 are not shown yet")).toBeVisible();
  await ui.link("open transaction").click();
  await expect(ui.cells("Open transactions")).toContainText(["checkout-1", "payments 0", "10 min"]);
  await ui.button("Abort").click();
  await ui.confirm("Abort transaction");
  await expect(page.getByText("No open transactions")).toBeVisible();

  await expect(transaction.commit()).rejects.toThrow();
  expect(await clients.consume("payments")).toEqual(["before", "behind"]);
  await page.goBack();
  await expect(ui.values).toHaveText(["behind", "before"]);
});
