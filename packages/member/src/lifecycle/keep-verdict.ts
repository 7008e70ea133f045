/** Decides from the reports of all machines what `quorate recover --keep` does. */
import { isCopyReason } from "@quorate/api";
import { compareIds, hexId, type MemberId } from "@quorate/base";
import { byNewestLog, type Card, isEmpty } from "../asking/card.ts";
import { type At, ofKind, type Opposite } from "../asking/reports.ts";
import { type Side, stoppedReason } from "../asking/side.ts";
import type { DroppedLog, RemoteMember } from "../options.ts";
import { areOpposed, covers, isForTable, listsMember, shareMachine } from "../running/identity/sides-verdict.ts";
import { hiddenMember, type RecoveryPlan, type Survivor } from "./recover-verdict.ts";

/** A member of a side that is dropped. Without `url`, it has not answered, and the kept side remembers it. */
export type Leaver = Opposite & { readonly url?: string };

export interface KeepPlan {
  readonly kind: "keep";
  /** The members of the kept side that answer. The newest log is first. */
  readonly kept: readonly [Survivor, ...Survivor[]];
  readonly leaving: readonly Leaver[];
  /** Members of the other side whose logs nobody has seen. */
  readonly unseen: readonly Side["members"][number][];
  readonly dropped: readonly DroppedLog[];
  /** Undefined if the kept side serves, and its revision has jumped past that of the other one. */
  readonly recovery: RecoveryPlan | undefined;
}

export type KeepVerdict =
  | KeepPlan
  | { readonly kind: "unknown-member" | "ambiguous" | "no-choice" | "no-data"; readonly members: readonly Survivor[] }
  | { readonly kind: "hidden"; readonly member: RemoteMember };

/** A drop names the end of a lineage. A member that is further behind needs no choice, or waits for another one. */
const droppedSpansMax = 16;

const isIntact = ({ fence }: Card): boolean => fence === undefined || fence === stoppedReason;
const isUsable = (card: Card): boolean => isIntact(card) || isCopyReason(card.fence ?? "");

/** Of equal logs, that of the leader goes first, because it may still grow. */
const bestFirst = ({ card: a }: Survivor, { card: b }: Survivor): number =>
  byNewestLog(a, b) ||
  Number(b.lead === b.id) - Number(a.lead === a.id) ||
  Number(b.voters.includes(b.id)) - Number(a.voters.includes(a.id)) ||
  compareIds(a.id, b.id);

/** Tells whether each quorum of the voters of `card` has one of `seen`. Then they have all that was committed. */
function meetEachQuorum({ clusterId, voters, laterVoters, isJoint }: Card, seen: readonly Card[]): boolean {
  const isSeen = (id: MemberId): boolean =>
    seen.some((one) => one.id === id && one.clusterId === clusterId && isIntact(one));
  return !isJoint && [voters, laterVoters].every((ids) => 2 * ids.filter(isSeen).length >= ids.length);
}

const unseenOf = ({ side }: Card, seen: readonly Card[]): Side["members"] =>
  side.members.filter(
    ({ id, peerUrls }) => !seen.some((one) => one.id === id || one.peerUrls.join() === peerUrls.join()),
  );

function droppedLogs(kept: readonly Card[], leaving: readonly Leaver[]): DroppedLog[] {
  const cards = leaving.map(({ card }) => card).toSorted(byNewestLog);
  // A member that is off may have written since it was heard, unless it had stopped. A member of the kept side is no
  // witness, because it may have been recovered from an older copy of its files.
  const final = leaving.flatMap(({ card, url }) => (url !== undefined || card.side.isStopped ? card : []));
  const logs: DroppedLog[] = [];
  for (const card of cards) {
    if (logs.some((log) => covers(log, card))) continue;
    const { clusterId, foundedAt, spans } = card;
    const absent = meetEachQuorum(card, final) ? unseenOf(card, [...kept, ...cards]).map(({ id }) => id) : [];
    // Each entry that it has not applied may be one more revision on another member.
    const revision = Math.max(...cards.map((one) => one.revision + one.lastIndex - one.applied));
    logs.push({ clusterId, foundedAt, revision, spans: spans.slice(-droppedSpansMax), absent });
  }
  return logs;
}

