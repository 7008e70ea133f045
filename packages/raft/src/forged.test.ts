import type { MemberId } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Entry, type EntryType, type Message, MessageType, newEntry, newMessage } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { confOf, member } from "./testing/node.ts";

const small = fc.nat(8);
const number = fc.oneof(small, small, fc.constantFrom(1000, 2 ** 31, Number.MAX_SAFE_INTEGER - 100));

const entryBody = fc.record({
  type: fc.constantFrom<EntryType>(0, 0, 0, 1, 2),
  term: small,
  data: fc.uint8Array({ maxLength: 6 }),
});

/** A message with random type and fields. Its entries usually follow the previous index. */
const anyMessage: fc.Arbitrary<Message> = fc
  .record({
    type: fc.constantFrom(...Object.values(MessageType)),
    from: fc.bigInt(1n, 5n) as fc.Arbitrary<MemberId>,
    term: fc.oneof(small, fc.constantFrom(2, 3)),
    logTerm: small,
    index: number,
    commit: number,
    reject: fc.boolean(),
    rejectHint: number,
    context: fc.oneof(fc.constant(new Uint8Array(0)), fc.uint8Array({ minLength: 8, maxLength: 8 })),
    bodies: fc.array(entryBody, { maxLength: 3 }),
    hole: fc.integer({ min: 0, max: 9 }),
    withSnapshot: fc.boolean(),
    voters: fc.uniqueArray(fc.integer({ min: 1, max: 5 }), { maxLength: 4 }),
  })
  .map(({ type, from, term, bodies, hole, withSnapshot, voters, ...fields }) => {
    const message = Object.assign(newMessage(type, member(1), from, term), fields);
    const first = fields.index + (hole === 0 ? 2 : 1);
    message.entries = bodies.map(({ type: kind, term: at, data }, i): Entry => newEntry(kind, at, first + i, data));
    if (withSnapshot) {
      const metadata = { confState: confOf(voters), index: fields.index, term: fields.logTerm };
      message.snapshot = { data: new Uint8Array(0), metadata };
    }
    return message;
  });

const action = fc.oneof(
  { weight: 8, arbitrary: anyMessage },
  { weight: 2, arbitrary: fc.constant("work" as const) },
  { weight: 1, arbitrary: fc.constantFrom("tick" as const, "campaign" as const, "propose" as const) },
);

test("a message in the name of its receiver does not make the member follow itself", () => {
  const node = new Cluster([1, 2, 3]).node(1);
  for (const type of [MessageType.heartbeat, MessageType.app, MessageType.vote]) {
    node.raw.step(newMessage(type, member(1), member(1), 7));
  }
  expect([node.raw.term, node.raw.lead]).toEqual([1, 0n]);
});

test("an append or snapshot is ignored if it has a later term than its leader", () => {
  const node = new Cluster([1, 2, 3]).node(1);
  const { lastIndex } = node.raw;
  const entries = [newEntry(0, 8, lastIndex + 1, new Uint8Array(0))];
  const metadata = { confState: confOf([1, 2, 3]), index: 50, term: 8 };
  const from = newMessage(MessageType.app, member(1), member(2), 7);
  node.raw.step({ ...from, index: lastIndex, logTerm: 1, entries });
  node.raw.step({ ...from, type: MessageType.snap, snapshot: { data: new Uint8Array(0), metadata } });
  expect([node.raw.term, node.raw.lastIndex]).toEqual([7, lastIndex]);
});

test("forged reports of lost entries cause neither snapshots nor many entries, and writes continue", () => {
  const cluster = new Cluster([1, 2, 3]);
  cluster.elect(1);
  cluster.propose(1, "a", "b", "c");
  cluster.settle();
  cluster.node(1).compact(1);
  cluster.forget();
  const leader = cluster.node(1).raw;
  const report = { ...newMessage(MessageType.appResp, member(1), member(2), leader.term), reject: true };
  for (let i = 0; i < 100; i++) {
    for (const from of [member(2), member(3)])
      leader.step({ ...report, from, rejectHint: i % 6, commit: leader.commit });
  }
  cluster.propose(1, "d");
  cluster.settle();
  expect(cluster.sentOf(MessageType.snap)).toEqual([]);
  expect(cluster.sentOf(MessageType.app).flatMap(({ entries }) => entries).length).toBeLessThan(10);
  for (const applied of cluster.applied.values()) expect(applied).toEqual(["a", "b", "c", "d"]);
});

test("random messages from the network do not stop a member", async () => {
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 60 }), fc.boolean(), (actions, lead) => {
      const cluster = new Cluster([1, 2, 3]);
      if (lead) cluster.elect(1);
      const node = cluster.node(1);
      // This test covers only consensus, so accept any change of members.
      node.raw.applyConfChange = () => node.confState;
      for (const next of actions) {
        if (next === "work") {
          node.drain();
          while (node.finishAppend()) continue;
        } else if (next === "tick") node.raw.tick();
        else if (next === "campaign") node.raw.campaign();
        else if (next === "propose") node.raw.propose([new Uint8Array(3)]);
        else node.raw.step(next);
        const { raw } = node;
        expect(raw.applied).toBeLessThanOrEqual(raw.commit);
        expect(raw.commit).toBeLessThanOrEqual(raw.lastIndex);
        // A log with other terms could not be read at the next start.
        for (let index = raw.firstIndex; index <= raw.lastIndex; index++) {
          expect(raw.termAt(index)).toBeGreaterThanOrEqual(Math.max(1, raw.termAt(index - 1) ?? 0));
        }
      }
    }),
    { numRuns: 600 },
  );
});
