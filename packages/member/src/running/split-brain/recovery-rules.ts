/**
 * Decides between two sides, of which an operator has recovered or restored at least one. `giving-way.ts` has the argument
 * why exactly one goes on. The first row that fits decides:
 *
 * | rule | situation | the loser |
 * | --- | --- | --- |
 * | `dropped` | an operator has seen its writes, and has kept the other side | joins |
 * | `removed` | it was recovered from a member that an operator has removed on the other side | stops |
 * | `contained` | the other side was recovered, and has all its writes | joins |
 * | `stopped` | it has stopped before, and the other side has not | stays stopped |
 * | `chosen` | an operator has kept the other side, but has not seen all its writes | stops |
 * | `rank` | both were recovered; it has no new writes, or the earlier recovery | stops |
 * | `written` | the other side was recovered, and has new writes | stops |
 * | `unwritten` | it was recovered and has no new writes, and the old members have a quorum | stops |
 * | `no-quorum` | it is the old side, and has no quorum now | waits, and may still get one |
 */
import { type LogIndex, noMember } from "@quorate/base";
import { isByOperator } from "@quorate/state";
import { type Handshake, isBlank, showsQuorum } from "../../asking/handshake.ts";
import { areBootstrappedApart, differAt, partingIndex, relationOf } from "../../asking/lineage.ts";
import type { DroppedLog } from "../../options.ts";
import type { DropRecord } from "../../records/recoveries.ts";

export type SideRule =
  | "dropped"
  | "removed"
  | "contained"
  | "stopped"
  | "chosen"
  | "rank"
  | "written"
  | "unwritten"
  | "no-quorum"
  /** Two clusters count the same machine as a member, but may be mere neighbours. So neither stops the other. */
  | "apart";

export type Fate = "joins" | "stops" | "waits";

export interface Ruling {
  readonly rule: SideRule;
  /** One of the two given cards. */
  readonly loser: Handshake;
  readonly outcome: Fate;
}

type Pair = readonly [Handshake, Handshake];

/** Returns the card for which `holds`, unless it holds for both. */
function onlyOne([a, b]: Pair, holds: (one: Handshake, other: Handshake) => boolean): Handshake | undefined {
  const ofA = holds(a, b);
  return ofA === holds(b, a) ? undefined : ofA ? a : b;
}

export const runsStart = ({ branch }: Handshake): boolean => branch.seedPeers !== undefined;
export const listsMember = ({ branch }: Handshake, { id }: Handshake): boolean =>
  branch.members.some((member) => member.id === id);
const isRecovered = ({ bootstrapIndex }: Handshake, at: LogIndex): boolean =>
  bootstrapIndex > 1 && bootstrapIndex >= at;

/** Returns the first entry that one log has and the other one may lack. */
export const partingOf = (a: Handshake, b: Handshake): LogIndex =>
  a.clusterId === b.clusterId ? partingIndex(a, b) : 1;

/** Tells whether a recovery has given up `other`, or would replace writes in its log that the command has not seen. */
function leavesBehind(recovered: Handshake, other: Handshake, at: LogIndex): boolean {
  if (recovered.bootstrapIndex <= other.bootstrapIndex) return false;
  // A member that is joining has not applied its own addition yet.
  if (recovered.branch.members.length > 0 && !listsMember(recovered, other) && listsMember(other, other)) return true;
  const wasCompared = recovered.branch.recovery?.survivors.includes(other.id) === true;
  return !wasCompared && other.branch.writtenAt >= at && differAt(recovered, other, at);
}

/** Returns where a recovery has parted two members with one cluster ID. Undefined if none has. */
export function partedByRecovery(a: Handshake, b: Handshake): LogIndex | undefined {
  if (a.clusterId !== b.clusterId || isBlank(a) || isBlank(b) || Math.max(a.bootstrapIndex, b.bootstrapIndex) <= 1)
    return undefined;
  const at = partingIndex(a, b);
  // Between members with etcd's flags, `--force-new-cluster` keeps its meaning.
  const counts = (one: Handshake): boolean =>
    isRecovered(one, at) && (runsStart(a) || runsStart(b) || (one.branch.recovery?.at ?? 0) >= at);
  if (relationOf(a, b).kind === "forked")
    return (counts(a) || counts(b)) && !areBootstrappedApart(a, b) ? at : undefined;
  return (counts(a) && leavesBehind(a, b, at)) || (counts(b) && leavesBehind(b, a, at)) ? at : undefined;
}

