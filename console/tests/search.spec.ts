import type { Page, Route } from "@playwright/test";
import { readFileSync } from "node:fs";
import { expect, test } from "./support/fixtures";
import { numbered } from "./support/payloads";

const QUERY = "**/api/v1/records/query";

/** Holds each record query until the test releases it for one record, so that a search takes several steps. */
async function stepThroughQueries(page: Page) {
  const held: Route[] = [];
  await page.route(QUERY, (route) => void held.push(route));
  const next = async () => {
    await expect.poll(() => held.length).toBeGreaterThan(0);
    return held.shift();
  };
  return {
    next,
    release: async () => {
      const route = await next();
      await route?.continue({ postData: { ...(route.request().postDataJSON() as object), limit: 1 } });
    },
  };
}

test("searches by key, header, content and partition", async ({ ui, page, clients }) => {
  await clients.createTopic("orders", 2);
  await clients.produce("orders", [
    { partition: 0, key: "a", value: "green tea", headers: { source: "shop" } },
    { partition: 0, key: "ab", value: "black tea", headers: { source: "app" } },
    { partition: 1, key: "b", value: "100% jam" },
  ]);
  await ui.open("topic", { name: "orders", start: "oldest" });
  const search = async (label: string, text: string) => {
    await ui.field(label).fill(text);
    await ui.field(label).press("Enter");
  };

  await search("Key", "a");
  await expect(ui.values).toHaveText(["green tea"]);
  await ui.button("Clear").click();
  await search("Header name", "source");
  await expect(ui.values).toHaveText(["green tea", "black tea"]);
  await search("Header value", "app");
  await expect(ui.values).toHaveText(["black tea"]);
  await ui.button("Clear").click();
  await search("Value contains", "%");
  await expect(ui.values).toHaveText(["100% jam"]);
  await page.reload();
  await expect(ui.field("Value contains")).toHaveValue("%");
  await expect(page.getByText("Search complete: 1 record found")).toBeVisible();
  await ui.field("Partition").selectOption("0");
  await expect(page.getByText("No matching records")).toBeVisible();
});

test("shows a search's progress, cancels it, and pauses it after 60 seconds", async ({ ui, page, clients }) => {
  await clients.createTopic("events");
  await clients.produce("events", numbered("event", 100));
  await page.clock.install();
  const queries = await stepThroughQueries(page);
  await ui.open("topic", { name: "events", start: "oldest", contains: "5" });
  await queries.release();
  await expect(ui.values).toHaveText(["event-5"]);
  await expect(page.getByText("6 of 100 offsets scanned")).toBeVisible();
  await expect(page.getByRole("progressbar")).toHaveAttribute("value", "0.06");

  await queries.next();
  const aborted = page.waitForEvent("requestfailed");
  await ui.button("Cancel").click();
  await aborted;
  await expect(page.getByText("Search canceled")).toBeVisible();

  await ui.button("Continue").click();
  await page.clock.fastForward(61_000);
  await queries.release();
  await expect(page.getByText("Search paused after 60 seconds")).toBeVisible();
  await expect(ui.values).toHaveText(["event-5", "event-15"]);

  await page.unroute(QUERY);
  await ui.button("Continue").click();
  await expect(ui.values).toHaveText(numbered("event", 100).filter((value) => value.includes("5")));
});

test("retries a search that is rejected with status 429", async ({ ui, page, clients }) => {
  await clients.createTopic("events");
  await clients.produce("events", ["tea"]);
  await page.route(QUERY, (route) =>
    route.fulfill({ status: 429, json: { code: "TOO_MANY_SEARCHES", message: "too many searches" } }),
  );
  await ui.open("topic", { name: "events", contains: "tea" });
  await expect(page.getByText("Waiting for other searches")).toBeVisible();
  await page.unroute(QUERY);
  await expect(ui.values).toHaveText(["tea"]);
});

