/**
 * Tells which branch loses after an operator has recovered or restored one. These are the conditions of part R of the
 * table in `decide.ts`.
 *
 * A recovery assumes that the silent members are lost, but they may only be partitioned. Suppose that an operator
 * recovers a partitioned standby as a drill, while m1, m2 and m3 commit a write. If the recovered branch always won,
 * the drill would stop production when the partition ends.
 *
 * So the writes decide. If no client has written to the standby, the standby stops (`unwritten`). If a client has, m1,
 * m2 and m3 stop, and keep their files (`written`). Old members join the new branch automatically only if it has all
 * their writes (`contained`), or an operator has agreed to drop them (`dropped`).
 *
 * The price is that a stopped branch serves no clients until an operator chooses with `quorate recover --keep`.
 *
 * Each condition tells whether `one` loses against `other`. `at` is the fork point: the first entry that their logs may
 * not share.
 */
import { type LogIndex, noMember } from "@quorate/base";
import { isByOperator } from "@quorate/state";
import type { DropRecord } from "@quorate/datadir";
import { type Handshake, showsQuorum } from "../../peer-rpc/handshake.ts";
import { covers, isRecovered, partedByRecovery, runsStart, shareMachine } from "../handshake/divergence.ts";
import type { HandshakeFields } from "../handshake/fields.ts";

/**
 * - `new`: an operator has recovered or restored this branch, and the other one is `old`.
 * - `both-new`: an operator has recovered both.
 * - `neighbour`: two clusters count the same machine as a member, but nothing shows that one has replaced the other.
 * - `unrelated`: none of these.
 */
export type BranchRole = "old" | "new" | "both-new" | "neighbour" | "unrelated";

type Restorable = HandshakeFields<
  "clusterId" | "peerUrls" | "spans" | "revision" | "ancestor" | "members" | "seedPeers" | "evictedPeers"
>;

/** Returns the one of `a` and `b` for which `holds`, unless it holds for both. */
export function onlyOne<T>(a: T, b: T, holds: (one: T, other: T) => boolean): T | undefined {
  const ofA = holds(a, b);
  return ofA === holds(b, a) ? undefined : ofA ? a : b;
}

const calls = (
  { branch: { seedPeers = [], members } }: HandshakeFields<"seedPeers" | "members">,
  { peerUrls }: HandshakeFields<"peerUrls">,
): boolean => [...seedPeers, ...members.flatMap((member) => member.peerUrls)].some((url) => peerUrls.includes(url));

/** Returns the revision at which a restored timeline began, or 0 if it began empty. A later restore begins higher. */
function restoredRevision({ spans: [first, second], revision }: HandshakeFields<"spans" | "revision">): number {
  return first?.term === 1 && first.mark !== 0 ? second?.revision || revision : 0;
}

/** Tells whether `init --without` has named a member of `other`. The answer does not depend on `--peers`. */
const hasEvicted = ({ branch }: HandshakeFields<"evictedPeers">, other: HandshakeFields<"members">): boolean =>
  other.branch.members.some(({ peerUrls }) => peerUrls.some((url) => branch.evictedPeers.includes(url)));

/** Tells whether `one` was restored from a backup of the cluster of `other`. */
const isRestoredFrom = (one: HandshakeFields<"ancestor">, other: HandshakeFields<"clusterId">): boolean =>
  one.branch.ancestor?.clusterId === other.clusterId;

/** Tells whether `one` comes from a later restore than `other`, for the same cluster or on one of the same machines. */
function isRestoredLater(one: Restorable, other: Restorable): boolean {
  const { ancestor } = one.branch;
  // An operator has restored backups of one cluster twice, for example with another `--to-time`.
  const areSiblings = ancestor !== undefined && ancestor.clusterId === other.branch.ancestor?.clusterId;
  // A snapshot of etcd does not name its cluster. Then only a shared machine relates the two.
  return (areSiblings || shareMachine(one, other)) && restoredRevision(one) > restoredRevision(other);
}

/**
 * Returns the one of `a` and `b` that `quorate init --from` has created to replace the other, or undefined.
 *
 * The origin of the data does not show that, because a drill restores the same backup next to a cluster that must keep
 * serving. So the addresses must show it too.
 */
function restoredOf(a: Restorable, b: Restorable): Restorable | undefined {
  const restored = onlyOne(a, b, isRestoredFrom) ?? onlyOne(a, b, isRestoredLater);
  if (restored === undefined) return undefined;
  const old = restored === a ? b : a;
  // Each lists the other as a seed peer or a member. The old cluster does not list the machines of a drill.
  const callEachOther = calls(restored, old) && calls(old, restored);
  // m3 was down during the restore, so the operator has passed `--without m3`. Now m3 returns with the old data.
  const wasLeftOut = hasEvicted(restored, old);
  return callEachOther || wasLeftOut ? restored : undefined;
}

