/** Decides from the reports of all machines what `quorate recover --keep` does. */
import { compareIds, hexId, type MemberId } from "@quorate/base";
import {
  type ReportFromUrl,
  type Branch,
  byNewestLog,
  covers,
  type DivergedMember,
  type Handshake,
  haveDiverged,
  isEmpty,
  isRecoverySplit,
  listsMember,
  ofKind,
  shareMachine,
} from "@quorate/member";
import type { DroppedLog, RemoteMember } from "@quorate/datadir";
import { hiddenMember, type RecoveryPlan, type Survivor } from "./recover-decision.ts";

/** A member of a branch that is dropped. Without `url`, it has not answered, and the kept branch remembers it. */
export type LeavingMember = DivergedMember & { readonly url?: string };

export interface KeepPlan {
  readonly kind: "keep";
  /** The members of the kept branch that answer. The newest log is first. */
  readonly kept: readonly [Survivor, ...Survivor[]];
  readonly leaving: readonly LeavingMember[];
  /** Members of the other branch whose logs nobody has seen. */
  readonly unseen: readonly Branch["members"][number][];
  readonly dropped: readonly DroppedLog[];
  /** Undefined if the kept branch serves, and its revision has jumped past that of the other one. */
  readonly recovery: RecoveryPlan | undefined;
  /** The machines that run no member. Damaged files there may hold writes of either branch, which nobody can list. */
  readonly waiting: RecoveryPlan["waiting"];
}

export type KeepDecision =
  | KeepPlan
  | { readonly kind: "unknown-member" | "ambiguous" | "no-choice" | "no-data"; readonly members: readonly Survivor[] }
  | { readonly kind: "hidden"; readonly member: RemoteMember };

/**
 * How many of its newest spans a dropped log records. A member that is further behind needs no choice, or waits for
 * another choice.
 */
const droppedSpansMax = 16;

const isIntact = ({ fenceKind }: Handshake): boolean => fenceKind === undefined || fenceKind === "stopped";
const isUsable = (handshake: Handshake): boolean => isIntact(handshake) || handshake.fenceKind === "copy";

/** Sorts the newest log first. Of equal logs, the leader's goes first, because it may still grow. */
const bestFirst = ({ handshake: a }: Survivor, { handshake: b }: Survivor): number =>
  byNewestLog(a, b) ||
  Number(b.lead === b.id) - Number(a.lead === a.id) ||
  Number(b.voters.includes(b.id)) - Number(a.voters.includes(a.id)) ||
  compareIds(a.id, b.id);

/** Tells whether each quorum of the voters of `handshake` has one of `seen`. Then they have all that was committed. */
function meetEachQuorum({ clusterId, voters, laterVoters, isJoint }: Handshake, seen: readonly Handshake[]): boolean {
  const isSeen = (id: MemberId): boolean =>
    seen.some((one) => one.id === id && one.clusterId === clusterId && isIntact(one));
  return !isJoint && [voters, laterVoters].every((ids) => 2 * ids.filter(isSeen).length >= ids.length);
}

const unseenOf = ({ branch }: Handshake, seen: readonly Handshake[]): Branch["members"] =>
  branch.members.filter(
    ({ id, peerUrls }) => !seen.some((one) => one.id === id || one.peerUrls.join() === peerUrls.join()),
  );

function droppedLogs(kept: readonly Handshake[], leaving: readonly LeavingMember[]): DroppedLog[] {
  const handshakes = leaving.map(({ handshake }) => handshake).toSorted(byNewestLog);
  // A member that is off may have written since it was heard, unless it had stopped. A member of the kept branch is no
  // witness, because it may have been recovered from an older copy of its files.
  const final = leaving.flatMap(({ handshake, url }) =>
    url !== undefined || handshake.branch.isStopped ? handshake : [],
  );
  const logs: DroppedLog[] = [];
  for (const handshake of handshakes) {
    if (logs.some((log) => covers(log, handshake))) continue;
    const { clusterId, bootstrapIndex, spans } = handshake;
    const absent = meetEachQuorum(handshake, final)
      ? unseenOf(handshake, [...kept, ...handshakes]).map(({ id }) => id)
      : [];
    // Each entry that a member has not applied may be one more revision on another member.
    const revision = Math.max(...handshakes.map((one) => one.revision + one.lastIndex - one.applied));
    logs.push({ clusterId, bootstrapIndex, revision, spans: spans.slice(-droppedSpansMax), absent });
  }
  return logs;
}

