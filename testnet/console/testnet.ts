// A testnet of real nodes, driven by the command line.
import { execFile, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

const program = process.env.HOLON ?? resolve("../../bin/holon");
export const patienceMillis = 90_000;

/** Repeats a check until it throws no more. */
export async function eventually(check: () => unknown) {
  const deadline = Date.now() + patienceMillis;
  for (;;) {
    try {
      await check();
      return;
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await sleep(100);
    }
  }
}

export class Testnet {
  readonly root = mkdtempSync(join(tmpdir(), "console-"));
  readonly dir = join(this.root, "net");
  private readonly env = { ...process.env, KUBECONFIG: join(this.dir, "kubeconfig") };
  private readonly children: ChildProcess[] = [];

  /** Runs holon with the words of a line, and then with arguments as they are. */
  async holon(line: string, ...rest: string[]): Promise<string> {
    const { stdout } = await promisify(execFile)(program, [...line.split(" "), ...rest], { env: this.env });
    return stdout.trim();
  }

  testnet(line: string) {
    return this.holon(`testnet ${line}`, "--dir", this.dir);
  }

  async up(nodes: number) {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void this.down().finally(() => process.exit(130)));
    await this.testnet(`up --runtime process --nodes ${nodes}`);
  }

  /** Starts a command that keeps running, and gives its lines so far once there is one. */
  async follow(line: string, ...rest: string[]): Promise<[string, ...string[]]> {
    const env = { ...this.env, BROWSER: "true", TMPDIR: this.root }; // the test opens what a browser would be given
    const child = spawn(program, [...line.split(" "), ...rest], { env, stdio: ["ignore", "pipe", "inherit"] });
    this.children.push(child);
    return new Promise((found, fail) => {
      child.once("exit", (code) => fail(new Error(`holon ${line} has ended with ${String(code)}`)));
      const output = createInterface(child.stdout).once("line", (first) => {
        const lines: [string] = [first];
        output.on("line", (next) => lines.push(next));
        found(lines);
      });
    });
  }

  async down() {
    for (const child of this.children) child.kill();
    if (existsSync(join(this.dir, "testnet.json"))) await this.testnet("down");
    rmSync(this.root, { recursive: true, force: true });
  }
}