test("copies a search as SQL that selects the same records in psql", async ({ ui, page, context, clients }) => {
  const text = `o'; SELECT 1/0; -- \\' \\x41 %_ :name $$ "é"`;
  await clients.createTopic("orders");
  const match = { key: text, value: `wanted ${text}`, headers: { [text]: text } };
  await clients.produce("orders", [
    { ...match, key: "other" },
    match,
    { ...match, value: "other" },
    { ...match, headers: {} },
  ]);
  // Plain HTTP has no clipboard API unless the host is localhost.
  await context.addInitScript(() => Object.defineProperty(navigator, "clipboard", { value: undefined }));
  await ui.open("topic", { name: "orders", key: text, contains: text, header_key: text, header_value: text });
  await expect(ui.values).toHaveCount(1);

  const copy = async (button: string) => {
    await ui.button(button).click();
    await ui.button("Copy", ui.dialog).click();
    await expect(ui.button("Copied")).toBeVisible();
    const shown = await ui.code("SQL statement").textContent();
    await ui.button("Close").click();
    await ui.field("Key").fill("");
    await page.keyboard.press("ControlOrMeta+V");
    await expect(ui.field("Key")).toHaveValue(/SELECT/);
    return shown ?? "";
  };
  await ui.expandRecord();
  for (const button of ["Copy as SQL", "Copy record as SQL"]) {
    const rows = (await clients.sql(await copy(button))).split("\n");
    expect(rows).toEqual([expect.stringMatching(/^0\|1\|/)]);
  }
});

test("exports every page of a query with the exact bytes", async ({ ui, page, clients }) => {
  await clients.createTopic("events");
  const binary = Buffer.concat([Buffer.from("keep"), Buffer.alloc(3000, 0xff)]);
  await clients.produce("events", [
    { key: "k", value: binary, timestamp: "1700000000000", headers: { h: "v" } },
    "skip",
    ...numbered("keep", 1200),
  ]);
  await ui.open("topic", { name: "events", start: "oldest", contains: "keep" });
  await ui.button("Export").click();
  const saved = page.waitForEvent("download");
  await ui.button("Export", ui.dialog).click();
  await expect(ui.dialog.getByRole("status")).toHaveText("Exported 1,201 records.");

  const download = await saved;
  expect(download.suggestedFilename()).toBe("events.jsonl");
  const lines = readFileSync(await download.path(), "utf8")
    .trimEnd()
    .split("\n");
  const [first, ...others] = lines.map((line) => JSON.parse(line) as { value: { text: string } });
  expect(first).toEqual({
    topic: "events",
    partition: 0,
    offset: "0",
    timestamp: "1700000000000",
    key: { format: "text", text: "k", base64: btoa("k") },
    value: { format: "binary", base64: binary.toString("base64") },
    headers: [{ key: "h", value: { format: "text", text: "v", base64: btoa("v") } }],
  });
  expect(others.map((record) => record.value.text)).toEqual(numbered("keep", 1200));
});

test("cancels an export, and reports an export that reaches its limit", async ({ ui, page, clients }) => {
  await clients.createTopic("events", 1, { "pgqueue.storage.format": "batches" });
  await clients.kcat(["-P", "-t", "events"], { input: "x\n".repeat(100_001) });
  await ui.open("topic", { name: "events" });
  await expect(ui.values).toHaveCount(50);

  const queries = await stepThroughQueries(page);
  await ui.button("Export").click();
  await ui.button("Export", ui.dialog).click();
  await queries.release();
  await expect(ui.dialog).toContainText("1 record,");
  await queries.next();
  const aborted = page.waitForEvent("requestfailed");
  await ui.button("Cancel").click();
  await aborted;

  await page.unroute(QUERY);
  await ui.button("Export").click();
  await ui.button("Export", ui.dialog).click();
  await expect(ui.dialog.getByRole("status")).toContainText("Exported 100,000 records. The export reached its limit", {
    timeout: 200_000,
  });
});
