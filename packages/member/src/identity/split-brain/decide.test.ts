import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  aheadHandshake,
  commonSpans,
  dropOf,
  membersOf,
  oldHandshake,
  recoveredHandshake,
  restoredHandshake,
  span,
} from "../../testing/handshakes.ts";
import { conflictOf } from "../handshake/conflict.ts";
import { decideSplitBrain, decisionOf } from "./decide.ts";

const quorum = { lead: 2n };
const stopped = { lead: 0n, branch: { isStopped: true } };
const drill = recoveredHandshake(4);
const written = (n = 4, branch = {}) => recoveredHandshake(n, { branch: { writtenAt: 15, ...branch } });
const removing = (more = {}) => aheadHandshake(1, { branch: { removedMembers: [4n] }, ...more });
const flags = { seedPeers: undefined };
const trusted = (more = {}) => recoveredHandshake(2, { lead: 0n, branch: { members: membersOf(1, 2, 3) }, ...more });
const kept = (more = {}) => recoveredHandshake(4, { branch: { drops: [dropOf(aheadHandshake(1), more)] } });
const elsewhere = { members: membersOf(5), ancestor: { clusterId: 7n } };

test.each([
  ["two old members", oldHandshake(1), aheadHandshake(2), undefined],
  ["a survivor that has not caught up", oldHandshake(1), trusted(), undefined],
  ["a member that is joining", oldHandshake(5), drill, undefined],
  ["an old member without further writes", oldHandshake(1, quorum), drill, "m1 joins: contained"],
  [
    "an old member with only the cluster's own entries",
    aheadHandshake(1, { branch: { writtenAt: 10 } }),
    written(),
    "m1 joins: contained",
  ],
  ["a drill", aheadHandshake(1, quorum), drill, "m4 stops: unwritten"],
  [
    "a drill that the other voters have just joined",
    aheadHandshake(2, { ...quorum, branch: { isQuorumDisconnected: true } }),
    drill,
    "m2 waits: no-quorum",
  ],
  ["a drill during an election", aheadHandshake(1), drill, "m1 waits: no-quorum"],
  ["a drill on the former leader", aheadHandshake(1, { lead: 4n }), drill, "m1 waits: no-quorum"],
  ["a drill and a learner", aheadHandshake(5, quorum), drill, "m5 waits: no-quorum"],
  ["writes on both branches", aheadHandshake(1, quorum), written(), "m1 stops: written"],
  ["one write that may have been committed", aheadHandshake(1, { to: 11, commit: 10 }), written(), "m1 stops: written"],
  ["such a write after a trusted copy", aheadHandshake(1, { to: 11, commit: 10 }), trusted(), "m1 waits: no-quorum"],
  ["such a write on a survivor", aheadHandshake(1, { to: 11, commit: 10 }), trusted({ survivors: [1n] }), undefined],
  ["a removed member", removing(), written(), "m4 stops: removed"],
  [
    "a removed member and no further writes",
    oldHandshake(1, { branch: { removedMembers: [4n] } }),
    written(),
    "m4 stops: removed",
  ],
  ["a removed member that the operator has kept", removing({ to: 21 }), kept(), "m1 stops: chosen"],
  ["a recovered branch that has stopped", oldHandshake(1), recoveredHandshake(4, stopped), "m4 stops: stopped"],
  ["two recoveries, and writes after the first", written(3), drill, "m4 stops: rank"],
  ["two recoveries with writes", written(3), written(4), "m3 stops: rank"],
  ["two recoveries in the other order", recoveredHandshake(3, { wallMs: 9 }), drill, "m4 stops: rank"],
  ["writes that the operator has seen", aheadHandshake(2, quorum), kept(), "m2 joins: dropped"],
  ["one write more than the operator has seen", aheadHandshake(2, { to: 21, ...quorum }), kept(), "m2 stops: chosen"],
  [
    "one more that cannot have been committed",
    aheadHandshake(2, { to: 21 }),
    kept({ absent: [2n] }),
    "m2 joins: dropped",
  ],
  ["a recovery after the choice", recoveredHandshake(2), kept({ absent: [2n] }), "m2 stops: chosen"],
  ["a choice from before the fork", aheadHandshake(1, quorum), kept({ at: 10 }), "m4 stops: unwritten"],
  ["etcd's flags and quorate recover", aheadHandshake(1, { branch: flags }), written(4, flags), "m1 stops: written"],
  [
    "etcd's flags and a forced start",
    aheadHandshake(1, { branch: flags }),
    written(4, { ...flags, recovery: undefined }),
    undefined,
  ],
  [
    "quorate start and a forced start",
    aheadHandshake(1),
    written(4, { ...flags, recovery: undefined }),
    "m1 stops: written",
  ],
  ["a restored cluster with writes", oldHandshake(1), restoredHandshake(2), "m1 stops: written"],
  [
    "a restored cluster without",
    oldHandshake(1, quorum),
    restoredHandshake(2, { branch: { writtenAt: 3 } }),
    "m2 stops: unwritten",
  ],
  [
    "a restored cluster that does not list the old one",
    oldHandshake(1),
    restoredHandshake(2, { branch: { seedPeers: [] } }),
    "m1 waits: apart",
  ],
  ["the same, and both serve", oldHandshake(1, quorum), restoredHandshake(2, { branch: { seedPeers: [] } }), undefined],
  [
    "a restore on new machines",
    oldHandshake(1, { branch: { seedPeers: ["http://m5:2380"] } }),
    restoredHandshake(5, { branch: elsewhere }),
    "m1 stops: written",
  ],
  [
    "a restore for a test, with a typo in its seed peers",
    oldHandshake(1),
    restoredHandshake(5, { branch: elsewhere }),
    undefined,
  ],
  [
    "a restore on new machines that has evicted a member",
    oldHandshake(1),
    restoredHandshake(5, { branch: { ...elsewhere, seedPeers: [], evictedPeers: ["http://m2:2380"] } }),
    "m1 stops: written",
  ],
  [
    "another cluster at an evicted address",
    oldHandshake(1),
    restoredHandshake(5, { branch: { members: membersOf(5), evictedPeers: ["http://m1:2380"] } }),
    undefined,
  ],
  ["a restored cluster with etcd's flags", oldHandshake(1), restoredHandshake(2, { branch: flags }), undefined],
])("the decision for %s", (_, a, b, expected) => {
  for (const decision of [decisionOf(a, b), decisionOf(b, a)])
    expect(decision && `${decision.loser.name} ${decision.outcome}: ${decision.rule}`).toBe(expected);
});

