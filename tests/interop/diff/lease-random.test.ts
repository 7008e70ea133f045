/**
 * Random grants, revocations, writes, locks and restarts. Each answer and each event must be the same as in real etcd.
 *
 * DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Scope, seeds } from "../../support/index.ts";
import { withoutTerm } from "./compare.ts";
import { Dice } from "./generate.ts";
import { timeToLive, listLeases } from "./lease-calls.ts";
import type { Tree } from "./schema.ts";
import { type TestServer, realVersions, Versions } from "./versions.ts";
import type { WatchAnswer } from "./watch-stream.ts";

const scope = new Scope();
afterAll(() => scope.close());

const steps = 250;

const keys = ["a", "ab", "b", "b/1", "c", "\0", "\xff"];
const ids = [1, 2, 3, 4, "-5", "9223372036854775807"];
/** Returns a lease ID. Some are 0 (no lease), and some do not exist. */
const anyLease = (dice: Dice): number | string => (dice.chance(10) ? 0 : dice.chance(10) ? 99 : dice.pick(ids));

/** A call, or a restart of the server. */
type Step = { readonly method: string; readonly body: Tree } | "restart";

function put(dice: Dice): Tree {
  const key = dice.pick(keys);
  // Do not combine `ignoreLease` with a lease: etcd 3.7 checks for errors in a different order.
  if (dice.chance(10)) return { key, value: "kept", ignoreLease: 1 };
  if (dice.chance(5)) return { key, ignoreValue: 1 };
  return { key, value: `v${dice.below(99)}`, ...(dice.chance(70) ? { lease: anyLease(dice) } : {}) };
}

function range(dice: Dice): Tree {
  const key = dice.pick(keys);
  return dice.chance(40) ? { key, rangeEnd: dice.pick(["b", "c", "b0"]) } : { key };
}

/** A transaction that compares one key, and puts and deletes different keys. */
function txn(dice: Dice): Tree {
  const compare = [{ target: 4, result: dice.below(4), key: dice.pick(keys), lease: dice.pick(ids) }];
  const branch = (): Tree[] =>
    keys
      .filter(() => dice.chance(50))
      .map((key) =>
        dice.chance(25)
          ? { requestDeleteRange: { key } }
          : { requestPut: { key, value: "t", lease: dice.chance(95) ? dice.pick([0, 0, 1, 2, 3, 4]) : 99 } },
      );
  return { compare, success: branch(), failure: branch() };
}

function step(dice: Dice): Step {
  const draw = dice.below(100);
  if (draw < 18) return { method: "Lease/LeaseGrant", body: { id: dice.pick(ids), ttl: dice.pick([600, 6000]) } };
  if (draw < 28) return { method: "Lease/LeaseRevoke", body: { id: anyLease(dice) } };
  if (draw < 58) return { method: "KV/Put", body: put(dice) };
  if (draw < 72) return { method: "KV/Txn", body: txn(dice) };
  if (draw < 80) return { method: "KV/DeleteRange", body: { ...range(dice), prevKv: 1 } };
  if (draw < 86) return { method: "KV/Range", body: range(dice) };
  // Each lock has its own name, so that no call waits.
  const lease = dice.pick(ids);
  if (draw < 91) return { method: "Lock/Lock", body: { name: `lock${lease}`, lease } };
  if (draw < 95) return { method: "Election/Campaign", body: { name: `b/${lease}`, lease, value: `${dice.below(3)}` } };
  if (draw < 98) return { method: "Lock/Unlock", body: { key: dice.pick([...keys, "lock1/1", "lock-5/-5", "b/2/2"]) } };
  return "restart";
}

async function runScript(server: TestServer, script: readonly Step[]): Promise<Record<string, string>> {
  const results: Record<string, string> = {};
  const events: WatchAnswer["events"][number][] = [];
  let from = (await server.revision()) + 1;
  /** Collects all events since the last call. */
  const watch = async (): Promise<void> => {
    const marker = await server.put("marker");
    const stream = server.open();
    await stream.created({ key: "\0", rangeEnd: "\0", startRevision: from, prevKv: 1 });
    const isMarker = ({ events: some }: WatchAnswer): boolean => some.at(-1)?.kv.modRevision === marker;
    for (const answer of await stream.takeUntil(isMarker)) events.push(...answer.events);
    stream.cancel();
    from = marker + 1;
  };
  for (const [i, one] of script.entries()) {
    if (one === "restart") {
      await watch();
      await server.side.member.kill();
      server.side.member.start();
      await server.side.member.ready();
    } else
      results[`${i} ${one.method} ${JSON.stringify(one.body)}`] = withoutTerm(await server.ask(one.method, one.body));
    if (i % 10 !== 9) continue;
    const lives = await Promise.all(ids.map((id) => timeToLive(server, id)));
    const attached = lives.map(({ ttl, grantedTtl, keys: own }) => [ttl === -1, grantedTtl, own.toSorted()]);
    results[`after ${i}`] = JSON.stringify([attached, (await listLeases(server)).toSorted()]);
  }
  await watch();
  for (const id of ids) await server.ask("Lease/LeaseRevoke", { id });
  return { ...results, events: withoutTerm(events) };
}

describe.skipIf(realVersions.length === 0)("random lease operations", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope);
  });
  beforeEach(() => versions.alignRevisions());

  test.each(seeds(1, 20))(
    "random lease operations leave the same keys and leases as in etcd, with seed %i",
    async (seed) => {
      const dice = new Dice(seed);
      const script = Array.from({ length: steps }, () => step(dice));
      const results = await versions.agreed((server) => runScript(server, script));
      expect(results["events"]?.length).toBeGreaterThan(10_000);
    },
  );
});