/** Tells whether the members can never be in one cluster with their present files. */
export const haveDiverged = (a: Handshake, b: Handshake): boolean =>
  a.clusterId !== b.clusterId || relationOf(a, b).kind === "forked" || partedByRecovery(a, b) !== undefined;

/** Tells whether both clusters have a member with the same name at the same URL. */
export function shareMachine(a: Handshake, b: Handshake): boolean {
  const names = new Map(a.branch.members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => [url, name])));
  return b.branch.members.some(({ name, peerUrls }) => name !== "" && peerUrls.some((url) => names.get(url) === name));
}

const calls = ({ branch: { seedPeers = [], members } }: Handshake, { peerUrls }: Handshake): boolean =>
  [...seedPeers, ...members.flatMap((member) => member.peerUrls)].some((url) => peerUrls.includes(url));

/** A later restore begins at a higher revision. 0 for a history that began empty. */
function restoredRevision({ spans: [first, second], revision }: Handshake): number {
  return first?.term === 1 && first.mark !== 0 ? second?.revision || revision : 0;
}

/** Tells whether `init --without` has named a member of `other`. The answer does not depend on `--peers`. */
const hasGivenUp = ({ branch }: Handshake, other: Handshake): boolean =>
  other.branch.members.some(({ peerUrls }) => peerUrls.some((url) => branch.evictedPeers.includes(url)));

/**
 * Returns the cluster that `quorate init --from` has put in the place of the other one. A restore for a test must not count.
 * So both call each other, or the operator has declared a member of the other one as gone.
 */
function restoredOf(pair: Pair): Handshake | undefined {
  const [a, b] = pair;
  const areSiblings = a.branch.ancestor !== undefined && a.branch.ancestor.clusterId === b.branch.ancestor?.clusterId;
  const restored =
    onlyOne(pair, (one, other) => one.branch.ancestor?.clusterId === other.clusterId) ??
    onlyOne(
      pair,
      (one, other) => (areSiblings || shareMachine(one, other)) && restoredRevision(one) > restoredRevision(other),
    );
  const old = pair.find((one) => one !== restored);
  if (restored === undefined || old === undefined) return undefined;
  return (calls(restored, old) && calls(old, restored)) || hasGivenUp(restored, old) ? restored : undefined;
}

/** Returns the choices about the cluster of `other` that an operator has made since the two have parted. */
const dropsAgainst = ({ branch }: Handshake, other: Handshake, at: LogIndex): DropRecord[] =>
  branch.drops.filter((drop) => drop.clusterId === other.clusterId && drop.at >= at);

/** Tells whether the operator has seen all writes of this member. */
export const covers = (log: DroppedLog, handshake: Handshake): boolean =>
  log.clusterId === handshake.clusterId &&
  handshake.bootstrapIndex <= log.bootstrapIndex &&
  (log.absent.includes(handshake.id) || partingIndex(log, handshake) > handshake.branch.writtenAt);

/** Tells whether a client has written since the first recovery or restore from `at` on. */
function hasNewWrites({ spans, branch }: Handshake, at: LogIndex): boolean {
  return branch.writtenAt > (spans.find((span) => span.from >= at && isByOperator(span))?.to ?? at - 1);
}

function lowerInRank(pair: Pair, at: LogIndex): Handshake {
  const numbers: readonly ((handshake: Handshake) => number | bigint)[] = [
    (handshake) => Number(hasNewWrites(handshake, at)),
    ({ branch }) => Number(branch.writtenAt >= at),
    ({ branch }) => branch.recovery?.wallMs ?? 0,
    ({ branch }) => branch.recovery?.by ?? 0n,
    ({ spans }) => spans.findLast(isByOperator)?.mark ?? 0,
  ];
  const [a, b] = pair;
  const lower = numbers.map((of) => onlyOne(pair, (one, other) => of(one) < of(other))).find(Boolean);
  return lower ?? (a.runId < b.runId ? a : b);
}

