/**
 * Users take all kinds of locks, write, follow and register, while a seed orders the faults. Each fault comes twice, and
 * the first one is there before the first call. The time is virtual, so a seed repeats its run.
 */
import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import {
  type Change,
  type Etcd,
  type Follower,
  isOutcomeUnknown,
  type LockOptions,
  type Term,
} from "../../packages/client/src/index.ts";
import { withMembers } from "../../packages/client/src/testing/test-members.ts";
import { addUsers, app, root } from "../e2e/support/users.ts";
import { seeds } from "../support/index.ts";
import { faultsOf, keepDeletions, lateMs } from "./virtual-faults.ts";

/** The label of each request is its letter. */
const claims: Record<string, LockOptions> = { w: {}, r: { mode: "read" }, p: { permits: 2 } };
const mayHoldTogether = (letters: readonly string[]): boolean => /^(w|r+|pp?)$/.test(letters.join(""));
const expectedErrors = ["KvError", "ClientError", "LockBusyError", "SessionLostError", "AbortError"];

/** Returns the fenced writes whose key was missing, or had a key before it that excludes it. */
function unfairWrites(changes: readonly Change<string>[]): string[] {
  const queue = new Map<string, { token: number; letter: string }>();
  return changes.flatMap((change) => {
    if (change.type === "delete") queue.delete(change.key);
    else if (change.key.startsWith("lock/"))
      queue.set(change.key, { token: change.createRevision, letter: change.value });
    else if (change.key === "fenced") {
      const ahead = [...queue.values()].filter(({ token }) => token <= Number(change.value));
      const isRight =
        ahead.at(-1)?.token === Number(change.value) && mayHoldTogether(ahead.map(({ letter }) => letter));
      if (!isRight) return [`token ${change.value} after ${JSON.stringify(ahead)}`];
    }
    return [];
  });
}

