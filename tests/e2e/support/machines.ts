/**
 * The machines of the runbooks in docs/, on this one. `10.0.X.Y` becomes `127.0.X.Y`, the ports become free
 * ones, and each machine has its own `/etc/quorate` and `/var/lib/quorate`. This file plays the part of systemd.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { expect } from "vitest";
import {
  freePorts,
  type Outcome,
  ownBinary,
  type Program,
  repositoryRoot,
  runProgram,
  type Scope,
  waitFor,
} from "../../support/index.ts";

/** Returns a page of docs/. */
export const read = (page: string): string =>
  readFileSync(join(repositoryRoot, "docs", page), "utf8").replaceAll("\r\n", "\n");

/** Returns the shell blocks below a heading of a page in docs/, or all of them. */
export function blocksOf(page: string, heading?: string): string[] {
  const document = read(page);
  const section =
    heading === undefined ? document : document.split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  const blocks = [...(section ?? "").matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = ""]) => block);
  expect(blocks.length, `${page} ${heading ?? ""}`).toBeGreaterThan(0);
  return blocks;
}

/** Returns the settings of m1 that a page shows. */
export function documentedSettings(page: string): string {
  return /^# \/etc\/quorate\/member\.env\n(.*?)^```$/ms.exec(read(page))?.[1] ?? "";
}

/** Rewrites text about m1 for another member. Lists of all members stay. */
export const forMember = (text: string, name: string): string =>
  text.replaceAll(/^(?!.*\bm2=|.*10\.0\.\d\.2\b).*$/gm, (line) =>
    line.replaceAll(/\bm1\b/g, name).replaceAll(/(10\.0\.\d)\.1\b/g, `$1.${name.slice(1)}`),
  );

/** Only Linux answers at all addresses of 127.0.0.0/8, and the runbooks use GNU sed. */
export const canPlayMachines: boolean = process.platform === "linux";

export const names: readonly string[] = ["m1", "m2", "m3"];

export class Machines {
  readonly #scope: Scope;
  readonly #folder: string;
  readonly #ports: readonly number[];
  #electionMs = 500;
  #settings = "";
  readonly #processes: Map<string, Program> = new Map();
  /** The program of a unit, if it is not `quorate` of this release. */
  readonly programs: Map<string, string> = new Map();
  /** The `export` and `unset` lines so far, as in the shell of an operator. */
  #exports = "export ETCDCTL_ENDPOINTS=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379\n";