/** @param continued the only side that was recovered or restored. Undefined if both were. */
function byTable(pair: Pair, at: LogIndex, continued: Handshake | undefined): Ruling {
  const stops = (rule: SideRule, loser: Handshake | undefined): Ruling | undefined =>
    loser && { rule, loser, outcome: "stops" };
  const isChosen = (one: Handshake, other: Handshake): boolean => dropsAgainst(one, other, at).length > 0;
  const hasNoSay = (one: Handshake, other: Handshake): boolean => {
    const { recovery } = one.branch;
    return (
      recovery !== undefined &&
      recovery.at >= at &&
      other.branch.removedMembers.includes(recovery.by) &&
      !isChosen(one, other)
    );
  };
  const removed = stops("removed", onlyOne(pair, hasNoSay));
  if (removed !== undefined) return removed;
  const old = continued && pair.find((one) => one !== continued);
  if (old !== undefined && old.branch.writtenAt < at && continued?.branch.isStopped === false)
    return { rule: "contained", loser: old, outcome: "joins" };
  const stopped = onlyOne(pair, ({ branch }) => branch.isStopped);
  const passedOver = onlyOne(pair, (one, other) => isChosen(other, one));
  const earlier = stops("stopped", stopped) ?? stops("chosen", passedOver);
  if (earlier !== undefined) return earlier;
  if (continued === undefined || old === undefined)
    return { rule: "rank", loser: lowerInRank(pair, at), outcome: "stops" };
  if (hasNewWrites(continued, at)) return { rule: "written", loser: old, outcome: "stops" };
  // A follower may not have noticed yet that its leader has left.
  if (showsQuorum(old) && !old.branch.isQuorumDisconnected && old.lead !== continued.branch.recovery?.by)
    return { rule: "unwritten", loser: continued, outcome: "stops" };
  return { rule: "no-quorum", loser: old, outcome: "waits" };
}

/** The order of the cards does not matter. @returns undefined unless the members belong to two sides of one cluster. */
export function rulingOf(a: Handshake, b: Handshake): Ruling | undefined {
  if (!haveDiverged(a, b)) return undefined;
  const pair = [a, b] as const;
  const at = partingOf(a, b);
  const dropped = onlyOne(
    pair,
    (one, other) => !other.branch.isStopped && dropsAgainst(other, one, at).some((drop) => covers(drop, one)),
  );
  if (dropped !== undefined) return { rule: "dropped", loser: dropped, outcome: "joins" };
  if (a.clusterId === b.clusterId) {
    const recovered = onlyOne(pair, (one) => isRecovered(one, at));
    return partedByRecovery(a, b) === undefined ? undefined : byTable(pair, at, recovered);
  }
  if (!runsStart(a) || !runsStart(b)) return undefined;
  const restored = restoredOf(pair);
  if (restored !== undefined) return byTable(pair, at, restored);
  const leaderless = shareMachine(a, b) ? onlyOne(pair, ({ lead }) => lead === noMember) : undefined;
  return leaderless && { rule: "apart", loser: leaderless, outcome: "waits" };
}

/** Returns what becomes of `own`. Undefined if it goes on. */
export function outcomeOf(own: Handshake, other: Handshake): Fate | undefined {
  const ruling = rulingOf(own, other);
  return ruling?.loser === own ? ruling.outcome : undefined;
}

/** Tells whether the table decides between these members, in the place of the rules for accidents. */
export const isRecoverySplit = (a: Handshake, b: Handshake): boolean => (rulingOf(a, b)?.rule ?? "apart") !== "apart";

/** Tells whether `handshake` has taken a write of a client since it has parted from `other`. */
export const hasDivergentWrites = (handshake: Handshake, other: Handshake): boolean =>
  handshake.branch.writtenAt >= partingOf(handshake, other);
