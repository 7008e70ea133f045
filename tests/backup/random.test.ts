/**
 * Records a cluster under faults in a random order, and compares exports with what clients have read at the time.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { decodeKeyValue, type KeyValue } from "@quorate/api";
import { keysInBackup, openTarget, type RevisionSpan } from "@quorate/backup";
import { type LeaseId, SeededRandom, toLeaseId } from "@quorate/base";
import { type Client, isTemporary } from "@quorate/client";
import { allKeys } from "@quorate/keys";
import { afterEach, expect, test } from "vitest";
import { clientOf, quickElections } from "../e2e/support/operations.ts";
import {
  allEtcdVersions,
  type Program,
  realBinary,
  runProgram,
  scaled,
  Scope,
  seeds,
  ServerCluster,
  waitFor,
} from "../support/index.ts";
import { Operator, patient, put, revisionOf } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());

const textOf = (kvs: readonly KeyValue[]): string[] =>
  kvs.map((kv) => [kv.key.toHex(), kv.value.toHex(), kv.createRevision, kv.modRevision, kv.version, kv.lease].join());

/** For an attempt that an election may interrupt. */
const retried = <T>(call: () => Promise<T>): Promise<T> => waitFor("an answer", call, patient);

async function stateAt(client: Client, revision: number): Promise<[number, string[]]> {
  const { kvs, header } = await retried(() => client.range({ ...allKeys, revision }));
  return [revision || (header?.revision ?? 0), textOf(kvs.map((row) => decodeKeyValue(row)))];
}

const restorerOf = (program: string): string | undefined =>
  realBinary({ quorate: "etcdutl-3.6", "etcd-3.4": "etcdctl-3.4" }[program] ?? program.replace("etcd", "etcdutl"));

/** Restores stopped members with etcd's own tool. They keep their IDs. */
async function restoreInto(cluster: ServerCluster, file: string): Promise<void> {
  for (const { program, flags, dataDir } of cluster.members) {
    rmSync(dataDir, { recursive: true, force: true });
    const own = flags.filter((flag) => /^--(name|data-dir|initial-(?!cluster-state))/.test(flag));
    const { code, stderr } = await runProgram(restorerOf(program) ?? "", ["snapshot", "restore", file, ...own]);
    expect(code, stderr).toBe(0);
  }
  cluster.startAll();
  await cluster.ready(patient.timeoutMs);
}

class Story {
  readonly cluster: ServerCluster;
  readonly random: SeededRandom;
  readonly client: Client;
  readonly operator: Operator;
  /** For each timeline, what clients have read at each revision. */
  readonly states: Map<number, string[]>[] = [new Map()];
  readonly compactions: number[] = [];
  readonly file = join(scope.dir(), "export.db");
  agents: Program[];
  leases: LeaseId[] = [];

  constructor(cluster: ServerCluster, seed: number) {
    this.cluster = cluster;
    this.random = new SeededRandom(seed);
    this.client = clientOf(scope, cluster.members);
    this.operator = new Operator(scope, cluster.endpoints);
    this.agents = [this.operator.startAgent()];
  }

  pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)];
  }

  async write(count = 12): Promise<void> {
    const { client, random, leases } = this;
    const key = (group: number): Buffer => Buffer.of(group, random.below(6) * 51);
    const pair = (group: number) => ({
      key: key(group),
      value: Buffer.from("x".repeat(random.below(4))),
      lease: this.pick([0n, ...leases]),
    });
    const unique = () => put(client, "unique", `${random.below(2 ** 30)}`);
    const wipe = { requestDeleteRange: { key: Buffer.of(0), rangeEnd: Buffer.of(1) } };
    const calls = [
      () => client.put(pair(0)),
      () => client.put(pair(255)),
      () => client.deleteRange({ key: key(255) }),
      () => client.txn({ success: [{ requestPut: pair(255) }, wipe, { requestPut: pair(1) }] }),
      async () => leases.push(toLeaseId((await client.leaseGrant(3000)).id)),
      async () => leases.length > 1 && client.leaseRevoke(leases.shift()),
    ];
    for (let left = count; left > 0; left--) {
      if (left <= 2) await retried(unique);
      else await this.pick(calls)().catch((error: unknown) => expect(isTemporary(error), String(error)).toBe(true));
      this.states.at(-1)?.set(...(await stateAt(client, 0)));
    }
  }

  /** Waits until the backup has every revision that no compaction has taken away. */
  async shipped(): Promise<number> {
    const revision = await this.operator.shipped(this.client, this.states.length);
    const isNeedless = ({ state, first, last }: RevisionSpan): boolean =>
      state !== "restorable" && !this.compactions.some((at) => first - 1 <= at && at <= last + 1);
    const gaps = async (): Promise<RevisionSpan[]> => (await this.operator.spans()).flat().filter(isNeedless);
    await expect.poll(gaps, { timeout: patient.timeoutMs, message: this.operator.logs() }).toEqual([]);
    return revision;
  }

  async withoutAgents(meanwhile: () => Promise<void>): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill()));
    await meanwhile();
    this.agents = this.agents.map(() => this.operator.startAgent());
  }

  async compact(revision: number): Promise<void> {
    this.compactions.push(revision);
    await retried(() =>
      this.client.compact({ revision, physical: true }).catch((error: unknown) => /compacted/.test(String(error))),
    );
  }

  /** Returns the revisions that clients have read, and that the backup offers. */
  async offered(timeline: number): Promise<number[]> {
    const spans = (await this.operator.spans())[timeline - 1].filter(({ state }) => state === "restorable");
    return [...this.states[timeline - 1].keys()].filter((at) =>
      spans.some(({ first, last }) => first <= at && at <= last),
    );
  }

  async restore(): Promise<void> {
    const tail = await this.shipped();
    const revision = this.pick((await this.offered(1)).filter((at) => at < tail));
    await this.operator.ctl(`backup export TARGET ${this.file} --to-revision ${revision}`);
    const goBack = async (): Promise<void> => {
      await Promise.all(this.cluster.members.map((member) => member.kill()));
      await restoreInto(this.cluster, this.file);
      expect(await stateAt(this.client, revision)).toEqual([revision, this.states[0].get(revision)]);
      this.states.push(new Map());
      this.leases = [];
      while ((await revisionOf(this.client)) <= tail) await this.write();
    };
    // Agents that return late find the same ID, and a higher revision.
    await (this.random.below(2) === 0 ? goBack() : this.withoutAgents(goBack));
    await this.shipped();
  }
}