/** Returns the roles of `a` and of `b`, which have diverged. */
export function rolesOf(a: Handshake, b: Handshake, at: LogIndex): readonly [BranchRole, BranchRole] {
  if (a.clusterId === b.clusterId) {
    if (partedByRecovery(a, b) === undefined) return ["unrelated", "unrelated"];
    const recovered = onlyOne(a, b, (one) => isRecovered(one, at));
    if (recovered === undefined) return ["both-new", "both-new"];
    return recovered === a ? ["new", "old"] : ["old", "new"];
  }
  if (!runsStart(a) || !runsStart(b)) return ["unrelated", "unrelated"];
  const restored = restoredOf(a, b);
  if (restored !== undefined) return restored === a ? ["new", "old"] : ["old", "new"];
  return shareMachine(a, b) ? ["neighbour", "neighbour"] : ["unrelated", "unrelated"];
}

/** Returns the choices against the cluster of `dropped` that an operator has made since the fork point. */
const dropsAgainst = (
  dropped: HandshakeFields<"clusterId">,
  kept: HandshakeFields<"drops">,
  at: LogIndex,
): DropRecord[] => kept.branch.drops.filter((drop) => drop.clusterId === dropped.clusterId && drop.at >= at);

/** Tells whether a client has written since the first recovery or restore from `at` on. */
const hasNewWrites = ({ spans, branch }: HandshakeFields<"spans" | "writtenAt">, at: LogIndex): boolean =>
  branch.writtenAt > (spans.find((span) => span.from >= at && isByOperator(span))?.to ?? at - 1);

/** Rule `dropped`: an operator has seen all writes of `one`, and has kept the branch of `other`. */
export const isDropped = (
  one: HandshakeFields<"clusterId" | "id" | "bootstrapIndex" | "spans" | "writtenAt">,
  other: HandshakeFields<"isStopped" | "drops">,
  at: LogIndex,
): boolean => !other.branch.isStopped && dropsAgainst(one, other, at).some((drop) => covers(drop, one));

/** Rule `removed`: `one` was recovered from a member that an operator had removed. */
export function isFromRemovedMember(
  one: HandshakeFields<"recovery" | "drops">,
  other: HandshakeFields<"clusterId" | "removedMembers">,
  at: LogIndex,
): boolean {
  const { recovery } = one.branch;
  if (recovery === undefined || recovery.at < at) return false;
  return other.branch.removedMembers.includes(recovery.by) && !isChosenAgainst(other, one, at);
}

/** Rule `contained`: `other` has all client writes of `one`, and has not stopped. */
export const isContained = (
  one: HandshakeFields<"writtenAt">,
  other: HandshakeFields<"isStopped">,
  at: LogIndex,
): boolean => one.branch.writtenAt < at && !other.branch.isStopped;

/** Rule `stopped`: `one` has already stopped serving. */
export const hasStopped = (one: HandshakeFields<"isStopped">): boolean => one.branch.isStopped;

/** Rule `chosen`: an operator has kept the branch of `other`. */
export const isChosenAgainst = (
  one: HandshakeFields<"clusterId">,
  other: HandshakeFields<"drops">,
  at: LogIndex,
): boolean => dropsAgainst(one, other, at).length > 0;

type Ranked = HandshakeFields<"runId" | "spans" | "writtenAt" | "recovery">;

/**
 * Rule `rank`: compares two recovered branches. The first value that differs decides; the last three only break a tie.
 */
export function isLowerRecovery(one: Ranked, other: Ranked, at: LogIndex): boolean {
  const values: readonly ((member: Ranked) => number | bigint | string)[] = [
    (member) => Number(hasNewWrites(member, at)),
    ({ branch }) => Number(branch.writtenAt >= at),
    ({ branch }) => branch.recovery?.wallMs ?? 0,
    ({ branch }) => branch.recovery?.by ?? 0n,
    ({ spans }) => spans.findLast(isByOperator)?.mark ?? 0,
    ({ runId }) => runId,
  ];
  const deciding = values.find((of) => of(one) !== of(other));
  return deciding !== undefined && deciding(one) < deciding(other);
}

/** Rule `written`: a client has written to `other` since its recovery or restore. */
export const isOtherWritten = (_one: unknown, other: HandshakeFields<"spans" | "writtenAt">, at: LogIndex): boolean =>
  hasNewWrites(other, at);

/**
 * Rule `unwritten`: the old branch still has a quorum. The recovered member does not count as its leader, because a
 * follower may not have noticed yet that this leader has left.
 */
export const hasOtherQuorum = (
  one: HandshakeFields<"recovery">,
  other: HandshakeFields<"id" | "lead" | "voters" | "isQuorumDisconnected">,
): boolean => showsQuorum(other) && !other.branch.isQuorumDisconnected && other.lead !== one.branch.recovery?.by;

/** Rule `apart`: of two clusters that share a machine, the one without a leader waits. */
export const isLeaderless = ({ lead }: HandshakeFields<"lead">): boolean => lead === noMember;