function recoveryOfSide(
  kept: KeepPlan["kept"],
  leaving: readonly Leaver[],
  dropped: readonly DroppedLog[],
): RecoveryPlan {
  const [from] = kept;
  const cards = kept.map(({ card }) => card);
  const isLeaving = ({ id, peerUrls }: RemoteMember): boolean =>
    leaving.some(({ card }) => card.id === id || card.peerUrls.join() === peerUrls.join());
  const absent = from.members.filter(({ id }) => !cards.some((card) => card.id === id));
  const missing = meetEachQuorum(from.card, cards) ? absent.filter(isLeaving) : absent;
  return { kind: "force", from, survivors: kept, trusted: [], missing, waiting: [], badges: [], dropped };
}

/** A cluster with another ID is dropped only if it has met the kept one as a side, or has taken one of its machines. */
const isOtherSide = (kept: Card, other: Card): boolean =>
  areOpposed(kept, other) &&
  (kept.clusterId === other.clusterId || shareMachine(kept, other) || isForTable(kept, other));

/** @param wanted the name, the ID or a peer URL of a member. */
export function decideKeep(wanted: string, reports: readonly At[]): KeepVerdict {
  const members = ofKind(reports, "member").toSorted(bestFirst);
  const named = members.filter(({ card }) => [card.name, hexId(card.id), ...card.peerUrls].includes(wanted));
  const [chosen] = named;
  if (chosen === undefined) return { kind: "unknown-member", members };
  if (named.some(({ card }) => areOpposed(card, chosen.card))) return { kind: "ambiguous", members: named };
  // A disk that has taken the place of a lost one goes on only if its side has no other.
  const best = members.find(({ card }) => !areOpposed(card, chosen.card) && isUsable(card)) ?? chosen;
  if (isEmpty(chosen.card) || !listsMember(best.card, best.card)) return { kind: "no-data", members: named };
  const stays = ({ card }: Survivor): boolean =>
    card.id !== best.card.id && !areOpposed(card, best.card) && isUsable(card) && listsMember(best.card, card);
  const kept = [best, ...members.filter(stays)] as const;
  // The operator agrees only to writes that the command can show.
  const remembered = kept.flatMap(({ opposites }) => opposites).filter(({ stake }) => stake !== undefined);
  const leaving = [...members, ...remembered.toSorted((a, b) => byNewestLog(a.card, b.card))]
    .filter((one, at, all) => all.findIndex(({ card }) => card.peerUrls.join() === one.card.peerUrls.join()) === at)
    .filter(({ card }) => isOtherSide(best.card, card));
  if (leaving.length === 0 && !kept.some(({ card }) => card.side.isStopped)) return { kind: "no-choice", members };

  const cards = kept.map(({ card }) => card);
  const dropped = droppedLogs(cards, leaving);
  const seen = [...cards, ...leaving.map(({ card }) => card)];
  const unseen = [...new Map(leaving.flatMap(({ card }) => unseenOf(card, seen)).map((one) => [one.id, one])).values()];
  const plan = {
    kind: "keep",
    kept,
    leaving,
    dropped,
    unseen: unseen.filter(({ id }) => !best.members.some((one) => one.id === id)),
  } as const;
  if (best.isConfirmed && dropped.every(({ revision }) => revision < best.compactRevision))
    return { ...plan, recovery: undefined };
  const hidden = hiddenMember(kept, members);
  return hidden === undefined
    ? { ...plan, recovery: recoveryOfSide(kept, leaving, dropped) }
    : { kind: "hidden", member: hidden };
}
