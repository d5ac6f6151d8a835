import { expect, test } from "./support/fixtures";
import { gatewayVersion } from "./support/gateway";
import { numbered } from "./support/payloads";

test("shows the cluster, its charts and the findings of check", async ({ ui, page, clients, gateway }) => {
  await clients.createTopic("orders", 3);
  await clients.produce("orders", numbered("order", 7));
  await clients.commit("billing", "orders", [0, 0, 0]);
  await ui.open("");
  await expect(page).toHaveTitle("Overview · pgqueue-gateway");
  await expect(ui.stat("Status")).toHaveText("Ready");
  await expect(ui.stat("Partitions")).toHaveText("3");
  await expect(ui.cells("Gateways")).toContainText(["This gateway", gateway.kafka]);
  expect(await clients.sql("SHOW server_version")).toContain(await ui.stat("Version").innerText());
  // The test's PostgreSQL server runs without fsync.
  await expect(page.getByRole("listitem").filter({ hasText: "fsync" })).toContainText("Remedy:");
  await expect(page.locator("figure canvas")).toHaveCount(4);
  // The gateway caches the lag between samples.
  await expect(page.getByText("Records in all groups")).toHaveText("Records in all groups 7", { timeout: 120_000 });
});

test("shows the version of each gateway", async ({ ui, clients, gateway }) => {
  const version = (await gatewayVersion()).replace("pgqueue-gateway", "").trim();
  // A gateway before 0.32 registers without a version.
  await clients.sql(`INSERT INTO queue.metadata_queue_kafka_node (node_id, host, port, instance, heartbeat_at)
    VALUES (7, '127.0.0.1', 1, gen_random_uuid(), now() + interval '1 hour')`);
  await ui.open("");
  await expect(ui.cells("Gateways", gateway.kafka).last()).toHaveText(version);
  await expect(ui.cells("Gateways", "Unknown (before 0.32)").first()).toHaveText("7", { timeout: 60_000 });
});

test("has an empty state for every list", async ({ ui, page }) => {
  await ui.open("unknown");
  await expect(page.getByRole("heading", { name: "Page not found" })).toBeVisible();
  const states = {
    Topics: "No topics",
    Groups: "No groups",
    Queues: "No queues",
    Schemas: "No subjects",
    Transactions: "No open transactions",
    Users: "No users",
    ACLs: "ACLs are disabled",
  };
  for (const [link, text] of Object.entries(states)) {
    await ui.link(link).click();
    await expect(page.getByText(text, { exact: true })).toBeVisible();
  }
});

test("polls only while the tab is visible, and does not poll records", async ({ ui, page, clients }) => {
  await clients.createTopic("orders");
  await page.clock.install();
  const requests: string[] = [];
  page.on("request", (request) => requests.push(new URL(request.url()).pathname));
  const count = (path: string) => requests.filter((request) => request.endsWith(path)).length;
  const setHidden = (hidden: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      Object.defineProperty(document, "visibilityState", { value: value ? "hidden" : "visible", configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    }, hidden);

  await ui.open("topic", { name: "orders" });
  await ui.loaded();
  await clients.produce("orders", ["one"]);
  await page.clock.runFor(5000);
  await expect(ui.stat("Records")).toHaveText("1");

  await setHidden(true);
  await clients.produce("orders", ["two"]);
  const polls = count("/v1/topic");
  await page.clock.runFor(60_000);
  expect(count("/v1/topic")).toBe(polls);
  await setHidden(false);
  await expect(ui.stat("Records")).toHaveText("2");
  expect(count("/records/query")).toBe(1);
});

test("requests only URLs below the path prefix of a reverse proxy", async ({ ui, page, clients }) => {
  await clients.createTopic("orders");
  await clients.produce("orders", ["tea"]);
  await page.route("**/*", (route) => {
    const url = route.request().url();
    return url.includes("/kafka/console/") ? route.fallback({ url: url.replace("/kafka/", "/") }) : route.abort();
  });
  await ui.open("/kafka/console/");
  await ui.link("Topics").click();
  await ui.link("orders").click();
  await page.reload();
  await expect(page).toHaveURL(/\/kafka\/console\/topic\?name=orders$/);
  await expect(ui.values).toHaveText(["tea"]);
});