function recoveryOfBranch(
  kept: KeepPlan["kept"],
  leaving: readonly LeavingMember[],
  dropped: readonly DroppedLog[],
): RecoveryPlan {
  const [from] = kept;
  const handshakes = kept.map(({ handshake }) => handshake);
  const isLeaving = ({ id, peerUrls }: RemoteMember): boolean =>
    leaving.some(({ handshake }) => handshake.id === id || handshake.peerUrls.join() === peerUrls.join());
  const absent = from.members.filter(({ id }) => !handshakes.some((handshake) => handshake.id === id));
  const missing = meetEachQuorum(from.handshake, handshakes) ? absent.filter(isLeaving) : absent;
  return { kind: "force", from, survivors: kept, trusted: [], missing, waiting: [], runIds: [], dropped };
}

/** A cluster with another ID is dropped only if it has met the kept one as a branch, or has taken one of its machines. */
const isOtherBranch = (kept: Handshake, other: Handshake): boolean =>
  haveDiverged(kept, other) &&
  (kept.clusterId === other.clusterId || shareMachine(kept, other) || isRecoverySplit(kept, other));

/** @param wanted the name, the ID or a peer URL of a member. */
export function decideKeep(wanted: string, reports: readonly ReportFromUrl[]): KeepDecision {
  const members = ofKind(reports, "member").toSorted(bestFirst);
  const named = members.filter(({ handshake }) =>
    [handshake.name, hexId(handshake.id), ...handshake.peerUrls].includes(wanted),
  );
  const [chosen] = named;
  if (chosen === undefined) return { kind: "unknown-member", members };
  if (named.some(({ handshake }) => haveDiverged(handshake, chosen.handshake)))
    return { kind: "ambiguous", members: named };
  // A disk that has replaced a lost one goes on only if its branch has no other.
  const best =
    members.find(({ handshake }) => !haveDiverged(handshake, chosen.handshake) && isUsable(handshake)) ?? chosen;
  if (isEmpty(chosen.handshake) || !listsMember(best.handshake, best.handshake))
    return { kind: "no-data", members: named };
  const stays = ({ handshake }: Survivor): boolean =>
    handshake.id !== best.handshake.id &&
    !haveDiverged(handshake, best.handshake) &&
    isUsable(handshake) &&
    listsMember(best.handshake, handshake);
  const kept = [best, ...members.filter(stays)] as const;
  // The operator agrees only to writes that the command can show.
  const remembered = kept
    .flatMap(({ divergedMembers }) => divergedMembers)
    .filter(({ divergentWrites }) => divergentWrites !== undefined);
  const leaving = [...members, ...remembered.toSorted((a, b) => byNewestLog(a.handshake, b.handshake))]
    .filter(
      (one, at, all) =>
        all.findIndex(({ handshake }) => handshake.peerUrls.join() === one.handshake.peerUrls.join()) === at,
    )
    .filter(({ handshake }) => isOtherBranch(best.handshake, handshake));
  if (leaving.length === 0 && !kept.some(({ handshake }) => handshake.branch.isStopped))
    return { kind: "no-choice", members };

  const handshakes = kept.map(({ handshake }) => handshake);
  const dropped = droppedLogs(handshakes, leaving);
  const seen = [...handshakes, ...leaving.map(({ handshake }) => handshake)];
  const unseen = [
    ...new Map(leaving.flatMap(({ handshake }) => unseenOf(handshake, seen)).map((one) => [one.id, one])).values(),
  ];
  const plan = {
    kind: "keep",
    kept,
    leaving,
    dropped,
    unseen: unseen.filter(({ id }) => !best.members.some((one) => one.id === id)),
    waiting: ofKind(reports, "waiting"),
  } as const;
  if (best.isConfirmed && dropped.every(({ revision }) => revision < best.compactRevision))
    return { ...plan, recovery: undefined };
  const hidden = hiddenMember(kept, members);
  return hidden === undefined
    ? { ...plan, recovery: recoveryOfBranch(kept, leaving, dropped) }
    : { kind: "hidden", member: hidden };
}
