import { ADMIN } from "./support/clients";
import { expect, test } from "./support/fixtures";
import { createSampleData } from "./support/sample-data";

test.use({ gatewayOptions: { readOnly: true, secure: true } });

test("disables every change in read-only mode, even for a super user", async ({ ui, page, clients }) => {
  await createSampleData(clients);
  await ui.open("topics");
  await ui.logIn(ADMIN);
  await expect(page.getByText("Read-only mode", { exact: true })).toBeVisible();

  const views: [string, Record<string, string>, string[]][] = [
    ["topics", {}, ["Create topic"]],
    [
      "topic",
      { name: "orders", partition: "0", start: "offset", value: "0" },
      ["Delete topic", "Produce record", "Resend"],
    ],
    ["topic", { name: "orders", tab: "partitions" }, ["Add partitions"]],
    ["topic", { name: "orders", tab: "configuration" }, ["Edit retention.ms", "Reset retention.ms"]],
    ["queue", { group: "mailers", topic: "emails" }, ["Redrive", "Pause", "Edit settings"]],
    ["connectors", {}, ["Resync", "Pause", "Remove"]],
    ["transactions", {}, ["Abort"]],
    ["users", {}, ["Create user", "Change password", "Delete"]],
    ["acls", {}, ["Create ACL", "Delete"]],
    ["group", { name: "billing" }, ["Delete group"]],
  ];
  for (const [view, params, buttons] of views) {
    await ui.open(view, params);
    for (const name of buttons) {
      await expect(ui.button(name).first()).toBeDisabled();
      await expect(ui.button(name).first()).toHaveAccessibleDescription("The console is in read-only mode.");
    }
  }

  await ui.button("Reset offsets").click();
  await ui.button("Preview").click();
  await expect(ui.rows("Preview")).toHaveCount(3);
  await expect(ui.button("Apply reset")).toBeDisabled();

  const body = await page.evaluate(async () =>
    (await fetch("./api/v1/topic?name=orders", { method: "DELETE" })).text(),
  );
  expect(body).toContain("READ_ONLY");
  expect(await clients.kcat(["-L"])).toContain('topic "orders"');
});
