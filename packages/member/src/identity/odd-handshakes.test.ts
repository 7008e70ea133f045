/** The assertions of fencing and split brain are about a member's own state. No message of a peer may trip one. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { toJson } from "@quorate/datadir";
import { scaled } from "../../../../tests/support/scale.ts";
import { MemoryCluster } from "../testing/cluster.ts";
import { dropOf, span, urlOf } from "../testing/handshakes.ts";

/** Each value is a function of the receiver's handshake, so that it can be near the true one. */
const oneOf = (...values) =>
  fc.constantFrom(...values.map((value) => (typeof value === "function" ? value : () => value)));
const someOf = (fields) =>
  fc
    .record(fields, { requiredKeys: [] })
    .map((chosen) => (own) => Object.fromEntries(Object.entries(chosen).map(([name, of]) => [name, of(own)])));

const flag = oneOf(true, false);
const count = oneOf(0, 1, 2, Number.MAX_SAFE_INTEGER, ...[-1, 0, 1, 9].map((more) => (own) => own.lastIndex + more));
const id = oneOf(
  0n,
  9n,
  (own) => own.id,
  (own) => own.voters.at(-1),
);
const ids = oneOf(
  [],
  [9n],
  [9n, 9n],
  (own) => [own.id],
  (own) => own.voters,
);
const urls = oneOf([], ["no URL"], [urlOf(2)], [urlOf(9)], (own) => own.peerUrls);
const disk = oneOf(
  { name: "other", generation: Number.MAX_SAFE_INTEGER },
  { name: "", generation: 0 },
  (own) => own.disk,
  (own) => ({ ...own.disk, copyGeneration: Number.MAX_SAFE_INTEGER }),
);
const spans = oneOf(
  [],
  [span(2, 9, 1), span(2, -1, 4), span(1, 4, 4)],
  (own) => own.spans.map((one) => ({ ...one, mark: one.mark + 1 })),
  (own) => [...own.spans, span(own.term + 1, own.lastIndex + 1, own.lastIndex + 9, { markIndex: own.lastIndex + 1 })],
);

const changes = fc.record({
  sender: someOf({
    ...{ id, lead: id, clusterId: oneOf(8n), runId: oneOf("", "9.1", "9.2"), peerUrls: urls, disk, spans },
    ...{ term: count, commit: count, commitTerm: count, applied: count, lastIndex: count, lastTerm: count },
    ...{ revision: count, bootstrapIndex: count, voters: ids, laterVoters: ids, fence: oneOf("", "fenced") },
    ...{ hasWrites: flag, isPublished: flag, isConfirmed: flag, isJoint: flag },
    reach: oneOf({ term: Number.MAX_SAFE_INTEGER, index: 0 }),
  }),
  branch: someOf({
    ...{ writtenAt: count, removedMembers: ids, seedPeers: urls, evictedPeers: urls, isStopped: flag },
    members: oneOf([], [{ id: 9n, name: "m1", peerUrls: [urlOf(1)] }]),
    recovery: oneOf((own) => ({ at: own.lastIndex + 1, by: 9n, wallMs: 0, survivors: [] })),
    ancestor: oneOf((own) => ({ clusterId: own.clusterId, revision: 1, recoveries: [] })),
    drops: oneOf(
      (own) => [dropOf(own, { at: own.lastIndex + 1 })],
      (own) => [dropOf(own, { spans: [] })],
    ),
  }),
  receiver: someOf({
    ...{ membership: oneOf("removed", "unknown"), claim: oneOf("awaited", "none"), peerUrls: urls, disk },
    ...{ isPublished: flag, isAwaitedInitialMember: flag, forcedAt: count, acknowledged: count },
  }),
});

/** Returns a handshake of a member with the receiver's log, with these changes. */
function handshakeFor(own, { sender, branch, receiver }, serial) {
  const known = { id: own.id, membership: "member", claim: "started", peerUrls: own.peerUrls, runId: own.runId };
  const knowledge = { disk: own.disk, isPublished: true, isAwaitedInitialMember: false, forcedAt: 0, acknowledged: 0 };
  return {
    ...{ ...own, id: 9n, runId: "9.0", serial, name: "m9", peerUrls: [urlOf(9)], ...sender(own) },
    branch: { ...own.branch, ...branch(own) },
    receiver: { ...known, ...knowledge, ...receiver(own) },
  };
}

