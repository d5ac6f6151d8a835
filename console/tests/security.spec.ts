import { ADMIN } from "./support/clients";
import { expect, test } from "./support/fixtures";

const ALICE = { username: "alice", password: "alice-secret" };

test.use({ gatewayOptions: { secure: true } });

test("requires a login and returns to the same URL", async ({ ui, page, context, clients }) => {
  await clients.createTopic("orders");
  await clients.produce("orders", ["tea", "jam"]);
  await ui.open("topic", { name: "orders", contains: "tea" });
  await ui.logIn({ ...ADMIN, password: "wrong" });
  await expect(page.getByRole("alert")).toBeVisible();
  await ui.logIn(ADMIN);
  await expect(ui.values).toHaveText(["tea"]);

  await context.clearCookies();
  await ui.link("Partitions").click();
  await ui.logIn(ADMIN);
  await expect(ui.rows("Partitions")).toHaveCount(1);

  await ui.button("Log out").click();
  await expect(ui.button("Log in")).toBeVisible();
  await page.reload();
  await expect(ui.button("Log in")).toBeVisible();
});

test("shows a restricted user only what its ACLs allow", async ({ ui, page, clients, gateway }) => {
  await gateway.setPassword(ALICE.username, ALICE.password);
  await clients.allow("alice", "TOPIC", "orders", "READ");
  await clients.allow("alice", "TOPIC", "metrics", "DESCRIBE");
  await clients.allow("alice", "GROUP", "billing", "DESCRIBE");
  for (const topic of ["orders", "metrics", "salaries"]) {
    await clients.createTopic(topic);
    await clients.produce(topic, [`in ${topic}`]);
  }
  await clients.commit("billing", "orders", [0]);
  await clients.commit("payroll", "salaries", [0]);
  await expect.poll(() => clients.kcat(["-L"], { as: ALICE })).toContain("metrics");

  await ui.open("topics");
  await ui.logIn(ADMIN);
  await expect(ui.link("salaries")).toBeVisible();
  await ui.button("Log out").click();
  // While the request is held, any topic on the page would be from the previous user's cache.
  await page.route("**/api/v1/topics?*", () => undefined);
  await ui.logIn(ALICE);
  await expect(page.getByRole("heading", { name: "Topics" })).toBeVisible();
  await expect(page.getByText("Loading…")).toBeVisible();
  await page.unrouteAll();

  await ui.open("");
  await expect(page).toHaveURL(/\/topics$/);
  await expect(ui.rows("Topics")).toHaveText([/^metrics/, /^orders/]);
  await expect(page.getByRole("navigation").getByRole("link")).toHaveText([
    "Topics",
    "Groups",
    "Queues",
    "Connectors",
    "Schemas",
    "Transactions",
  ]);
  await ui.button("Create topic").click();
  await ui.fill({ Name: "mine" });
  await ui.button("Create topic", ui.dialog).click();
  await expect(ui.dialog.getByRole("alert")).toContainText("AUTHORIZATION_FAILED");
  await ui.button("Cancel").click();

  await ui.link("orders").click();
  await expect(ui.values).toHaveText(["in orders"]);
  await expect(ui.button("Delete topic")).toBeDisabled();
  await ui.button("Produce record").press("Enter");
  await expect(ui.notifications).toHaveText("You need the WRITE permission on this topic.");
  await ui.expandRecord();
  await ui.button("Resend").click();
  await ui.button("Resend", ui.dialog).click();
  await expect(ui.dialog.getByRole("alert")).toContainText("TOPIC_AUTHORIZATION_FAILED");
  expect(await clients.consume("orders")).toEqual(["in orders"]);

  await ui.open("topic", { name: "metrics" });
  await expect(page.getByText("You need the READ permission")).toBeVisible();
  await ui.open("groups");
  await expect(ui.rows("Groups")).toHaveText([/^billing/]);
  await ui.link("billing").click();
  await expect(ui.button("Reset offsets")).toBeDisabled();
  await expect(ui.button("Delete group")).toBeDisabled();
  for (const [view, name] of [
    ["topic", "salaries"],
    ["group", "payroll"],
    ["users", ""],
    ["acls", ""],
  ] as const) {
    await ui.open(view, { name });
    await expect(ui.main.getByRole("alert")).toContainText("Access denied");
  }
});

