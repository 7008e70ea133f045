/**
 * Clients write, watch, follow and take a lock, while a seed chooses faults. The history of the store is the judge.
 *
 * A seed repeats the faults, but not the timing.
 */
import { SeededRandom } from "@quorate/base";
import { type Changes, CompactedError, type Etcd, isOutcomeUnknown } from "@quorate/client";
import { expect, test } from "vitest";
import { pause, seeds, waitFor } from "../support/index.ts";
import { block, clusterOfTest, type TestCluster, valuesOf } from "./support.ts";

const faultsPerRun = 14;

async function causeFault(
  cluster: TestCluster,
  below: (bound: number) => number,
  compact: () => Promise<void>,
): Promise<void> {
  const member = cluster.members[below(3)] as TestCluster["members"][number];
  const during = async (start: Promise<unknown>, end: () => Promise<void>): Promise<void> => {
    await start;
    await pause(below(1500));
    if (below(2) === 0) await compact();
    await end();
  };
  const faults = [
    () => during(member.kill(), () => member.restart()),
    () => during(member.pause(), () => member.resume()),
    () => during(cluster.partition(member), () => cluster.heal()),
    () => Promise.all([cluster.loseAnswer(), cluster.loseAnswer(), cluster.loseAnswer()]),
    async () => (await cluster.killLeader()).restart(),
    async () => block(500 + below(2500)),
    compact,
  ];
  await faults[below(faults.length)]?.();
  await pause(below(300));
}

