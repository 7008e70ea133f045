/**
 * Mixes the faults of a cluster, its agent and the agent's clock. A ledger of the acknowledged writes judges two promises:
 *
 * 1. If `verify` passes, the default restore has every write from before the stated time.
 * 2. Pruning never removes a state that was current within `--keep` of true time, or that the cluster has lost.
 *
 * Each write puts a new key. The cluster loses files only when the backup is current, so the ledger forgets nothing.
 */
import { cpSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { exportSnapshot, keysInBackup, openTarget, type BackupTarget, verifyTarget } from "@quorate/backup";
import { SeededRandom } from "@quorate/base";
import type { Client } from "@quorate/client";
import { allKeys } from "@quorate/keys";
import { afterEach, expect, test } from "vitest";
import { liveKeys, StoreError, withDatabase } from "@quorate/backup/testing";
import { clientOf, quickElections } from "../e2e/support/operations.ts";
import { pause, Scope, seeds, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { Operator, patient, put, restart, revisionOf, runAgentHere } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());

const keepMs = 3000;
const work = { signal: new AbortController().signal, onProgress: () => undefined, graceMs: 500 };

interface Write {
  readonly key: string;
  readonly revision: number;
  /** True time, before the request. */
  readonly atMs: number;
  /** The timeline in which the state after this write was seen. */
  timeline?: string;
  /** It is the last state that the backup has of a cluster which was then lost. */
  isLastCopy?: boolean;
  /** True time at which a loss of files or an undo has ended this state. */
  endedMs?: number;
}

class Story {
  readonly member: ServerMember;
  readonly client: Client;
  readonly operator: Operator;
  readonly target: BackupTarget;
  readonly random: SeededRandom;
  readonly wall = { aheadMs: 0 };
  readonly file = join(scope.dir(), "export.db");
  readonly counts = { writes: 0, passed: 0, failed: 0, kept: 0, pruned: 0 };
  readonly ledger: Write[] = [];
  agent: Awaited<ReturnType<typeof runAgentHere>> | undefined;
  refusesSnapshots = false;
  /** The cluster has compacted revisions since its last loss, so an undo cannot know its deletions. */
  isLossCompacted = false;

  constructor(cluster: ServerCluster, target: BackupTarget, seed: number) {
    [this.member] = cluster.members;
    this.client = clientOf(scope, cluster.members);
    this.operator = new Operator(scope, cluster.endpoints, target.store.name);
    this.target = target;
    this.random = new SeededRandom(seed);
  }

  async startAgent(flags = {}): Promise<void> {
    await this.stopAgent();
    const settings = { snapshotIntervalMs: 700, ...flags };
    this.agent = await runAgentHere(scope, clientOf(scope, [this.member]), this.operator.target, settings, this.wall);
    const { store } = this.agent.target;
    const write = store.write.bind(store);
    store.write = (path, content) =>
      this.refusesSnapshots && path.includes("/snapshot-")
        ? Promise.reject(new StoreError("away", "full"))
        : write(path, content);
  }

  async stopAgent(): Promise<void> {
    await this.agent?.stop();
    this.agent = undefined;
  }

  async write(count = 1 + this.random.below(3)): Promise<void> {
    for (let left = count; left > 0; left--) {
      const key = `k${this.counts.writes++}`;
      const atMs = Date.now();
      this.ledger.push({ key, atMs, revision: await put(this.client, key) });
    }
  }

  async hasState({ key, revision }: Write, timeline: string): Promise<boolean> {
    const request = { ranges: [{ key: Buffer.from(key) }], revision, timeline };
    return (await keysInBackup(this.client, this.target, request, work).catch(() => undefined))?.keys.length === 1;
  }

  async judgePruning(): Promise<void> {
    const newest = (await this.target.timelines()).at(-1).name;
    for (const write of this.ledger.filter((one, at) => one.isLastCopy || at >= this.ledger.length - 12)) {
      const has = await this.hasState(write, write.timeline ?? newest);
      const endMs = write.isLastCopy
        ? Infinity
        : (write.endedMs ?? this.ledger[this.ledger.indexOf(write) + 1]?.atMs ?? Infinity);
      if (write.timeline !== undefined && endMs > Date.now() - keepMs) {
        expect(has, `the state of ${JSON.stringify(write)}`).toBe(true);
        this.counts.kept += 1;
      } else if (has) write.timeline ??= newest;
      else if (write.timeline !== undefined) this.counts.pruned += 1;
    }
  }

  /** @returns the errors of `verify`. */
  async judge(): Promise<string[]> {
    await this.judgePruning();
    const startedMs = Date.now();
    const checks = await verifyTarget(this.target, this.client, work);
    const errors = checks.filter(({ level }) => level === "error").map(({ text }) => text);
    this.counts[errors.length === 0 ? "passed" : "failed"] += 1;
    if (errors.length > 0) return errors;
    const stated = /every write from before ([^"]+)/.exec(JSON.stringify(checks))?.[1];
    expect(Date.parse(stated), JSON.stringify(checks)).toBeGreaterThanOrEqual(startedMs);
    await exportSnapshot(this.target, {}, this.file, work);
    const keys = await withDatabase(this.file, "read", (database) => liveKeys(database, [allKeys], () => true));
    expect(
      this.ledger.filter(({ key }) => !keys.has(key)),
      JSON.stringify(checks),
    ).toEqual([]);
    return [];
  }

  /** Ends all faults, and follows the advice of `verify` until it passes. */
  async heal(): Promise<void> {
    this.refusesSnapshots = false;
    this.wall.aheadMs = 0;
    await this.startAgent();
    await this.write();
    for (const endMs = Date.now() + patient.timeoutMs; ; await pause(200)) {
      const errors = await this.judge();
      if (errors.length === 0) return await this.judgePruning();
      expect(Date.now(), [...errors, ...this.agent.lines].join("\n")).toBeLessThan(endMs);
      const undos = [...errors.join().matchAll(/`quoratectl (undo .*?)`/g)];
      if (undos.length === 0) continue;
      this.ledger.at(-1).endedMs ??= Date.now();
      for (const [, line] of undos) {
        const said = await this.operator.ctl(`${line} --yes`, this.isLossCompacted ? 7 : 0);
        if (this.isLossCompacted)
          await this.operator.ctl(`${line.replace(/--lost-after \d+/, /`(--to-revision.*?)`/.exec(said)[1])} --yes`);
      }
      for (const write of this.ledger) write.isLastCopy = false;
      await this.operator.ctl("backup accept TARGET --yes");
    }
  }

  /** The member starts with the files that it had a few writes ago, or with none. */
  async loseFiles(keepsOld: boolean, flags: string[] = []): Promise<void> {
    const { member, client, random } = this;
    const copy = scope.dir();
    if (keepsOld) await restart(member, client, () => cpSync(member.dataDir, copy, { recursive: true }));
    await this.heal();
    await this.write();
    await waitFor("a current backup", async () => (await this.judge()).length === 0, patient);
    await this.judgePruning();
    Object.assign(this.ledger.at(-1), { isLastCopy: true, endedMs: Date.now() });
    const isUnwatched = random.below(2) === 0;
    this.isLossCompacted = isUnwatched;
    if (isUnwatched) await this.stopAgent();
    const usual = member.flags;
    member.flags = [...usual, ...flags];
    await restart(member, client, () => {
      rmSync(member.dataDir, { recursive: true });
      cpSync(copy, member.dataDir, { recursive: true });
    });
    member.flags = usual;
    await this.judge();
    if (isUnwatched) {
      await this.write(keepsOld ? 5 : Math.min(this.counts.writes + 5, 60));
      await client.compact({ revision: await revisionOf(client), physical: true });
      await this.startAgent();
    }
    await pause(2 * keepMs);
  }
}

const faults: readonly ((story: Story) => unknown)[] = [
  (story) => story.loseFiles(false),
  (story) => story.loseFiles(true),
  (story) => story.loseFiles(true, ["--force-new-cluster", "--jump-revision"]),
  (story) => story.stopAgent(),
  (story) => (story.refusesSnapshots = true),
  (story) => (story.wall.aheadMs += 7_200_000),
  async (story) => {
    await story.stopAgent();
    await story.write();
    await story.client.compact({ revision: await revisionOf(story.client), physical: true });
    story.isLossCompacted = true;
    await story.startAgent();
  },
  ...[20, -20].map((days) => async (story: Story) => {
    await story.heal();
    await pause(1000);
    story.wall.aheadMs = days * 86_400_000;
    await story.startAgent();
    await pause(500);
  }),
];

test.each(seeds(1, 6))(
  "a backup that verifies restores, and pruning spares the kept period, with seed %i",
  { timeout: 600_000 },
  async (seed) => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: quickElections });
    const story = new Story(cluster, await openTarget(scope.dir(), {}), seed);
    // All later starts forget the flag.
    await story.startAgent({ keepMs });
    await waitFor("the settings", () => readdirSync(story.operator.target).includes("agent.json"), patient);
    for (const left = [...faults]; left.length > 0;) {
      await left.splice(story.random.below(left.length), 1)[0](story);
      await story.write();
      await story.judge();
    }
    await story.heal();
    expect(Object.values(story.counts), JSON.stringify(story.counts)).not.toContain(0);
  },
);
