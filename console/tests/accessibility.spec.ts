import { AxeBuilder } from "@axe-core/playwright";
import type { Locator, Page } from "@playwright/test";
import { ADMIN } from "./support/clients";
import { expect, test } from "./support/fixtures";
import { createSampleData } from "./support/sample-data";
import { visitAllViews } from "./support/views";

async function violations(page: Page, rules?: string[]): Promise<string[]> {
  const axe = new AxeBuilder({ page }).setLegacyMode().options({ resultTypes: ["violations"] });
  const results = await (rules ? axe.withRules(rules) : axe).analyze();
  return results.violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}`));
}

async function tabTo(page: Page, target: Locator) {
  await target.waitFor();
  for (let presses = 0; presses < 40 && !(await target.evaluate((element) => element.matches(":focus"))); presses++) {
    await page.keyboard.press("Tab");
  }
  await expect(target).toBeFocused();
  await expect(target).toHaveCSS("outline-style", "solid");
}

test.describe("every view and dialog", () => {
  test.use({ gatewayOptions: { secure: true } });

  test("passes the accessibility rules", async ({ ui, page, clients }) => {
    await createSampleData(clients);
    await ui.open("");
    await ui.loaded();
    expect.soft(await violations(page), "login").toEqual([]);
    await ui.logIn(ADMIN);
    await expect(ui.button("Log out")).toBeVisible();
    await visitAllViews(ui, async (name) => expect.soft(await violations(page), name).toEqual([]));
  });

  test("fits a narrow window and has enough contrast in the dark theme", async ({ ui, page, clients }) => {
    await createSampleData(clients);
    await page.setViewportSize({ width: 380, height: 740 });
    await page.emulateMedia({ colorScheme: "dark" });
    await ui.open("");
    await ui.logIn(ADMIN);
    await ui.button("Menu").click();
    await ui.link("Queues").click();
    await expect(ui.link("Topics")).toBeHidden();
    await visitAllViews(ui, async (name) => {
      expect.soft(await ui.horizontalOverflow(), name).toBe(0);
      expect.soft(await violations(page, ["color-contrast"]), name).toEqual([]);
    });
  });
});

test("follows the system's theme until the user chooses one", async ({ ui, page }) => {
  const root = page.locator("html");
  await ui.open("");
  await expect(root).toHaveCSS("color-scheme", "light");
  await page.emulateMedia({ colorScheme: "dark" });
  await expect(root).toHaveCSS("color-scheme", "dark");
  await ui.button("Light theme").click();
  await page.reload();
  await expect(ui.button("Dark theme")).toBeVisible();
  await expect(root).toHaveCSS("color-scheme", "light");
});

test("works with the keyboard alone", async ({ ui, page, clients }) => {
  const { keyboard } = page;
  await clients.createTopic("orders");
  await clients.createTopic("payments");
  await ui.open("topics");
  await ui.loaded();
  await keyboard.press("Tab");
  await expect(ui.link("Skip to content")).toBeInViewport();
  await keyboard.press("Enter");
  await expect(ui.main).toBeFocused();

  await keyboard.press("Tab");
  await keyboard.press("Enter");
  await expect(ui.field("Name")).toBeFocused();
  await keyboard.press("Escape");
  await expect(ui.button("Create topic")).toBeFocused();

  await keyboard.press("/");
  await keyboard.type("ord");
  await expect(ui.rows("Topics")).toHaveCount(1);
  await tabTo(page, ui.link("orders"));
  await keyboard.press("Enter");
  await tabTo(page, ui.button("Produce record"));
  await keyboard.press("Enter");
  await tabTo(page, ui.field("Value"));
  await keyboard.type("a/b");
  await tabTo(page, ui.button("Produce"));
  await keyboard.press("Enter");
  await expect(ui.button("Produce record")).toBeFocused();

  await tabTo(page, ui.records.getByRole("button"));
  await keyboard.press("Space");
  await expect(ui.code("Value")).toHaveText("a/b");
  await keyboard.press("/");
  await expect(ui.field("Value contains")).toBeFocused();
  expect(await clients.consume("orders")).toEqual(["a/b"]);
});
