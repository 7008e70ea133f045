import { expect, test } from "vitest";
import { bareBranch } from "../../testing/handshakes.ts";
import { isOutranked } from "./accident-rules.ts";
import { decideSplitBrain } from "./decide.ts";

const disk = { name: "d", generation: 0 };
const handshake = (id, more = {}) => ({
  ...{ id, disk, peerUrls: ["here"], voters: [1n, 2n, 3n], lead: 0n, lastTerm: 2 },
  ...{ revision: 10, hasWrites: true, bootstrapIndex: 0, spans: [], branch: bareBranch(0), ...more },
});
const unwritten = { revision: 1, hasWrites: false };
const empty = { ...unwritten, lastTerm: 1 };
const alone = { voters: [1n] };
const restored = { bootstrapIndex: 1, revision: 5 };
const restoredAndUsed = { ...restored, spans: [{ term: 2, revision: 4 }] };
const quorum = { lead: 4n };
const more = { revision: 20 };
const less = { revision: 3 };

/** By default, the conflicting peer is the voter 2 after a fork, and has no quorum. */
const conflictingPeer = ({
  id = 2n,
  receiver = {},
  conflict = {},
  known = {},
  hasWon = false,
  removedVoters = [],
  ...fields
} = {}) => ({
  handshake: handshake(id, {
    receiver: { membership: "member", claim: "started", isPublished: true, ...receiver },
    ...fields,
  }),
  conflict: { forkedAt: 1, ...conflict },
  known: { membership: "member", claim: "started", ...known },
  hasWon,
  removedVoters,
});
const unknown = { membership: "unknown", claim: "none", isPublished: false };
const apart = { isOtherCluster: true };
const stranger = (fields) => conflictingPeer({ id: 4n, voters: [1n, 4n, 5n], known: unknown, ...fields });
const neighbour = (fields) =>
  stranger({ voters: [9n, 4n, 5n], conflict: apart, receiver: { ...unknown, claim: "started" }, ...fields });
const witness = (fields) => conflictingPeer({ conflict: { forkedAt: undefined, isOwnDiskLost: true }, ...fields });
const remover = (hasCommonPast) =>
  conflictingPeer({ receiver: { ...unknown, membership: "removed" }, conflict: { isForcedOut: true, hasCommonPast } });
const single = (fields) =>
  conflictingPeer({
    voters: [2n],
    lead: 2n,
    receiver: unknown,
    conflict: apart,
    known: { claim: "awaited" },
    ...fields,
  });
const initial = (fields) =>
  stranger({ conflict: apart, receiver: { claim: "awaited", isPublished: false }, ...fields });
const knowsCopyAt = (url, copyGeneration = 1) => ({
  branchPeers: [handshake(2n, { receiver: { disk: { ...disk, copyGeneration }, peerUrls: [url] } })],
});
const knowsRemoval = { branchPeers: [handshake(2n, { receiver: { membership: "removed", peerUrls: [] } })] };
const led = { hasLeader: true };
const rejoin = { mayRejoin: true };

