import { expect, test } from "./support/fixtures";
import { ORDER_AVRO, ORDER_PROTOBUF } from "./support/payloads";

test("lists subjects and compares any two versions", async ({ ui, page, clients }) => {
  for (const added of [[], ["note"], ["note", "coupon"]]) {
    const fields = [...ORDER_AVRO.fields, ...added.map((name) => ({ name, type: "string", default: "" }))];
    await clients.register("orders-value", "AVRO", { ...ORDER_AVRO, fields });
  }
  await clients.register("shipments-value", "PROTOBUF", ORDER_PROTOBUF);

  await ui.open("schemas");
  await expect(ui.cells("Subjects", "orders")).toHaveText(["orders-value", "Avro", "3", "3"]);
  await ui.link("shipments-value").click();
  await expect(ui.code("Schema")).toContainText("string item = 1;");
  await page.goBack();

  await ui.link("orders-value").click();
  await expect(ui.stat("Compatibility")).toHaveText("BACKWARD");
  await expect(ui.code("Schema")).toContainText('"name": "coupon"');
  await ui.field("Compare with").selectOption("1");
  await expect(page.locator("ins")).toContainText(['"note"', '"coupon"']);
  await expect(page.locator("del")).toHaveCount(0);

  await ui.open("schema", { name: "orders-value", version: "2", compare: "3" });
  await expect(page.locator("del")).toContainText(['"coupon"']);
  await expect(page.locator("ins")).toHaveCount(0);
});
