import { test as base, expect } from "@playwright/test";
import { serveAssetsFrom } from "./assets";
import { ADMIN, Clients } from "./clients";
import { Gateway, gatewayCommand, type GatewayOptions } from "./gateway";
import { Postgres } from "./postgres";
import { Ui } from "./ui";
import { watch } from "./watchdog";

export { expect };

interface Fixtures {
  gatewayOptions: GatewayOptions;
  gateway: Gateway;
  clients: Clients;
  ui: Ui;
}

const DATABASE = "console";
const TEMPLATE = "migrated";

/** Gives each test an empty database and its own gateway. */
export const test = base.extend<Fixtures, { postgres: Postgres }>({
  postgres: [
    // eslint-disable-next-line no-empty-pattern -- Playwright reads a fixture's dependencies from this pattern.
    async ({}, use) => {
      const postgres = await Postgres.create();
      try {
        await postgres.sql("postgres", `CREATE DATABASE ${TEMPLATE}`);
        await gatewayCommand(postgres.url(TEMPLATE), ["migrate"]);
        await use(postgres);
      } finally {
        await postgres.destroy();
      }
    },
    { scope: "worker" },
  ],

  gatewayOptions: [{}, { option: true }],

  gateway: async ({ postgres, gatewayOptions }, use, testInfo) => {
    await postgres.start();
    await postgres.sql(
      "postgres",
      `DROP DATABASE IF EXISTS ${DATABASE} (FORCE); CREATE DATABASE ${DATABASE} TEMPLATE ${TEMPLATE}`,
    );
    const gateway = await Gateway.create(postgres.url(DATABASE), gatewayOptions);
    try {
      if (gatewayOptions.secure) await gateway.setPassword(ADMIN.username, ADMIN.password);
      await gateway.start();
      await use(gateway);
    } finally {
      await gateway.stop();
      if (testInfo.status !== "passed") await testInfo.attach("gateway.log", { body: gateway.log.slice(-4000) });
    }
  },

  clients: async ({ postgres, gateway, gatewayOptions }, use) => {
    const clients = new Clients(
      gateway,
      (statements) => postgres.sql(DATABASE, statements),
      gatewayOptions.secure ? ADMIN : undefined,
    );
    await use(clients);
    await clients.close();
  },

  ui: async ({ page, context, gateway }, use) => {
    const { origin } = new URL(gateway.consoleUrl);
    const faults = await watch(context, origin);
    if (process.env.CONSOLE_ASSETS) await serveAssetsFrom(context, origin, process.env.CONSOLE_ASSETS);
    await use(new Ui(page, gateway.consoleUrl));
    expect(await faults()).toEqual([]);
  },
});
