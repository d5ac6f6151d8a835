import { expect } from "@playwright/test";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { freePort } from "./ports";
import { environment, run } from "./programs";

function binary(): string {
  if (!process.env.GATEWAY) throw new Error("set GATEWAY to the path of the pgqueue-gateway binary");
  return process.env.GATEWAY;
}

/** Runs a subcommand of the gateway on a database. */
export function gatewayCommand(databaseUrl: string, args: string[], input?: string): Promise<string> {
  return run(binary(), [...args, "--database-url", databaseUrl], { input });
}

/** The output of `--version`. */
export function gatewayVersion(): Promise<string> {
  return run(binary(), ["--version"]);
}

export interface GatewayOptions {
  readOnly?: boolean;
  /** Requires SASL and enforces ACLs, with `admin` as the super user. */
  secure?: boolean;
  args?: string[];
}

/** `pgqueue-gateway serve --console` on free loopback ports. */
export class Gateway {
  log = "";
  private child?: ChildProcess;

  private constructor(
    readonly databaseUrl: string,
    readonly kafka: string,
    readonly http: string,
    readonly registry: string,
    private readonly options: GatewayOptions,
  ) {}

  static async create(databaseUrl: string, options: GatewayOptions): Promise<Gateway> {
    const address = async () => `127.0.0.1:${await freePort()}`;
    return new Gateway(databaseUrl, await address(), await address(), await address(), options);
  }

  get consoleUrl(): string {
    return `http://${this.http}/console/`;
  }

  async start() {
    const child = spawn(binary(), this.arguments(), { env: environment, stdio: ["ignore", "ignore", "pipe"] });
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.log += text));
    await once(child, "spawn");
    this.child = child;
    // Playwright skips a fixture's teardown if an earlier teardown times out.
    const kill = () => child.kill("SIGKILL");
    process.once("exit", kill);
    child.once("exit", () => process.off("exit", kill));
    const isReady = () =>
      fetch(`http://${this.http}/health/ready`).then(
        (response) => response.ok,
        () => false,
      );
    await expect.poll(async () => child.exitCode !== null || (await isReady()), { intervals: [25] }).toBe(true);
    if (child.exitCode !== null) throw new Error(`the gateway did not start:\n${this.log}`);
  }

  async stop() {
    if (this.child?.kill("SIGKILL")) await once(this.child, "exit");
    this.child = undefined;
  }

  async setPassword(user: string, password: string) {
    await gatewayCommand(this.databaseUrl, ["users", user, "--set-password"], `${password}\n`);
  }

  private arguments(): string[] {
    const { readOnly, secure, args = [] } = this.options;
    return [
      ["serve", "--database-url", this.databaseUrl],
      ["--listen", `${secure ? "SASL_PLAINTEXT" : "PLAINTEXT"}://${this.kafka}`],
      ["--http-listen", this.http],
      ["--schema-registry-listen", this.registry],
      ["--group-initial-rebalance-delay-ms", "0"],
      secure ? ["--authorizer", "standard", "--super-users", "User:admin"] : [],
      readOnly ? ["--console", "read-only"] : ["--console"],
      args,
    ].flat();
  }
}
