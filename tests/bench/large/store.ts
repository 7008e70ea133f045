/** The workloads on a cluster with a large store. */
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { decodeKeyValue, encodePutRequest, newPutRequest } from "@quorate/api";
import { Client } from "@quorate/client";
import {
  ownBinary,
  pause,
  runProgram,
  type Scope,
  type ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";
import { callDuring } from "../paced-calls.ts";
import { usageOf } from "../usage.ts";
import { keyOf, keysEnd, listInPages, objectOf, putAll } from "./objects.ts";

export type Report = (what: string, value: number) => void;

const clients = 64;
/** Single puts write this many keys, and rewrite this many before the compaction. */
const putsMax = 100_000;
const smallValue = randomBytes(256);
const often = { intervalMs: 20, timeoutMs: 900_000 } as const;

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return (performance.now() - startedMs) / 1000;
}

export class LargeStore {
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

  async #measure(name: string, work: () => Promise<unknown>): Promise<void> {
    const cpuSeconds = (): number => usageOf(this.#cluster.running().map(({ process }) => process.pid)).cpuMicros / 1e6;
    const before = cpuSeconds();
    this.#report(`${name}, s`, await seconds(work));
    this.#report(`${name}: CPU, s`, cpuSeconds() - before);
  }

  async #reportSize(when: string): Promise<void> {
    this.#report(`file ${when}, MB`, (await this.#voter(0).status()).dbSize / 1e6);
  }

  async term(): Promise<number> {
    return (await this.#voter(0).status()).raftTerm;
  }

  async fill(): Promise<void> {
    const singles = Math.min(this.#keys, putsMax);
    const put = (client: Client, number: number) => client.put({ key: keyOf(number), value: objectOf(number) });
    await this.#measure("puts", () => this.#load((number) => number < singles, put));
    if (singles < this.#keys)
      await this.#measure("transactions", () => putAll(this.#voter(0), singles, this.#keys, objectOf));
    await this.#reportSize("after the writes");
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
    return kvs?.[0]?.value === objectOf(this.#keys - 1).toString("base64") && Number(header?.revision) >= revision;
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
      (await Promise.all(this.#voters.map((one) => one.memberList()))).every(
        ({ members }) => members.length > this.#voters.length,
      ),
    );
    // If no entry follows its snapshot, a learner of etcd can refuse its own publication for minutes.
    const tick = () =>
      this.#voter(0)
        .put({ key: Buffer.from("tick") })
        .catch(() => undefined);
    // oxlint-disable-next-line typescript/no-floating-promises -- it never rejects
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

  async reads(): Promise<void> {
    const get = async (client: Client): Promise<void> => {
      const number = Math.floor(Math.random() * this.#keys);
      const [row] = (await client.range({ key: keyOf(number) })).kvs;
      if (row === undefined || !objectOf(number).equals(decodeKeyValue(row).value))
        throw new Error("a read has returned another value");
    };
    await this.#measure("50,000 random gets", () => this.#load((number) => number < 50_000, get));
    await this.lists("objects");
  }

  /** Each page has the count of the rest, for which etcd visits all its keys. So the pages cover at most 100,000 keys. */
  async lists(what: string): Promise<void> {
    const [client, listed] = [this.#voter(0), Math.min(this.#keys, 100_000)];
    const count = async (): Promise<void> => {
      const found = await client.range({ key: keyOf(0), rangeEnd: keysEnd, countOnly: true });
      if (found.count !== this.#keys) throw new Error(`the count is ${found.count}`);
    };
    const workloads = [
      ["pages", 3, () => listInPages(client, listed)],
      ["keys only", 10, () => client.range({ key: keyOf(0), rangeEnd: keyOf(listed), keysOnly: true })],
      ["counts", Math.ceil(3e7 / this.#keys), count],
    ] as const;
    for (const [name, rounds, work] of workloads) {
      await work(); // The first round warms the member.
      await this.#measure(`${name} of ${what}`, async () => {
        for (let round = 0; round < rounds; round++) await work();
      });
    }
  }

  async fillWithSmallValues(): Promise<void> {
    await putAll(this.#voter(0), 0, this.#keys, () => smallValue);
  }

  async largePuts(): Promise<void> {
    const value = randomBytes(50_000);
    const { tookMs, errors } = await callDuring(pause(20_000), {
      urls: this.#cluster.endpoints,
      perSecond: 100,
      timeoutMs: 5000,
      method: "/etcdserverpb.KV/Put",
      requestAt: (i) => encodePutRequest({ ...newPutRequest(), key: Buffer.from(`busy/${i % 10}`), value }),
    });
    if (errors.length > 0) throw errors[0];
    this.#report(
      "puts of 50 kB: 99th percentile, ms",
      tookMs.sort((a, b) => a - b)[Math.floor(tookMs.length * 0.99)] ?? 0,
    );
  }

  async upkeep(): Promise<void> {
    const leader = await this.#cluster.leader();
    const client = this.#voter(this.#cluster.members.indexOf(leader));
    const rewrite = (one: Client) => {
      const number = Math.floor(Math.random() * this.#keys);
      return one.put({ key: keyOf(number), value: objectOf(number) });
    };
    await this.#load((number) => number < Math.min(this.#keys, putsMax), rewrite);
    const { header } = await rewrite(client);
    await this.#measure("compaction", () => client.compact({ revision: header?.revision ?? 0, physical: true }));
    await this.#reportSize("after the compaction");
    await this.#measure("defragmentation", () => client.defragment({ timeoutMs: often.timeoutMs }));
    await this.#reportSize("after the defragmentation");
  }

  /** The member is a follower, unless it is the only one. */
  async restart(): Promise<void> {
    const leader = await this.#cluster.leader();
    const member = this.#cluster.members.find((one) => one !== leader) ?? leader;
    await member.kill();
    await this.#measureStart("restart after a kill", member, () => 0);
  }

  async backup(): Promise<void> {
    const { clientUrl, dataDir } = await this.#cluster.leader();
    const file = join(dataDir, "../backup.db");
    await this.#measure("backup", async () => {
      const words = [`--endpoints=${clientUrl}`, "--command-timeout=15m", "snapshot", "save", file];
      const { code, stderr } = await runProgram(ownBinary("quoratectl"), words, often);
      if (code !== 0) throw new Error(stderr);
    });
    rmSync(file);
  }
}
