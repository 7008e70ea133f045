/**
 * A thousand watches of etcd's Go client, while members are killed at random.
 * QUORATE_PROGRAM=etcd-3.6 tests real etcd instead of Quorate.
 */
import { SeededRandom } from "@quorate/base";
import { afterEach, expect, test } from "vitest";
import { KvClient } from "../../e2e/support/kv-client.ts";
import { Writers } from "../../e2e/support/writers.ts";
import { pause, scaled, Scope, ServerCluster, type ServerMember, testSeed, waitFor } from "../../support/index.ts";
import { type GoAnswer, GoWatcher, haveGoWatcher } from "./go-watcher.ts";

const scope = new Scope();
afterEach(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const killsPerMember = scaled(1, 4);
/** Each range of keys has its own writer and its own watches. */
const ranges = 10;
const watches = 1_000;
const writerPauseMs = scaled(100, 20);

const rangeOf = (i: number): { key: string; rangeEnd: string } => ({ key: `k/${i}/`, rangeEnd: `k/${i}0` });

/** Kills a member repeatedly. The pauses are random, so sometimes two or all members are down. */
async function killAtRandom(member: ServerMember, random: SeededRandom): Promise<void> {
  for (let kills = 0; kills < killsPerMember; kills++) {
    await pause(1_000 + random.below(7_000));
    await member.kill();
    await pause(random.below(1_000));
    member.start();
  }
}

/** Returns one line for each distinct digest: the number of watches that have it, and their names. */
function summary(answers: readonly GoAnswer[]): string[] {
  const counts = new Map<string, number>();
  for (const { watch, revision, digest, error } of answers) {
    const text = `range ${watch} to revision ${revision}: ${digest}${error}`;
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return [...counts].map(([text, count]) => `${count} × ${text}`).sort();
}

test.skipIf(!haveGoWatcher)(
  "a thousand watches get every event once and in order while members are killed at random",
  { timeout: 240_000 },
  async () => {
    const cluster = await ServerCluster.start(scope, { program, members: 3 });
    const { endpoints } = cluster;
    const client = new KvClient(endpoints[0] as string);
    scope.defer(() => client.close());
    const startRevision = (await client.put("k/start", "")).header?.revision ?? 0;

    // The first client may use any member. The others use one member each, and must wait until it is back.
    const crowds = [endpoints, ...endpoints.map((url) => [url])].map((urls) => new GoWatcher(scope, urls));
    for (const crowd of crowds) {
      for (let i = 0; i < ranges; i++) {
        crowd.watchInCrowd(String(i), watches / ranges / crowds.length, { ...rangeOf(i), startRevision });
      }
    }
    const writers = new Writers(endpoints, "k/", ranges, writerPauseMs);
    scope.defer(() => writers.stop());
    await Promise.all(cluster.members.map((member, i) => killAtRandom(member, new SeededRandom(3 * testSeed + i))));
    await cluster.ready();
    await writers.stop();

    // When a watch has the last event of its range, it is up to date.
    const last: number[] = [];
    for (let i = 0; i < ranges; i++) last.push((await client.put(`k/${i}/last`, "")).header?.revision ?? 0);
    const allOf = (go: GoWatcher): Promise<GoAnswer[]> =>
      waitFor(
        "all watches to have the last event",
        async () => {
          const answers = await go.digests();
          return answers.every(({ watch, revision }) => revision === last[Number(watch)]) ? answers : undefined;
        },
        { timeoutMs: 60_000, intervalMs: 200 },
      ).catch(async () => go.digests());

    const fresh = endpoints.map((url) => new GoWatcher(scope, [url]));
    for (const go of fresh) {
      for (let i = 0; i < ranges; i++) go.watchInCrowd(String(i), 1, { ...rangeOf(i), startRevision });
    }
    const [history, ...others] = await Promise.all(fresh.map(async (go) => summary(await allOf(go))));
    for (const other of others) expect(other).toEqual(history);
    const got = (await Promise.all(crowds.map(allOf))).flat();
    expect(got).toHaveLength(watches);
    const expected = (history as string[]).map((text) => text.replace("1 ×", `${watches / ranges} ×`));
    expect(summary(got)).toEqual(expected);
    console.log(`${writers.count} writes, ${writers.count * (watches / ranges)} events`);
  },
);
