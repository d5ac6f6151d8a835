import type { BrowserContext, Request } from "@playwright/test";
import { contractViolation } from "./contract";

const API_PREFIX = /^[^?]*\/console\/api\/v1/;

/** Collects the faults that fail any test: page errors, CSP violations, foreign requests and invalid responses. */
export async function watch(context: BrowserContext, origin: string): Promise<() => Promise<string[]>> {
  const faults: string[] = [];
  const checks: Promise<void>[] = [];

  context.on("weberror", (error) => faults.push(`page error: ${error.error().stack ?? error.error().message}`));
  context.on("dialog", (dialog) => {
    faults.push(`script opened a dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  context.on("console", (message) => {
    // Chromium logs every response with an error status, which some tests provoke.
    if (message.type() === "error" && !message.text().startsWith("Failed to load resource")) {
      faults.push(`console error: ${message.text()}`);
    }
  });
  await context.addInitScript(() => {
    document.addEventListener("securitypolicyviolation", (event) =>
      console.error(`CSP violation: ${event.violatedDirective}`),
    );
  });
  await context.route(
    (url) => url.origin !== origin,
    (route) => {
      faults.push(`request to another origin: ${route.request().url()}`);
      return route.abort();
    },
  );

  const check = (request: Request, status: number, body: string) => {
    const { pathname } = new URL(request.url());
    const violation = contractViolation(request.method().toLowerCase(), pathname.replace(API_PREFIX, ""), status, body);
    if (violation) faults.push(`${request.method()} ${pathname} ${status}: ${violation}`);
  };
  const checkBody = async (request: Request) => {
    // The browser discards a body when the page navigates or closes.
    const response = await request.response().catch(() => null);
    const body = await response?.text().catch(() => undefined);
    if (response && body !== undefined) check(request, response.status(), body);
  };
  // Chromium does not always report a response without a body as finished.
  context.on("response", (response) => {
    if (response.status() === 204) check(response.request(), 204, "");
  });
  context.on("requestfinished", (request) => {
    if (API_PREFIX.test(request.url())) checks.push(checkBody(request));
  });

  return async () => {
    await Promise.all(checks);
    return faults;
  };
}
