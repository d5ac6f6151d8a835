import { defineConfig } from "@playwright/test";
import { findProgram } from "./tests/support/programs";

// The timeouts only bound a failing test, and allow for a busy machine.
export default defineConfig({
  testDir: "tests",
  workers: 1,
  retries: 0,
  forbidOnly: true,
  timeout: 240_000,
  expect: { timeout: 45_000 },
  reporter: [["list"], ["./tests/support/summary-reporter.ts"]],
  use: {
    actionTimeout: 45_000,
    viewport: { width: 1280, height: 800 },
    locale: "en-US",
    // A zone with an offset exposes confusion between local time and UTC.
    timezoneId: "Asia/Kolkata",
    screenshot: "only-on-failure",
    launchOptions: {
      executablePath: process.env.CHROMIUM ?? findProgram("chromium"),
      args: [
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--no-first-run",
        "--disable-quic",
      ],
    },
  },
});