test.each([
  ["meets nobody", {}, [], {}, "stay"],
  ["has moved", {}, [], knowsCopyAt("there"), "moved"],
  ["has only another URL", {}, [], knowsCopyAt("there", 0), "stay"],
  ["is an older copy at its own URL", {}, [], knowsCopyAt("here"), "stay"],
  ["is an older copy before member update", {}, [], { ...knowsCopyAt("there"), storedUrls: ["there"] }, "stay"],
  ["was alone, and has been removed since", alone, [], knowsRemoval, "replaced"],
  ["can ask voters about its removal", {}, [], knowsRemoval, "stay"],
  ["was wiped", empty, [witness()], {}, "stay fenced"],
  ["was wiped, and both others know it", empty, [witness(), witness({ id: 3n })], {}, "outnumbered fenced"],
  ["may rejoin, but finds no quorum", empty, [witness(), witness({ id: 3n })], rejoin, "stay fenced"],
  ["may rejoin a quorum", empty, [witness(quorum)], rejoin, "rejoin fenced"],
  ["may rejoin under another ID", { ...alone, ...unwritten }, [neighbour(quorum)], rejoin, "rejoin"],
  ["was forced out", more, [remover(true)], led, "forced-out"],
  ["was forced out, but may have a successor", empty, [remover(true)], { ...rejoin, mayHaveSuccessor: true }, "stay"],
  ["was removed only in the timeline before a restore", restoredAndUsed, [remover(false)], led, "stay"],
  ["was removed, and has bootstrapped again", unwritten, [remover(false)], led, "forced-out fenced"],
  ["is alone and claimed by a quorum", { ...alone, ...more }, [stranger(quorum)], led, "claimed fenced"],
  ["is alone and claimed by a member with more", alone, [stranger(more)], led, "claimed fenced"],
  ["is alone and claimed by an older stray", alone, [stranger(less)], led, "stay"],
  ["is alone and claimed by a stray learner", alone, [stranger({ ...less, ...quorum, id: 6n })], led, "stay"],
  ["is alone under a new token", { ...alone, ...unwritten }, [neighbour()], led, "claimed"],
  ["is joining at the address of an older cluster", { ...empty, voters: [] }, [neighbour(quorum)], rejoin, "stay"],
  [
    "lacks the writes of its cluster, and is claimed by a stray",
    unwritten,
    [stranger()],
    { branchPeers: [handshake(2n)] },
    "stay",
  ],
  ["is called because of a typo", alone, [neighbour({ ...quorum, ...more, receiver: unknown })], led, "stay"],
  ["was restored alone next to its cluster", { ...alone, ...restored }, [stranger()], led, "claimed"],
  ["serves a restored backup, and meets a stray", { ...alone, ...restoredAndUsed }, [stranger()], led, "stay"],
  [
    "was forced, and the old quorum is ending",
    { ...alone, bootstrapIndex: 9 },
    [stranger({ ...quorum, ...more, conflict: { hasCommonPast: true }, removedVoters: [5n] })],
    led,
    "stay",
  ],
  ["has a quorum, and is claimed by a stray", {}, [stranger(more)], led, "stay"],
  ["is claimed by a higher quorum", {}, [stranger({ ...quorum, ...more })], led, "claimed"],
  ["is claimed by a lower quorum", {}, [stranger({ ...quorum, ...less })], led, "stay"],
  ["has the old address of an unrelated cluster", {}, [neighbour({ ...quorum, ...more })], led, "stay"],
  ["is told of a higher quorum", {}, [stranger({ ...quorum, ...more, receiver: unknown })], led, "outranked"],
  [
    "restarts next to the conflicting peer that has won",
    {},
    [stranger({ ...more, receiver: unknown, hasWon: true })],
    {},
    "outranked",
  ],
  ["claims a member that runs alone", {}, [single({ ...more, known: {} })], led, "stay"],
  ["would bootstrap next to a member with data", empty, [single()], {}, "stay fenced"],
  ["is late for a cluster with a stray", empty, [single()], { branchPeers: [handshake(3n)] }, "stay"],
  ["has bootstrapped next to a member with data", unwritten, [single()], led, "outranked fenced"],
  ["awaits a member that has started alone", {}, [single(unwritten)], led, "stay"],
  ["is alone with data, and awaited by an empty cluster", alone, [initial({ ...quorum, ...unwritten })], led, "stay"],
  ["is alone, and awaited by a cluster with data", { ...alone, ...unwritten }, [initial()], led, "outranked fenced"],
  ["has lost one voter to a fork", {}, [conflictingPeer()], {}, "stay"],
  ["has lost two voters to a fork", {}, [conflictingPeer(), conflictingPeer({ id: 3n })], {}, "outnumbered"],
  ["has two empty voters", {}, [conflictingPeer(empty), conflictingPeer({ id: 3n, ...empty })], {}, "stay"],
])("the decision for a member that %s", (...[, fields, conflictingPeers, facts, expected]) => {
  const own = handshake(1n, fields);
  const { kind, rule, fencedBy } = decideSplitBrain({
    kind: "conflict",
    own,
    voters: own.voters,
    storedUrls: ["here"],
    branchPeers: [],
    conflictingPeers,
    ...facts,
  });
  expect(`${rule ?? kind}${fencedBy === undefined ? "" : " fenced"}`).toBe(expected);
});

test("both branches rank two timelines alike: writes, then intent, then revision, then voters", () => {
  const marked = { spans: [{ markIndex: 4, mark: 7 }] };
  const ascending = [unwritten, restored, less, alone, {}, marked, more, restoredAndUsed].map((fields) =>
    handshake(1n, fields),
  );
  for (const [at, own] of ascending.entries()) {
    const outranked = ascending.map((other) => isOutranked(own, other, { forkedAt: 1 }));
    expect(outranked).toEqual(ascending.map((_other, i) => i > at));
  }
});