const faults: readonly ((story: Story) => Promise<unknown>)[] = [
  async (story) => story.agents.push(story.operator.startAgent()),
  (story) => story.withoutAgents(() => story.write()),
  async (story) => story.compact((await story.shipped()) - 1),
  async (story) => {
    await story.shipped();
    await story.withoutAgents(async () => {
      await story.write();
      await retried(() => story.client.deleteRange({ key: Buffer.from("unique") }));
      await story.compact(await revisionOf(story.client));
    });
    await story.shipped();
  },
  async (story) => {
    const member = story.pick([story.cluster.members[0], await story.cluster.leader()]);
    await member.kill();
    await revisionOf(story.client);
    await story.write();
    member.start();
    await member.ready(patient.timeoutMs);
  },
  (story) => story.restore(),
];

async function expectStates(story: Story): Promise<void> {
  const { operator, client, states } = story;
  const spans = await operator.spans();
  expect(spans).toHaveLength(2);
  const gaps = spans.flat().filter(({ state }) => state !== "restorable");
  expect(new Set(gaps.map(({ state }) => state))).toEqual(new Set(["unrecorded"]));
  const target = await openTarget(operator.target, {});
  const work = { signal: new AbortController().signal, onProgress: () => undefined };
  for (const timeline of [1, 2]) {
    const offered = await story.offered(timeline);
    for (const revision of new Set(Array.from({ length: 20 }, () => story.pick(offered)))) {
      const { keys } = await keysInBackup(
        client,
        target,
        { ranges: [allKeys], revision, timeline: `${timeline}` },
        work,
      );
      expect(textOf(keys), `timeline ${timeline}, revision ${revision}`).toEqual(states[timeline - 1].get(revision));
    }
  }
}

/** The leases are granted after the last snapshot, so only the events can bring them. */
async function expectUsersAndLeases(story: Story, program: string): Promise<void> {
  const { client, operator, file } = story;
  const target = await openTarget(operator.target, {});
  const setup = async () => (await target.timelines())[1].segments.findLast(({ kind }) => kind === "snapshot").setup;
  const before = await setup();
  await retried(() =>
    client.auth.userAdd("ada", undefined).catch((error: unknown) => /already exists/.test(String(error))),
  );
  await waitFor("a snapshot with the user", async () => (await setup()) !== before, patient);
  const putWith = async (seconds: number): Promise<[LeaseId, number]> => {
    const id = toLeaseId((await client.leaseGrant(seconds)).id);
    return [id, await put(client, `for ${seconds} s`, "v", id)];
  };
  const [long] = await retried(() => putWith(777));
  const [, revision] = await retried(() => putWith(3));
  await story.shipped();
  await operator.ctl(`backup export TARGET ${file} --to-revision ${revision} --history 2`);
  const copy = await ServerCluster.create(scope, { program, members: 1, flags: quickElections });
  await restoreInto(copy, file);
  const restored = clientOf(scope, copy.members);
  expect(await stateAt(restored, revision)).toEqual(await stateAt(client, revision));
  expect((await restored.auth.userList()).users).toEqual(["ada"]);
  expect((await restored.leaseTimeToLive(long)).grantedTtl).toBe(777);
  await operator.ctl("backup accept TARGET --yes");
  expect(await operator.ctl("backup verify TARGET")).toContain("the cluster had the same keys");
  await waitFor(
    "the lease to end",
    async () => (await restored.range({ key: Buffer.from("for 3 s") })).count === 0,
    patient,
  );
}

const versions = scaled(["etcd-3.5"], allEtcdVersions);
const runs = ["quorate", ...versions].flatMap((program) => seeds(1, 3).map((seed) => [program, seed] as const));

test.skipIf(versions.some((program) => restorerOf(program) === undefined)).each(runs)(
  "exports of %s equal what the cluster held, under the faults of seed %i",
  { timeout: 300_000 },
  async (program, seed) => {
    const story = new Story(await ServerCluster.start(scope, { program, flags: quickElections }), seed);
    // After a gap, an agent recognises the cluster by a key that has stayed.
    await retried(() => put(story.client, "stays"));
    await story.shipped();
    for (const left = [...faults]; left.length > 0;) {
      await story.write();
      await left.splice(story.random.below(left.length), 1)[0](story);
    }
    await story.write();
    await story.shipped();
    await expectStates(story);
    await expectUsersAndLeases(story, program === "quorate" ? "etcd-3.6" : program);
    expect(story.agents.map(({ exit }) => exit)).toEqual([undefined, undefined]);
  },
);
