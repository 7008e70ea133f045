// `npm run bench -- --large`: three members with a large store of 8 kB values, and a learner that receives it.
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { decodeKeyValue } from "@quorate/api";
import { Client } from "@quorate/client";
import { ownBinary, pause, runProgram, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { newDataDir } from "./bench-data.ts";
import { usageOf } from "./usage.ts";

export const largeParts = ["learner", "traffic", "upkeep"] as const;

export interface LargeOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  readonly keys: number;
  readonly only: readonly string[];
  /** For Quorate's members. */
  readonly flags: readonly string[];
  readonly nodeOptions: readonly string[];
}

type Report = (what: string, value: number) => void;

const clients = 64;
const largeValue = randomBytes(8000);
const smallValue = randomBytes(256);
const often = { intervalMs: 20, timeoutMs: 900_000 } as const;
const keyOf = (number: number): Buffer => Buffer.from(`large/${String(number).padStart(10, "0")}`);

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return (performance.now() - startedMs) / 1000;
}

class LargeStore {
  readonly #scope: Scope;
  readonly #cluster: ServerCluster;
  readonly #keys: number;
  readonly #report: Report;
  readonly #voters: readonly Client[];
  /** The most anonymous memory of one member. etcd maps its file, which the system can take back, so that does not count. */
  peakMegabytes = 0;

  constructor(scope: Scope, cluster: ServerCluster, keys: number, report: Report) {
    this.#scope = scope;
    this.#cluster = cluster;
    this.#keys = keys;
    this.#report = report;
    this.#voters = cluster.members.map((member) => this.#clientOf(member));
    const timer = setInterval(() => this.#sampleMemory(), 100);
    scope.defer(() => clearInterval(timer));
  }

  #clientOf({ clientUrl }: ServerMember): Client {
    const client = new Client({ followMembers: false, endpoints: [clientUrl], timeoutMs: often.timeoutMs });
    this.#scope.defer(() => client.close());
    return client;
  }

