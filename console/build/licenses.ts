import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Plugin } from "vite";

/** Emits the license texts of the packages that have code in the bundle. */
export function licenses(): Plugin {
  return {
    name: "licenses",
    generateBundle(_options, bundle) {
      const modules = Object.values(bundle).flatMap((file) => (file.type === "chunk" ? file.moduleIds : []));
      const packages = modules.flatMap((id) => /^[^\0]*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []);
      const source = [...new Set(packages)]
        .map(notice)
        .sort()
        .join(`\n${"-".repeat(80)}\n\n`);
      this.emitFile({ type: "asset", fileName: "licenses.txt", source });
    },
  };
}

function notice(directory: string): string {
  const read = (file: string) => readFileSync(join(directory, file), "utf8").replaceAll("\r\n", "\n").trim();
  const { name, version, license } = JSON.parse(read("package.json")) as Record<"name" | "version" | "license", string>;
  const heading = `${name} ${version} (${license})`;
  const file = readdirSync(directory).find((entry) => /^licen[cs]e/i.test(entry));
  if (file) return `${heading}\n\n${read(file)}\n`;
  if (license === "Unlicense") return `${heading}\n\nThis package is dedicated to the public domain.\n`;
  throw new Error(`${name} is bundled but has no license file`);
}
