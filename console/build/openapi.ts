import { readFileSync } from "node:fs";
import type { Plugin } from "vite";
import { parse } from "yaml";

/** Emits the API description as JSON, with its YAML anchors expanded. */
export function openapi(): Plugin {
  return {
    name: "openapi",
    generateBundle() {
      const description: unknown = parse(readFileSync("openapi.yaml", "utf8"));
      this.emitFile({ type: "asset", fileName: "openapi.json", source: `${JSON.stringify(description)}\n` });
    },
  };
}