test.each(seeds(1, 10))(
  "watches, followers, writes, sessions and fences keep their promises under the faults of seed %i",
  { timeout: 180_000 },
  async (seed) => {
    const random = new SeededRandom(seed);
    const cluster = await clusterOfTest({ members: 3, auth: seed % 3 === 0 });
    const client = (at: number): Etcd =>
      cluster.client({ endpoints: [...cluster.endpoints.slice(at % 3), ...cluster.endpoints], timeoutMs: 1500 });
    const stop = new AbortController();
    const { signal } = stop;
    const repeat = async (step: () => Promise<unknown>): Promise<void> => {
      while (!signal.aborted)
        await step().then(
          () => pause(10),
          () => pause(10),
        );
    };

    // The judge reads the history before each compaction, with plain watches of its own.
    const judge = cluster.client({ timeoutMs: 20_000 });
    const history: Changes<string>[] = [];
    const readHistory = async (): Promise<number> => {
      const all = judge.keyspace("");
      let end: number | undefined;
      while (end === undefined) end = (await all.put("mark", "").catch(() => undefined))?.revision;
      for await (const item of all.watch({ from: (history.at(-1)?.revision ?? 1) + 1 }))
        if (history.push(item) && item.revision >= end) break;
      return end;
    };
    const compact = async (): Promise<void> =>
      await judge.maintenance.compact(await readHistory()).catch(() => undefined);

    const outcomes = new Map<string, string>();
    const writers = [0, 1, 2].map((at) => {
      const keys = client(at).keyspace("data/");
      let count = 0;
      return repeat(async () => {
        const value = `${at}-${count++}`;
        if (count % 5 === 0) return await keys.delete(String(count % 7));
        const failed = (error: unknown): string => (isOutcomeUnknown(error) ? "unknown" : "not-applied");
        return outcomes.set(value, await keys.put(String(count % 7), value).then(() => "applied", failed));
      });
    });

    const runs: { from: number; items: Changes<string>[]; error?: unknown }[] = [];
    const watchers = [0, 1].map((at) => {
      const keys = client(at).keyspace("data/");
      return repeat(async () => {
        const listing = keys.keys({ limit: 1 });
        await listing.toArray();
        const run: (typeof runs)[number] = { from: listing.revision + 1, items: [] };
        runs.push(run);
        try {
          for await (const item of keys.watch({ from: run.from, signal, timeoutMs: 20_000 })) run.items.push(item);
        } catch (error) {
          if (!signal.aborted) run.error = error;
        }
      });
    });
    const problems: unknown[] = [];
    // A cluster that has just started, and has writers already, may answer the first list too late.
    // The follower reports that error, and goes on.
    const lateLists = new Set<unknown>();
    const follow = async (etcd: Etcd) => {
      const follower = etcd.keyspace("data/").follow({ onError: (error) => problems.push(error) });
      await follower.ready.catch((error: unknown) => lateLists.add(error));
      await waitFor("the first list of a follower", () => !follower.isStale);
      return follower;
    };
    const followers = await Promise.all([0, 1, 2].map((at) => follow(client(at))));

    const held = new Set<{ readonly signal: AbortSignal }>();
    const writingLocks = new Set<unknown>();
    const holders = [0, 1, 2].map((at) => {
      const etcd = client(at);
      return repeat(async () => {
        const session = await etcd.session({ ttlSeconds: 2 });
        try {
          while (!signal.aborted) {
            const lock = await session.lock("lock", { signal });
            for (const other of held)
              if (!other.signal.aborted) problems.push(`${lock.key} holds the lock together with another holder`);
            held.add(lock);
            // Like a careless program, this ignores the signal of the lock.
            for (let writes = 0; writes < 4; writes++) {
              const result = await etcd
                .txn({ if: [lock.held], then: [etcd.keyspace("").op.put("fenced", `${lock.key} ${lock.token}`)] })
                .catch(() => undefined);
              if (result?.succeeded === true) writingLocks.add(lock.token);
              await pause(20);
            }
            await lock.close();
            held.delete(lock);
          }
        } finally {
          await session.close();
        }
      });
    });

    // A slow machine, or a seed with short faults, needs more faults until the clients have done enough.
    const isEnough = (): boolean =>
      [...outcomes.values()].filter((outcome) => outcome === "applied").length > 100 &&
      runs.flatMap(({ items }) => items).length > 100 &&
      writingLocks.size > 5;
    for (let fault = 0; fault < faultsPerRun || !isEnough(); fault++)
      await causeFault(cluster, (bound) => random.below(bound), compact);
    stop.abort();
    await Promise.all([...writers, ...watchers, ...holders]);
    await readHistory();

    expect(history.map(({ revision }) => revision)).toEqual(history.map((_, at) => at + 2));
    const changes = history.flatMap((item) => item.changes);
    const written = changes.flatMap((change) =>
      change.type === "put" && change.key.startsWith("data/") ? [change.value] : [],
    );
    const isWritten = new Set(written);
    expect(isWritten.size, "no write is doubled").toBe(written.length);
    expect(
      [...outcomes].filter(([value, outcome]) => outcome === (isWritten.has(value) ? "not-applied" : "applied")),
    ).toEqual([]);
    expect(written.length).toBeGreaterThan(100);

    const ofData = history.filter((item) => item.changes[0]?.key.startsWith("data/"));
    for (const { from, items, error } of runs) {
      const expected = ofData.filter(({ revision }) => revision >= from).slice(0, items.length);
      const whole = items.map((item) => ({
        ...item,
        changes: item.changes.map((change) => ({ ...change, key: `data/${change.key}` })),
      }));
      expect(whole).toEqual(expected);
      if (error !== undefined) expect(error).toBeInstanceOf(CompactedError);
    }
    expect(runs.flatMap(({ items }) => items).length).toBeGreaterThan(100);

    const stored = valuesOf(
      new Map((await judge.keyspace("data/").list().toArray()).map((entry) => [entry.key, entry])),
    );
    for (const follower of followers)
      await waitFor("a follower", () => (expect(valuesOf(follower.current)).toEqual(stored), true));

    const queue = new Map<string, number>();
    const tokens = new Set<string>();
    for (const change of changes) {
      if (change.type === "delete") queue.delete(change.key);
      else if (change.key.startsWith("lock/")) queue.set(change.key, change.createRevision);
      else if (change.key === "fenced") {
        expect(change.value, "only the oldest key of the queue writes").toBe([...queue][0]?.join(" "));
        tokens.add(change.value);
      }
    }
    expect(tokens.size).toBeGreaterThan(5);
    expect(problems.filter((problem) => !lateLists.has(problem))).toEqual([]);
  },
);