test.each(seeds(1, 10))(
  "locks exclude, outcomes are true, and all that lasts recovers under the faults of seed %i",
  { timeout: 120_000 },
  withMembers(3, async (members, seed) => {
    const { net } = members;
    const random = new SeededRandom(seed);
    await addUsers(members.etcd.client);
    const admin = net.etcd({ user: root });
    const all = admin.keyspace("app/");
    const faults = Object.values(faultsOf(members, admin, random))
      .flatMap((begin) => [1, 2].map(() => ({ begin, place: random.below(1000) })))
      .sort((a, b) => a.place - b.place);
    let endFault = await faults.pop()?.begin();

    const problems: unknown[] = [];
    const onError = (error: Error): void => {
      if (!expectedErrors.includes(error.name)) problems.push(error);
    };
    const stop = new AbortController();
    const { signal } = stop;
    const tasks: Promise<void>[] = [];
    /** The tasks that have succeeded since this was cleared. */
    const working = new Set<unknown>();
    const repeat = (step: () => Promise<unknown>): void => {
      const run = async (): Promise<void> => {
        for (; !signal.aborted; await net.sleep(random.below(500))) await step().then(() => working.add(step), onError);
      };
      tasks.push(run());
    };

    const holders = new Map<Pick<Term, "signal">, string>();
    const company = new Set<string>();
    const work = async (etcd: Etcd, lock: Omit<Term, "session">, letter: string): Promise<void> => {
      holders.set(lock, letter);
      const letters = [...holders].filter(([one]) => !one.signal.aborted).map(([, other]) => other);
      company.add(letters.join(""));
      if (!mayHoldTogether(letters)) problems.push(`${letters.join()} hold the lock together`);
      await net.sleep(random.below(300));
      const result = await etcd
        .txn({ if: [lock.held], then: [all.op.put("fenced", String(lock.token))] })
        .catch(onError);
      // No fault deletes a key or ends a lease before its time.
      if (/was deleted/.test(String(lock.signal.reason)) || (result?.succeeded === false && !lock.signal.aborted))
        problems.push(`the key of token ${lock.token} was deleted under its holder`);
      holders.delete(lock);
    };
    const draw = (letters: string) => {
      const label = letters.charAt(random.below(letters.length));
      return { ...claims[label], label, signal, onError, timeoutMs: [200, 1000, 5000][random.below(3)] };
    };

    const deleteLate = keepDeletions(net, random);
    let lateDeletions = 0;
    let mix = "wwwrp";
    const outcomes = new Map<string, string>();
    const followers: Follower<string>[] = [];
    const clients = [0, 1, 2].map((at) => {
      const etcd = net.etcd({
        user: app,
        timeoutMs: 1000,
        endpoints: [0, 1, 2].map((next) => `m${1 + ((at + next) % 3)}`),
      });
      const data = etcd.keyspace("app/data/");
      repeat(async () => {
        const session = etcd.sessions[0] ?? (await etcd.session({ ttlSeconds: at === 0 ? 3 : 600 }));
        const options = draw(mix);
        const lock = await session[random.below(4) === 0 ? "tryLock" : "lock"]("app/lock", options);
        if (lock === undefined) return;
        const [isDeleted] = await Promise.all([deleteLate(lock.key), work(etcd, lock, options.label)]);
        if (isDeleted) lateDeletions += 1;
        await lock.close();
      });
      repeat(async () => {
        const options = { ...draw(mix), ttlSeconds: 3 };
        if (at > 0 || !mix.includes("w"))
          await etcd.withLock("app/lock", (term) => work(etcd, term, options.label), options);
        else
          await etcd.lead("app/lock", (term) => work(etcd, term, "w"), { value: "w", ttlSeconds: 3, signal, onError });
      });
      let count = 0;
      let isRegistered = false;
      repeat(async () => {
        const value = `${at}-${count++}`;
        const failed = (error: unknown): string => (isOutcomeUnknown(error) ? "unknown" : "not-applied");
        outcomes.set(value, await data.put(String(at), value).then(() => "applied", failed));
      });
      // After their first success, these two must last without help.
      repeat(async () => {
        if (!isRegistered) await etcd.services.register("app/api", { address: String(at) }, { ttlSeconds: 3, onError });
        isRegistered = true;
        const follower = followers[at] ?? data.follow({ onError });
        await follower.ready;
        followers[at] = follower;
      });
      return etcd;
    });

    for (; endFault !== undefined; endFault = await faults.pop()?.begin()) {
      await net.sleep(500 + random.below(2000));
      await endFault();
      await net.sleep(random.below(1500));
      mix = ["w", "wrr", "wpppp", "wrp"][random.below(4)] ?? mix;
    }
    working.clear();
    // Each task succeeds again, and each kind of sharing occurs. Otherwise the virtual time runs out.
    while (working.size < tasks.length) await net.sleep(100);
    for (mix of ["w", "rr", "pp"]) while (!company.has(mix)) await net.sleep(100);
    mix = "w";
    while (lateDeletions < 3) await net.sleep(100);
    stop.abort();
    await Promise.all(tasks);
    await net.sleep(lateMs + 5000);

    expect(problems).toEqual([]);
    expect(await admin.lockStatus("app/lock")).toEqual({ holders: [], waiters: [] });
    expect(await admin.services.list("app/api")).toHaveLength(3);
    expect(clients.map(({ connection }) => connection.state)).toEqual(["connected", "connected", "connected"]);
    const stored = new Map((await admin.keyspace("app/data/").list().toArray()).map((entry) => [entry.key, entry]));
    for (const { isStale, current } of followers) expect([isStale, current]).toEqual([false, stored]);

    const end = await all.put("end", "");
    const changes: Change<string>[] = [];
    for await (const step of all.watch({ from: 1 }))
      if (changes.push(...step.changes) && step.revision === end.revision) break;
    expect(unfairWrites(changes)).toEqual([]);
    const written = changes.flatMap((change) =>
      change.type === "put" && change.key.startsWith("data/") ? [change.value] : [],
    );
    expect(new Set(written).size, "no write is doubled").toBe(written.length);
    expect(
      [...outcomes].filter(([value, outcome]) => outcome === (written.includes(value) ? "not-applied" : "applied")),
    ).toEqual([]);
  }),
);