test("creates, changes and deletes a user, and audits it without the password", async ({ ui, clients, gateway }) => {
  await ui.open("users");
  await ui.logIn(ADMIN);
  await ui.button("Create user").click();
  await ui.fill({ Name: "admin", Password: ALICE.password });
  await ui.button("Create user", ui.dialog).click();
  await expect(ui.dialog.getByRole("alert")).toContainText("already exists");
  await ui.fill({ Name: "alice" });
  await ui.confirm("Create user");
  await expect.poll(() => clients.canAuthenticate(ALICE)).toBe(true);

  const row = ui.rows("Users").filter({ hasText: "alice" });
  const changed = { ...ALICE, password: "new-secret" };
  await ui.button("Change password", row).click();
  await ui.fill({ "New password": changed.password });
  await ui.confirm("Change password");
  await expect.poll(() => clients.canAuthenticate(changed)).toBe(true);
  expect(await clients.canAuthenticate(ALICE)).toBe(false);

  await ui.button("Delete", row).click();
  await ui.confirm("Delete user");
  await expect(row).toBeHidden();
  await expect.poll(() => clients.canAuthenticate(changed)).toBe(false);

  const audited = () => gateway.log.split("\n").filter((line) => line.includes("audit: console change"));
  const change = expect.stringMatching(/principal=\S*admin.* action=.* object=.*alice.* status=204/);
  await expect.poll(audited).toEqual([change, change, change]);
  for (const { password } of [ADMIN, ALICE, changed]) expect(gateway.log).not.toContain(password);
});

test("creates and deletes an ACL", async ({ ui, page, clients, gateway }) => {
  await gateway.setPassword(ALICE.username, ALICE.password);
  await clients.createTopic("shop.orders");
  const topicsOfAlice = () => clients.kcat(["-L"], { as: ALICE });
  expect(await topicsOfAlice()).not.toContain("shop.orders");

  await ui.open("acls");
  await ui.logIn(ADMIN);
  await ui.button("Create ACL").click();
  await ui.fill({ Principal: "User:alice", Pattern: "PREFIXED", "Resource name": "shop.", Operation: "WRITE" });
  await ui.confirm("Create ACL");
  await expect(ui.cells("ACLs")).toHaveText([
    "User:alice",
    "ALLOW",
    "WRITE",
    "TOPIC",
    "shop.",
    "PREFIXED",
    "*",
    "Delete",
  ]);
  await expect.poll(topicsOfAlice).toContain("shop.orders");

  await ui.button("Delete").click();
  await ui.confirm("Delete ACL");
  await expect(page.getByText("No ACLs")).toBeVisible();
  await expect.poll(topicsOfAlice).not.toContain("shop.orders");
});

test.describe("with OAuth", () => {
  const args = ["--sasl-enabled-mechanisms", "SCRAM-SHA-256,OAUTHBEARER", "--sasl-oauthbearer-unsecured"];
  test.use({ gatewayOptions: { secure: true, args } });

  test("logs in with a token", async ({ ui, page }) => {
    const now = Math.floor(Date.now() / 1000);
    const parts = [{ alg: "none" }, { sub: "carol", iat: now, exp: now + 3600 }];
    await ui.open("topics");
    await ui.button("OAuth token").click();
    await ui
      .field("Token")
      .fill(`${parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".")}.`);
    await ui.button("Log in").click();
    await expect(page.getByText("Logged in as")).toHaveText("Logged in as carol");
  });
});
