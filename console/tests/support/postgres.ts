import { appendFileSync, chownSync, existsSync, mkdtempSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { freePort } from "./ports";
import { findProgram, run } from "./programs";

const DEBIAN_VERSIONS = "/usr/lib/postgresql";

/** A private PostgreSQL server in a temporary directory. */
export class Postgres {
  private running = false;

  private constructor(
    private readonly directory: string,
    private readonly port: number,
    private readonly owner: { uid: number; gid: number } | undefined,
  ) {}

  static async create(): Promise<Postgres> {
    const directory = mkdtempSync(join(tmpdir(), "pgqueue-console-"));
    // PostgreSQL does not run as root.
    const id = async (flag: string) => Number(await run("id", [flag, "postgres"]));
    const owner = process.getuid?.() === 0 ? { uid: await id("-u"), gid: await id("-g") } : undefined;
    if (owner) chownSync(directory, owner.uid, owner.gid);

    const server = new Postgres(directory, await freePort(), owner);
    await server.control("initdb", "-Upostgres", "-Atrust", "-EUTF8", "--locale=C", "--no-sync");
    const settings = [
      `port = ${server.port}`,
      "listen_addresses = '127.0.0.1'",
      "unix_socket_directories = ''",
      "fsync = off",
    ];
    appendFileSync(join(directory, "data", "postgresql.conf"), `${settings.join("\n")}\n`);
    await server.start();
    return server;
  }

  url(database: string): string {
    return `postgres://postgres@127.0.0.1:${this.port}/${database}`;
  }

  /** Runs statements in psql and returns the rows, with "|" between columns. */
  sql(database: string, statements: string): Promise<string> {
    return run("psql", ["-XAtq", "-v", "ON_ERROR_STOP=1", this.url(database)], { input: statements });
  }

  async start() {
    if (!this.running) await this.control("pg_ctl", "start", "-l", "log");
    this.running = true;
  }

  async stop() {
    if (this.running) await this.control("pg_ctl", "stop", "-m", "fast");
    this.running = false;
  }

  async destroy() {
    await this.stop();
    rmSync(this.directory, { recursive: true });
  }

  private control(program: string, ...args: string[]) {
    return run(join(binDirectory(), program), [...args, "-D", "data"], { cwd: this.directory, ...this.owner });
  }
}

function binDirectory(): string {
  const versions = existsSync(DEBIAN_VERSIONS) ? readdirSync(DEBIAN_VERSIONS) : [];
  const directories = versions
    .toSorted((a, b) => Number(b) - Number(a))
    .map((version) => join(DEBIAN_VERSIONS, version, "bin"));
  return dirname(realpathSync(findProgram("initdb", directories)));
}