  private constructor(scope: Scope, ports: readonly number[]) {
    this.#scope = scope;
    this.#ports = ports;
    this.#folder = scope.dir("runbook");
    mkdirSync(join(this.#folder, "backups"));
  }

  /** Starts m1, m2 and m3 with etcd's flags, and waits until they are healthy. */
  static async start(scope: Scope): Promise<Machines> {
    const rpc = new Machines(scope, await freePorts(2));
    for (const name of names) await rpc.#boot(name, documentedSettings("etcd-flags.md"));
    await rpc.healthy();
    return rpc;
  }

  /**
   * Does the same with `quorate start`, as docs/systemd.md says.
   *
   * @param program `quorate` of another release.
   * @param settings further lines for each machine.
   */
  static async found(scope: Scope, electionMs = 500, program?: string, settings = ""): Promise<Machines> {
    const rpc = new Machines(scope, await freePorts(2));
    rpc.#settings = settings;
    rpc.#electionMs = electionMs;
    if (program !== undefined) for (const name of names) rpc.programs.set(name, program);
    const run = (block = ""): Promise<string> =>
      rpc.run(program === undefined ? block : block.replaceAll(/^quorate\w*/gm, `${dirname(program)}/$&.mjs`));
    await run(blocksOf("security.md")[0]);
    for (const name of names) await rpc.add(name);
    for (const name of names) await rpc.process(name).waitForOutput(/waits for its cluster/, 60_000);
    await run(blocksOf("systemd.md", "Bootstrap the cluster")[0]);
    return rpc;
  }

  /** Starts a machine with `quorate start`. It needs its URLs, because it has the addresses of all machines here. */
  add(name: string, firstStart?: string): Promise<void> {
    const urls = "ETCD_LISTEN_PEER_URLS=https://10.0.0.1:2380\nETCD_LISTEN_CLIENT_URLS=https://10.0.0.1:2379\n";
    return this.#boot(name, documentedSettings("systemd.md") + urls + this.#settings, firstStart);
  }

  /** Gives a machine the settings with etcd's flags, and runs `firstStart` there. */
  addWithFlags(name: string, firstStart: string): Promise<void> {
    return this.#boot(name, documentedSettings("etcd-flags.md"), firstStart);
  }

  async #boot(name: string, settingsOfM1: string, firstStart = "systemctl start quorate"): Promise<void> {
    mkdirSync(this.translate("/etc/quorate", name), { recursive: true });
    mkdirSync(this.translate("/var/lib/quorate", name));
    const settings = `${forMember(settingsOfM1, name)}ETCD_HEARTBEAT_INTERVAL=${this.#electionMs / 10}\nETCD_ELECTION_TIMEOUT=${this.#electionMs}\n`;
    writeFileSync(this.translate("/etc/quorate/member.env", name), this.translate(settings, name));
    await this.run(firstStart, name);
  }

  translate(text: string, name = "m1"): string {
    return text
      .replaceAll("chown -R quorate ", "chown -R $(id -u) ")
      .replaceAll(/(?<=QUORATE_PEERS=|--peers (?=10\.))\S+/g, (hosts) => hosts.replaceAll(/[^,]+/g, "$&:2380"))
      .replaceAll("/etc/quorate/cluster.pem", join(this.#folder, "cluster.pem"))
      .replaceAll(/\b10(\\?\.0\\?\.\d\\?\.)/g, "127$1")
      .replaceAll(/:23(79|80)\b/g, (_, end) => `:${this.#ports[end === "79" ? 0 : 1]}`)
      .replaceAll("/var/backups/quorate", join(this.#folder, "backups"))
      .replaceAll("/var/lib/quorate", join(this.#folder, name, "lib"))
      .replaceAll("/etc/quorate", join(this.#folder, name, "etc"));
  }

  /** The current process of a member, or the last one. */
  process(name: string): Program {
    const process = this.#processes.get(name);
    if (process === undefined) throw new Error(`${name} was never started`);
    return process;
  }

  /** Runs a block on a machine, as a user would. Each command must succeed. Returns the output. */
  async run(block: string, name = "m1"): Promise<string> {
    let output = "";
    for (const [i, part] of block.split(/^systemctl (\w+(?: --no-block)?) quorate\b.*$/m).entries()) {
      if (i % 2 === 1) await this.#systemctl(part, name);
      else if (part.trim() !== "") {
        const { code, stdout, stderr } = await this.attempt(part, name).catch((error: unknown) => ({
          code: null,
          stdout: "",
          stderr: String(error),
        }));
        expect(code, `${part}\n${stderr}${stdout}${this.#logs()}`).toBe(0);
        output += stdout;
      }
    }
    return output;
  }

  /** Repeats a change of members while it is refused because they have just connected. */
  async runWhenConnected(block: string, name = "m1"): Promise<void> {
    await waitFor(block, () => this.run(block, name).then(() => true), { intervalMs: 1000 });
  }

  /** Waits for a line in the log of a member, and checks that the page quotes it. */
  async expectQuoted(page: string, name: string, pattern: RegExp): Promise<void> {
    const [text] = await this.process(name).waitForOutput(pattern);
    expect(read(page)).toContain(`\`${text}\``);
  }

  /** Reads a key at each of these machines. */
  async expectValue(key: string, value: string, members: readonly string[] = names): Promise<void> {
    const get = `ETCDCTL_ENDPOINTS=10.0.0.1:2379 quoratectl --command-timeout=20s get ${key} --print-value-only`;
    for (const name of members) expect(await this.run(forMember(get, name)), name).toBe(`${value}\n`);
  }

  /** Runs a block about m1 for one member after the other. */
  async onEach(block: string, members: readonly string[] = names): Promise<void> {
    for (const name of members) await this.run(forMember(block, name), name);
  }

  /** Runs commands that may fail. */
  attempt(commands: string, name = "m1"): Promise<Outcome> {
    if (commands.includes("systemctl")) throw new Error(`cannot play systemd in: ${commands}`);
    const script = this.translate(`set -e\n${this.#exports}${commands}`, name);
    this.#exports += (commands.match(/^(?:export|unset) .*\n/gm) ?? []).join("");
    const path = [dirname(ownBinary("quorate")), process.env["PATH"]].join(delimiter);
    return runProgram("sh", ["-c", script], { env: { PATH: path }, cwd: this.#folder, timeoutMs: 90_000 });
  }

  /** Runs a line that starts a server, as the unit of a machine would. */
  serve(line: string, name: string): Program {
    const args = this.translate(line, name).trim().split(" ").slice(1);
    const env = { ETCD_HEARTBEAT_INTERVAL: "50", ETCD_ELECTION_TIMEOUT: "500" };
    // The free ports are not neighbours, as 2379 and 2380 are.
    const client = this.translate(`--listen-client-urls=http://10.0.0.${name.slice(1)}:2379`);
    const process = this.#scope.spawn({ name, command: ownBinary("quorate"), args: [...args, client], env });
    this.#processes.set(name, process);
    return process;
  }

  async #systemctl(words: string, name: string): Promise<void> {
    const [verb, noBlock] = words.split(" ");
    expect(["start", "stop", "restart"]).toContain(verb);
    const last = this.#processes.get(name);
    if (verb !== "start") await last?.stop();
    if (verb === "stop" || (last !== undefined && last.exit === undefined)) return;
    const settings = readFileSync(this.translate("/etc/quorate/member.env", name), "utf8");
    const env = Object.fromEntries(
      [...settings.matchAll(/^(\w+)="?(.*?)"?$/gm)].map(([, key = "", value = ""]) => [key, value]),
    );
    const args = "QUORATE_PEERS" in env ? ["start"] : [];
    const command = this.programs.get(name) ?? ownBinary("quorate");
    const started = join(this.#scope.dir("run"), "started");
    const process = this.#scope.spawn({ name, command, args, env: { ...env, QUORATE_STARTED_FILE: started } });
    this.#processes.set(name, process);
    if (noBlock !== undefined || this.programs.has(name)) return;
    // The unit returns only then, so no later step of a runbook may be needed for it.
    const isOver = (): boolean => existsSync(started) || process.exit !== undefined;
    await waitFor(`the start of ${name}`, isOver, { timeoutMs: 90_000 }).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${this.#logs()}`, { cause: error });
    });
  }

  #logs(): string {
    return [...this.#processes.values()].map((one) => `${one.name}:\n${one.tail(8)}`).join("\n");
  }

  /** Waits until exactly these members are healthy voters and spares. */
  async healthy(members: readonly string[] = names, spares: readonly string[] = []): Promise<void> {
    const expected = [
      ...members.map((name) => `${name} voter healthy`),
      ...spares.map((name) => `${name} spare healthy`),
    ]
      .sort()
      .join(", ");
    await waitFor(
      expected,
      async () => {
        const { stdout, stderr } = await this.attempt("quoratectl member status -w json");
        if (stdout === "") throw new Error(stderr);
        const status = JSON.parse(stdout) as { hasQuorum: boolean; members: Record<string, string>[] };
        // The tests restart members faster than an operator would.
        const found = status.members
          .map(
            ({ name, role, spare, state }) =>
              `${name} ${spare ? "spare" : role} ${state === "crash-looping" ? "healthy" : state}`,
          )
          .sort();
        if (!status.hasQuorum || found.join(", ") !== expected) throw new Error(stdout);
        return true;
      },
      { timeoutMs: 30_000 + 20_000 * spares.length, intervalMs: 500 },
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${this.#logs()}`, { cause: error });
    });
  }
}