const none = () => ({});

const ways = {
  handshake: (member, handshake) => member.answerIdentity(toJson({ handshake })),
  question: (member, against) => member.answerIdentity(toJson({ report: { against, met: [against] } })),
  order: (member, kept) => member.answerIdentity(toJson({ stop: { kept } })),
  report: async (member, handshake) => member.identity.branches.onHandshake(handshake, { isConfirmed: true }),
};
const way = fc.constantFrom("handshake", "handshake", "handshake", "question", "report", "report", "order");
const setups = fc.record({
  members: fc.constantFrom(1, 1, 3),
  rejoin: fc.boolean(),
  hasWrite: fc.boolean(),
  runsStart: fc.boolean(),
});

test("arbitrary handshakes of a peer can stop or fence a member, but never trip an assertion", async () => {
  const seen = new Set();
  const messages = fc.array(fc.tuple(way, changes), { minLength: 12, maxLength: 12 });
  const property = fc.asyncProperty(setups, messages, async ({ members, rejoin, hasWrite, runsStart }, sent) => {
    const cluster = await MemoryCluster.start(members, { overrides: { rejoin, walSegmentBytes: 64 * 1024 } });
    const node = cluster.node("m1");
    if (hasWrite) await cluster.settle(cluster.put(node.running, "k", "v"));
    for (const [serial, [name, change]] of sent.entries()) {
      const member = node.running;
      if (runsStart) member.identity.setSeedPeers([urlOf(9)]);
      await cluster.settle(ways[name](member, handshakeFor(member.identity.lastHandshake(), change, serial)));
      await cluster.clock.advance(250);
      for (const { stopped } of cluster.nodes.values()) if (stopped?.kind === "fatal") throw stopped.error;
      if (node.stopped === undefined) {
        seen.add(member.identity.fence === undefined ? "serves" : "fenced");
        continue;
      }
      seen.add(node.stopped.cause?.kind ?? node.stopped.kind);
      await cluster.settle(member.stop());
      // Without its directory, the member would wait for a cluster that does not exist.
      if (member.storage.identity.record.loss?.isDiscarded === true) return;
      await cluster.boot("m1");
      await cluster.clock.advance(100);
      if (node.stopped?.kind === "fatal") throw node.stopped.error;
      if (node.stopped !== undefined) return;
    }
  });
  // The values are functions, so a smaller example would say no more.
  await fc.assert(property, { numRuns: scaled(60, 400), endOnFailure: true });
  expect(seen).toEqual(new Set(["conflict", "discarded", "fenced", "leaving-branch", "stopped-serving", "serves"]));
});

test("a member that starts does not take the highest possible term from a handshake", async () => {
  const cluster = await MemoryCluster.start(3);
  for (const name of cluster.nodes.keys()) cluster.kill(name);
  const member = await cluster.boot("m1");
  await cluster.clock.advance(100);
  const { term } = member;
  const change = { sender: () => ({ term: Number.MAX_SAFE_INTEGER }), branch: none, receiver: none };
  await cluster.settle(ways.handshake(member, handshakeFor(member.identity.lastHandshake(), change, 1)));
  await cluster.clock.advance(10_000);
  expect([cluster.node("m1").stopped, member.term]).toEqual([undefined, term]);
});

test("a handshake with a field of another type is refused, and the member serves on", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const valid = handshakeFor(member.identity.lastHandshake(), { sender: none, branch: none, receiver: none }, 1);
  const { card } = JSON.parse(toJson({ handshake: valid }));
  const answerTo = (more) => cluster.settle(member.answerIdentity(JSON.stringify({ card: { ...card, ...more } })));
  for (const name of ["id", "disk", "term", "lastIndex", "spans", "voters", "side", "about"])
    for (const value of [null, -1, 0.5, "x", [null]]) expect(await answerTo({ [name]: value }), name).toBeUndefined();
  expect(await answerTo({})).toBeDefined();
  await cluster.settle(cluster.put(member, "k", "v"));
});