test.each([
  ["has no divergent writes", oldHandshake(1), written(), {}, "join"],
  ["has not heard its members yet", oldHandshake(1), written(), { hasAskedBranchPeers: false }, "abstain"],
  [
    "serves, and has not heard its members yet",
    oldHandshake(1, quorum),
    written(),
    { hasAskedBranchPeers: false },
    "stop",
  ],
  ["meets a drill before its members", oldHandshake(1, quorum), drill, { hasAskedBranchPeers: false }, "stay"],
  ["cannot join a branch without a quorum", oldHandshake(1), written(), { isConfirmed: false }, "stop"],
  ["lags behind a serving branch", oldHandshake(1), drill, { branchPeers: [aheadHandshake(2, quorum)] }, "stay"],
  ["lags behind a branch in an election", oldHandshake(1), drill, { branchPeers: [aheadHandshake(2)] }, "stay"],
  ["lags behind a branch that must stop", oldHandshake(1), written(), { branchPeers: [aheadHandshake(2)] }, "stop"],
  ["has missed the removal", aheadHandshake(2, { to: 12 }), written(), { branchPeers: [removing()] }, "stay"],
  [
    "was dropped, unlike another one",
    aheadHandshake(1),
    kept(),
    { branchPeers: [aheadHandshake(2, { to: 21 })], hasAskedBranchPeers: false },
    "join",
  ],
  ["goes on", written(), aheadHandshake(1), {}, "stay"],
  ["has stopped, and was dropped", aheadHandshake(1, stopped), kept(), {}, "join"],
  ["has stopped, like the other branch", aheadHandshake(1, stopped), recoveredHandshake(4, stopped), {}, "stay"],
  [
    "has stopped, but its branch goes on",
    aheadHandshake(1, stopped),
    recoveredHandshake(4, stopped),
    { branchPeers: [aheadHandshake(2, quorum)] },
    "resume",
  ],
  [
    "has stopped, and its branch has no quorum",
    aheadHandshake(1, stopped),
    recoveredHandshake(4, stopped),
    { branchPeers: [aheadHandshake(2)] },
    "stay",
  ],
  [
    "has stopped before its branch",
    aheadHandshake(1, stopped),
    written(),
    { branchPeers: [aheadHandshake(2, quorum)] },
    "stay",
  ],
  ["has stopped for a removed member", aheadHandshake(2, stopped), written(), { branchPeers: [removing()] }, "resume"],
])(
  "the step of a member that %s",
  (...[, own, handshake, { isConfirmed = true, branchPeers = [], ...more }, expected]) => {
    const heard = [
      { handshake, isConfirmed },
      ...branchPeers.map((branchPeer) => ({ handshake: branchPeer, isConfirmed: false })),
    ];
    const facts = { kind: "branches", own, heard, remembered: [handshake], hasAskedBranchPeers: true, ...more };
    expect(decideSplitBrain(facts).kind).toBe(expected);
  },
);

