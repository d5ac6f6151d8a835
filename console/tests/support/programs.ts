import { execFile, type ExecFileOptions } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

const TIMEOUT_MS = 120_000;

/** The environment without the variables that would point the gateway or psql at another database. */
export const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(PG|DATAHUB_|KAFKA_)/.test(name)),
);

export function findProgram(name: string, moreDirectories: string[] = []): string {
  const directories = [...(process.env.PATH ?? "").split(delimiter), ...moreDirectories];
  const path = directories.map((directory) => join(directory, name)).find((candidate) => existsSync(candidate));
  if (!path) throw new Error(`${name} is not installed`);
  return path;
}

/** Runs a program and returns its output without the last line break. Rejects if the program fails. */
export function run(
  program: string,
  args: string[],
  { input, ...options }: ExecFileOptions & { input?: string } = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const settings = {
      env: environment,
      timeout: TIMEOUT_MS,
      maxBuffer: 1 << 28,
      ...options,
      encoding: "utf8" as const,
    };
    const child = execFile(program, args, settings, (error, output) => {
      if (error) reject(new Error(error.message));
      else resolve(output.replace(/\n$/, ""));
    });
    // A program that exits without reading its input is judged by its exit status.
    child.stdin?.on("error", () => undefined).end(input);
  });
}
