import type { BrowserContext } from "@playwright/test";
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** Replaces the embedded pages and assets with the files of a directory, and retains the gateway's headers. */
export async function serveAssetsFrom(context: BrowserContext, origin: string, directory: string) {
  await context.route(
    (url) => url.origin === origin && /^\/console\/(assets\/)?[^/]*$/.test(url.pathname),
    async (route) => {
      const file = /\/assets\/([^/]+)$/.exec(new URL(route.request().url()).pathname)?.[1] ?? "index.html";
      const response = await route.fetch().catch(() => undefined);
      if (!response) return route.abort().catch(() => undefined);
      const headers = Object.entries(response.headers()).filter(
        ([name]) => !/^(content-(length|encoding)|etag)$/.test(name),
      );
      await route.fulfill({
        status: response.status(),
        headers: Object.fromEntries(headers),
        body: readFileSync(join(directory, file)),
      });
    },
  );
}
