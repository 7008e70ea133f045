/** A cluster in a network of its own, which a machine joins over a link with a limited rate. It needs root. */
import { join } from "node:path";
import { Client } from "@quorate/client";
import { ownBinary } from "./binaries.ts";
import { serverCommand } from "./cluster.ts";
import { type Machine, OwnNetwork } from "./own-network.ts";
import type { Outcome, Program } from "./program.ts";
import type { Scope } from "./scope.ts";
import { pause, waitFor } from "./wait.ts";

interface JoinOptions {
  /** With `start`, members run `quorate start`. Otherwise this is a server, which gets etcd's flags. */
  readonly program: string;
  readonly members: number;
  readonly flags?: readonly string[];
  /** A snapshot from which the only member is restored. */
  readonly backup?: string;
}

export interface Writes {
  count: number;
  slowestMs: number;
  failed: number;
  /** Each different error once. */
  errors: string[];
}

const peerUrlOf = ({ name }: Machine): string => `http://${name}:2380`;
/** A unix socket is the only way from the test into the network. */
export const socketOf = ({ home }: Machine): string => `unix://${join(home, "socket")}`;

export class RemoteJoin {
  /** The first members are `m1`, `m2` and so on. */
  readonly first: Machine;
  /** The machine `far`, which joins. */
  readonly far: Machine;
  readonly processes: Program[] = [];
  /** A client of `m1`. */
  readonly client: Client;
  readonly #members: readonly Machine[];
  readonly #options: JoinOptions;

  private constructor(members: readonly Machine[], far: Machine, options: JoinOptions) {
    this.first = members[0] as Machine;
    this.far = far;
    this.client = new Client({ endpoints: [socketOf(this.first)] });
    this.#members = members;
    this.#options = options;
  }

  static async start(scope: Scope, options: JoinOptions): Promise<RemoteJoin> {
    const network = new OwnNetwork(scope);
    const members: Machine[] = [];
    for (let number = 1; number <= options.members; number++) members.push(await network.add(`m${number}`));
    const cluster = new RemoteJoin(members, await network.add("far"), options);
    scope.defer(() => cluster.client.close());
    if (options.backup !== undefined) {
      const url = peerUrlOf(cluster.first);
      const own = [
        "--name=m1",
        "--data-dir=data",
        `--initial-cluster=m1=${url}`,
        `--initial-advertise-peer-urls=${url}`,
      ];
      await cluster.first.run(ownBinary("quorateutl"), "snapshot", "restore", options.backup, ...own);
    }
    for (const machine of members) cluster.startMember(machine);
    if (options.program === "start") await cluster.first.run(ownBinary("quorate"), "init", ...cluster.#seedFlags);
    await waitFor("the first put", () => cluster.client.put({ key: Buffer.from("first") }), { timeoutMs: 60_000 });
    return cluster;
  }

  get #seedFlags(): string[] {
    return [`--peers=${this.#members.map(peerUrlOf).join()}`, "--insecure"];
  }

  startMember(machine: Machine): void {
    const { program, flags = [] } = this.#options;
    const all = [...new Set([...this.#members, machine])].map((one) => `${one.name}=${peerUrlOf(one)}`);
    const state = machine === this.far ? "existing" : "new";
    const command =
      program === "start"
        ? [ownBinary("quorate"), "start", ...this.#seedFlags]
        : [serverCommand(program) ?? program, `--initial-cluster=${all.join()}`, `--initial-cluster-state=${state}`];
    const own = [
      `--name=${machine.name}`,
      "--data-dir=data",
      "--listen-peer-urls=http://0.0.0.0:2380",
      `--initial-advertise-peer-urls=${peerUrlOf(machine)}`,
      `--listen-client-urls=http://0.0.0.0:2379,${socketOf(machine)}`,
      `--advertise-client-urls=http://${machine.name}:2379`,
    ];
    this.processes.push(machine.spawn(...command, ...own, ...flags));
  }

  /** Limits the link towards `far`. It drops each packet that is larger than `burstBytes`. */
  async limitLink(megabits: number, burstBytes = 128 * 1024): Promise<void> {
    const line = `tc qdisc replace dev to-far root tbf rate ${megabits}mbit burst ${burstBytes} latency 50ms`;
    const { code, stderr } = await this.first.run(...line.split(" "));
    if (code !== 0) throw new Error(stderr);
  }

  ctl(...args: string[]): Promise<Outcome> {
    return this.first.run(ownBinary("quoratectl"), "--endpoints=http://m1:2379", ...args);
  }

  /** Starts `member apply` for `far`, and then its member. Returns the waiting command. */
  async apply(...args: string[]): Promise<Program> {
    const words = ["--endpoints=http://m1:2379", "member", "apply", "--yes", `--add=far=${peerUrlOf(this.far)}`];
    const command = this.first.spawn(ownBinary("quoratectl"), ...words, ...args);
    await command.waitForOutput(/Start far/, 60_000);
    this.startMember(this.far);
    return command;
  }

  /** Adds `far` as a learner, and repeats its promotion until that succeeds, as kubeadm does. */
  async addAndPromote(timeoutMs: number): Promise<void> {
    const { member } = await waitFor("the addition", () => this.client.memberAdd([peerUrlOf(this.far)], true));
    this.startMember(this.far);
    await waitFor("the promotion", () => this.client.memberPromote(member?.id ?? 0n), { intervalMs: 100, timeoutMs });
  }

  /** The number of snapshots that members have begun to send. */
  get snapshots(): number {
    return this.processes.flatMap(({ output }) => output.match(/"sending database snapshot"/g) ?? []).length;
  }

  /** Rewrites ten keys at a steady rate while `work` runs. */
  async writesDuring(bytesPerSecond: number, valueBytes: number, work: () => Promise<unknown>): Promise<Writes> {
    const value = Buffer.alloc(valueBytes, "v");
    const writes: Writes = { count: 0, slowestMs: 0, failed: 0, errors: [] };
    const put = async (): Promise<void> => {
      const sentMs = performance.now();
      const key = Buffer.from(`busy/${writes.count++ % 10}`);
      await this.client.put({ key, value }).catch((error: unknown) => {
        writes.failed += 1;
        writes.errors = [...new Set([...writes.errors, String(error)])];
      });
      writes.slowestMs = Math.max(writes.slowestMs, performance.now() - sentMs);
    };
    const calls: Promise<void>[] = [];
    const over = new AbortController();
    const send = async (): Promise<void> => {
      for (const startedMs = performance.now(); !over.signal.aborted; await pause(10)) {
        while (writes.count * valueBytes < ((performance.now() - startedMs) / 1000) * bytesPerSecond) calls.push(put());
      }
    };
    await Promise.all([send(), work().finally(() => over.abort())]);
    await Promise.all(calls);
    return writes;
  }
}