  #voter(number: number): Client {
    return this.#voters[number % this.#voters.length] as Client;
  }

  #sampleMemory(): void {
    for (const { process } of this.#cluster.running()) {
      try {
        const kilobytes = /^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${process.pid}/status`, "utf8"))?.[1];
        this.peakMegabytes = Math.max(this.peakMegabytes, Number(kilobytes ?? 0) / 1024);
      } catch {
        // The process has just ended.
      }
    }
  }

  /** Lets the clients make numbered calls, spread over the voters. Returns their number. */
  async #load(
    goesOn: (number: number) => boolean,
    call: (client: Client, number: number) => Promise<unknown>,
  ): Promise<number> {
    let next = 0;
    const work = async (_: unknown, worker: number): Promise<void> => {
      while (goesOn(next)) await call(this.#voter(worker), next++);
    };
    await Promise.all(Array.from({ length: clients }, work));
    return next;
  }

  async #measureLoad(
    name: string,
    count: number,
    call: (client: Client, number: number) => Promise<unknown>,
  ): Promise<void> {
    const cpuSeconds = (): number => usageOf(this.#cluster.running().map(({ process }) => process.pid)).cpuMicros / 1e6;
    const before = cpuSeconds();
    this.#report(`${name}, s`, await seconds(() => this.#load((number) => number < count, call)));
    this.#report(`${name}: CPU, s`, cpuSeconds() - before);
  }

  async term(): Promise<number> {
    return (await this.#voter(0).status()).raftTerm;
  }

  async fill(): Promise<void> {
    await this.#measureLoad("writes", this.#keys, (client, number) =>
      client.put({ key: keyOf(number), value: largeValue }),
    );
    this.#report("writes: anonymous memory, MB", this.peakMegabytes);
  }

  /** The JSON gateway needs no client that waits between its attempts to connect. */
  async #serves({ clientUrl }: ServerMember, revision: number): Promise<boolean> {
    const body = JSON.stringify({ key: keyOf(this.#keys - 1).toString("base64"), serializable: true });
    const response = await fetch(`${clientUrl}/v3/kv/range`, {
      method: "POST",
      body,
      signal: AbortSignal.timeout(2000),
    });
    const { header, kvs } = (await response.json()) as { header?: { revision: string }; kvs?: { value: string }[] };
    return kvs?.[0]?.value === largeValue.toString("base64") && Number(header?.revision) >= revision;
  }

  /** Starts a member, and reports the time until it serves. */
  async #measureStart(name: string, member: ServerMember, wanted: () => number): Promise<void> {
    const process = member.start();
    const timeoutMs = Math.max(60_000, this.#keys);
    const serves = () => waitFor(name, () => process.exit ?? this.#serves(member, wanted()), { ...often, timeoutMs });
    const took = await seconds(serves).catch(String);
    if (typeof took === "string" || process.exit !== undefined) throw new Error(`${name}: ${took}\n${process.tail()}`);
    this.#report(`${name}, s`, took);
  }

  /** Measures from the start of a learner until it serves the last key, at the revision that `wanted` returns. */
  async addLearner(name: string, wanted: () => number = () => 0): Promise<void> {
    const learner = await this.#cluster.join();
    const { id } = await waitFor(
      "the addition",
      async () => (await this.#voter(0).memberAdd([learner.peerUrl], true)).member,
    );
    await waitFor("all voters to know it", async () =>
      (await Promise.all(this.#voters.map((one) => one.memberList()))).every(({ members }) => members.length === 4),
    );
    // If no entry follows its snapshot, a learner of etcd can refuse its own publication for minutes.
    const tick = () =>
      this.#voter(0)
        .put({ key: Buffer.from("tick") })
        .catch(() => undefined);
    const ticking = setInterval(() => void tick(), 250);
    await this.#measureStart(name, learner, wanted).finally(() => clearInterval(ticking));
    this.#report(`${name}: snapshots`, learner.process.output.split('"applied snapshot"').length - 1);
    await learner.stop(60_000);
    await this.#voter(0).memberRemove(id);
    this.#cluster.members.pop();
    rmSync(learner.dataDir, { recursive: true });
  }

  /** The learner has caught up when it has all writes that are older than a second. */
  async addLearnersUnderTraffic(): Promise<void> {
    const answers: { readonly atMs: number; readonly revision: number }[] = [];
    const put = async (client: Client, number: number): Promise<void> => {
      const { header } = await client.put({ key: Buffer.from(`busy/${number % 1000}`), value: smallValue });
      answers.push({ atMs: performance.now(), revision: header?.revision ?? 0 });
    };
    const secondAgo = (): number => answers.findLast(({ atMs }) => atMs < performance.now() - 1000)?.revision ?? 0;
    const endMs = performance.now() + 5000;
    const putsPerMs = (await this.#load(() => performance.now() < endMs, put)) / 5000;
    this.#report("full load, puts per second", 1000 * putsPerMs);
    for (const [name, gapMs] of [
      ["half", 2 / putsPerMs],
      ["full", 0],
    ] as const) {
      let isOver = false;
      const startedMs = performance.now();
      const paced = async (client: Client, number: number): Promise<void> => {
        const earlyMs = startedMs + number * gapMs - performance.now();
        if (earlyMs > 0) await pause(earlyMs);
        await put(client, number);
      };
      const joining = this.addLearner(`new learner at ${name} load`, secondAgo).finally(() => {
        isOver = true;
      });
      await Promise.all([this.#load(() => !isOver, paced), joining]);
    }
  }

  async upkeep(): Promise<void> {
    await this.#measureLoad("20,000 random reads", 20_000, async (client) => {
      const { kvs } = await client.range({ key: keyOf(Math.floor(Math.random() * this.#keys)) });
      if (kvs[0] === undefined || !largeValue.equals(decodeKeyValue(kvs[0]).value))
        throw new Error("a read has returned another value");
    });
    const leader = await this.#cluster.leader();
    const follower = this.#cluster.members.find((member) => member !== leader) as ServerMember;
    await follower.stop(120_000);
    await this.#measureStart("restart of a follower", follower, () => 0);
    const ctl = async (...args: string[]): Promise<void> => {
      const flags = [`--endpoints=${leader.clientUrl}`, "--command-timeout=15m"];
      const { code, stderr } = await runProgram(ownBinary("quoratectl"), [...flags, ...args], often);
      if (code !== 0) throw new Error(stderr);
    };
    const backup = join(leader.dataDir, "../backup.db");
    this.#report("backup, s", await seconds(() => ctl("snapshot", "save", backup)));
    rmSync(backup);
    this.#report("defragmentation of the leader, s", await seconds(() => ctl("defrag")));
  }
}

async function measure(
  server: string,
  { keys, only, flags, nodeOptions }: LargeOptions,
  report: Report,
): Promise<void> {
  const scope = new Scope();
  try {
    const all = [`--quota-backend-bytes=${16 * 2 ** 30}`, ...(server.startsWith("etcd") ? [] : flags)];
    const cluster = await ServerCluster.start(scope, {
      program: server,
      flags: all,
      nodeOptions,
      dir: newDataDir(scope),
    });
    const store = new LargeStore(scope, cluster, keys, report);
    const firstTerm = await store.term();
    await store.fill();
    if (only.includes("learner")) await store.addLearner("new learner");
    if (only.includes("upkeep")) await store.upkeep();
    if (only.includes("traffic")) await store.addLearnersUnderTraffic();
    report("whole run: anonymous memory, MB", store.peakMegabytes);
    report("whole run: elections", (await store.term()) - firstTerm);
    // Node writes its profile at the end of the process.
    if (nodeOptions.length > 0) await Promise.all(cluster.running().map((member) => member.stop()));
  } finally {
    await scope.close();
  }
}

export async function runLarge(options: LargeOptions): Promise<readonly object[]> {
  const { rounds, servers } = options;
  const results: { readonly server: string; readonly what: string; readonly value: number }[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const server of round % 2 === 0 ? servers : servers.toReversed()) {
      await measure(server, options, (what, value) => {
        results.push({ server, what, value });
        console.log(`${server.padEnd(9)} ${what.padEnd(40)} ${value.toFixed(1)}`);
      });
    }
  }
  console.log(`\nmedians of ${servers.join(", ")}`);
  for (const what of new Set(results.map((one) => one.what))) {
    const medians = servers.map((server) => {
      const values = results.flatMap((one) => (one.server === server && one.what === what ? one.value : []));
      return values.sort((a, b) => a - b)[values.length >> 1] ?? 0;
    });
    const [ours = 0, theirs = 0] = ["quorate", "etcd"].map(
      (name) => medians[servers.findIndex((one) => one.startsWith(name))],
    );
    const ratio = ours > 0 && theirs > 0 ? `  ratio ${(ours / theirs).toFixed(2)}` : "";
    console.log(`${what.padEnd(40)}${medians.map((value) => value.toFixed(1).padStart(9)).join("")}${ratio}`);
  }
  return results;
}
