/**
 * Random changes of many keys, with long and binary names, while the database is compacted, defragmented and opened
 * again. Old revisions and the events of the past must be the same as in real etcd.
 *
 * DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Scope, seeds } from "../../support/index.ts";
import { withoutTerm } from "./compare.ts";
import { Dice } from "./generate.ts";
import type { Tree } from "./schema.ts";
import { realVersions, type TestServer, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

const steps = 150;

/** Beginnings of keys, and how many keys begin like this. */
const stems: readonly (readonly [string, number])[] = [
  ["k", 8],
  ["a/", 60],
  ["p".repeat(300), 400],
  ["\0\0", 20],
  ["\xff\xff", 20],
  ["x".repeat(17_000), 4],
];

/** The revisions are relative to the current one. */
type Step =
  | { readonly kind: "call"; readonly method: string; readonly body: Tree; readonly back?: number }
  | { readonly kind: "watch"; readonly request: Tree; readonly back: number }
  | { readonly kind: "defragment" | "restart" };

function key(dice: Dice): string {
  const [stem, count] = dice.chance(2) ? (stems[5] as readonly [string, number]) : dice.pick(stems.slice(0, 5));
  const number = dice.below(count);
  return stem + (dice.chance(50) ? String(number) : String.fromCharCode(number & 255, number % 3));
}

const value = (dice: Dice): string =>
  dice.chance(3) ? String(dice.below(10)).repeat(dice.below(60_000)) : `v${dice.below(1000)}`;

function span(dice: Dice): Tree {
  if (dice.chance(10)) return { key: "\0", rangeEnd: "\0" };
  const [from = "", to = ""] = [key(dice), key(dice)].toSorted();
  return { key: from, rangeEnd: from === to ? `${to}\0` : to };
}

/** A transaction that puts or deletes each key once. */
function txn(dice: Dice): Tree {
  const keys = new Set(Array.from({ length: dice.below(dice.chance(20) ? 1200 : 30) }, () => key(dice)));
  const success = [...keys].map((one) =>
    dice.chance(12)
      ? { requestDeleteRange: { key: one, prevKv: dice.chance(20) ? 1 : 0 } }
      : { requestPut: { key: one, value: `t${dice.below(1000)}`, prevKv: dice.chance(10) ? 1 : 0 } },
  );
  return { success };
}

function step(dice: Dice): Step {
  const draw = dice.below(100);
  const prevKv = dice.chance(40) ? 1 : 0;
  if (draw < 24) return { kind: "call", method: "Put", body: { key: key(dice), value: value(dice), prevKv } };
  if (draw < 48) return { kind: "call", method: "Txn", body: txn(dice) };
  if (draw < 56) return { kind: "call", method: "DeleteRange", body: { ...span(dice), prevKv } };
  if (draw < 75) {
    const body = { ...span(dice), limit: dice.below(40), keysOnly: dice.chance(40) ? 1 : 0 };
    return { kind: "call", method: "Range", body, back: dice.below(30) };
  }
  if (draw < 82)
    return { kind: "call", method: "Compact", body: { physical: dice.chance(50) ? 1 : 0 }, back: dice.below(20) };
  if (draw < 97) {
    const filters = dice.chance(20) ? [dice.below(2)] : [];
    return {
      kind: "watch",
      request: { ...span(dice), prevKv, fragment: dice.chance(30) ? 1 : 0, filters },
      back: dice.below(60),
    };
  }
  return { kind: draw < 98 ? "defragment" : "restart" };
}

/** Returns all events of the past, from a revision to the current one. */
async function eventsFrom(server: TestServer, request: Tree, startRevision: number, now: number): Promise<unknown> {
  const stream = server.open();
  const events: unknown[] = [];
  // etcd holds events back until it has confirmed their watch, and an earlier progress response can overtake them.
  expect(await stream.created({ ...request, startRevision })).toMatchObject({ created: true, canceled: false });
  for (;;) {
    stream.requestProgress();
    const answer = await stream.nextWithin(20);
    if (answer === undefined) continue;
    const { canceled, compactRevision, watchId, header } = answer;
    events.push(...answer.events);
    if (!canceled && (watchId !== -1 || (header?.revision ?? 0) < now)) continue;
    stream.cancel();
    return { events, compactRevision };
  }
}

async function runScript(server: TestServer, script: readonly Step[]): Promise<Record<string, string>> {
  const results: Record<string, string> = {};
  let now = await server.revision();
  for (const [i, one] of script.entries()) {
    const { member } = server.side;
    if (one.kind === "call") {
      const revision = one.back === undefined ? {} : { revision: Math.max(1, now - one.back) };
      const answer = await server.call(one.method, { ...one.body, ...revision });
      results[`${i} ${one.method}`] = withoutTerm(answer);
      now = await server.revision();
    } else if (one.kind === "watch") {
      results[`${i} watch`] = withoutTerm(await eventsFrom(server, one.request, Math.max(1, now - one.back), now));
    } else if (one.kind === "defragment") {
      await server.ask("Maintenance/Defragment", {});
    } else {
      await member.kill();
      member.start();
      await member.ready();
    }
  }
  return results;
}

describe.skipIf(realVersions.length === 0)("random changes of many keys", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope, { flags: ["--max-txn-ops=2000", "--snapshot-count=300"] });
  });
  beforeEach(() => versions.alignRevisions());

  test.each(seeds(1, 20))(
    "old revisions and past events of many keys are the same as in etcd, with seed %i",
    async (seed) => {
      const dice = new Dice(seed);
      const script = Array.from({ length: steps }, () => step(dice));
      const results = await versions.agreed((server) => runScript(server, script));
      expect(JSON.stringify(results).length).toBeGreaterThan(100_000);
    },
    120_000,
  );
});