const anyHandshake = (n, other, makers) =>
  fc
    .record({
      make: fc.constantFrom(...makers),
      lead: fc.constantFrom(0n, BigInt(n)),
      wallMs: fc.nat(2),
      branch: fc.record({
        writtenAt: fc.constantFrom(9, 10, 15, 20),
        isStopped: fc.boolean(),
        removedMembers: fc.subarray([BigInt(other)]),
        drops: fc.subarray(
          [aheadHandshake(other, { to: 15 }), recoveredHandshake(other)].map((handshake) => dropOf(handshake)),
        ),
      }),
    })
    .map(({ make, ...fields }) => make(n, fields));

test("of two branches after a recovery, exactly one goes on, and no member leaves a write that nobody has dropped", async () => {
  const property = fc.property(
    anyHandshake(1, 2, [aheadHandshake, recoveredHandshake]),
    anyHandshake(2, 1, [recoveredHandshake]),
    (a, b) => {
      const [ofA, ofB] = [
        [a, b],
        [b, a],
      ].map(([own, handshake]) => {
        const heard = [{ handshake, isConfirmed: handshake.lead !== 0n }];
        const { kind } = decideSplitBrain({
          kind: "branches",
          own,
          heard,
          remembered: [handshake],
          hasAskedBranchPeers: true,
        });
        if (kind === "join") expect(own.branch.writtenAt <= 10 || handshake.branch.drops.length > 0).toBe(true);
        return { leaves: kind !== "stay", served: own.lead !== 0n && !own.branch.isStopped };
      });
      expect(decisionOf(a, b)).toEqual(decisionOf(b, a) ?? "a decision");
      expect(ofA.leaves && ofB.leaves).toBe(false);
      if (ofA.served && ofB.served) expect(ofA.leaves).toBe(!ofB.leaves);
    },
  );
  await fc.assert(property, { numRuns: 2000 });
});

test("of two serving branches after an accident, exactly one stops", async () => {
  const branchOf = (n) =>
    fc.record({
      revision: fc.integer({ min: 2, max: 4 }),
      partners: fc.constantFrom([], [10n * n, 10n * n + 1n]),
      membership: fc.constantFrom("unknown", "member", "removed"),
    });
  const property = fc.property(branchOf(1n), branchOf(2n), (a, b) => {
    const branches = [a, b];
    // Two branches that have removed each other both stop.
    fc.pre(branches.some(({ membership }) => membership !== "removed"));
    const handshakes = branches.map(({ revision, partners, membership }, at) => {
      const id = BigInt(at + 1);
      const spans = [...commonSpans, span(3, 11, 20, { mark: at })];
      const receiver = {
        membership,
        claim: membership === "member" ? "started" : "none",
        isPublished: membership === "member",
      };
      return oldHandshake(at + 1, { spans, revision, lead: id, voters: [id, ...partners], receiver });
    });
    const stops = handshakes.map((own, at) => {
      const conflictingPeer = {
        handshake: handshakes[1 - at],
        conflict: conflictOf(own, handshakes[1 - at]),
        known: own.receiver,
        hasWon: false,
        removedVoters: own.receiver.membership === "removed" ? [handshakes[1 - at].id] : [],
      };
      const facts = {
        kind: "conflict",
        own,
        voters: own.voters,
        hasLeader: true,
        branchPeers: [],
        conflictingPeers: [conflictingPeer],
      };
      return decideSplitBrain(facts).kind === "exit";
    });
    expect(stops[0]).toBe(!stops[1]);
  });
  await fc.assert(property, { numRuns: 1000 });
});
