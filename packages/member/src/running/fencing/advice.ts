/** What a member tells its operator about other disks and histories. No advice destroys the last copy of a write. */
import { type Action, fenceKindOf, lastResortText, recoverCommand, remedyFor, withoutMissing } from "@quorate/api";
import { hexId, type LogIndex, type MemberId } from "@quorate/base";
import { handshakeHolder } from "../../asking/handshake-holders.ts";
import { type Handshake, isBlank, isEmpty } from "../../asking/handshake.ts";
import { lastCommonRevision } from "../../asking/lineage.ts";
import { adviseOther, adviseSelf } from "../../data-dir/own-machine.ts";
import type { MemberOptions } from "../../options.ts";
import type { CoreContext } from "../core-context.ts";
import type { Conflict } from "../handshake/conflict.ts";
import type { PeerState } from "../handshake/peer-state.ts";
import { keysAfter, keysText } from "../split-brain/divergent-writes.ts";

/** A member with which this one is in conflict. */
export interface Opponent {
  readonly handshake: Handshake;
  readonly conflict: Conflict;
}

const labelOf = (id: MemberId, name: string): string => (name === "" ? hexId(id) : `${name} (${hexId(id)})`);

export const labelsOf = ({ membership }: CoreContext, ids: readonly MemberId[]): string =>
  ids.map((id) => labelOf(id, membership.get(id)?.name ?? "")).join(", ");

export const rivalNames = (opponents: readonly Opponent[]): string =>
  opponents.map(({ handshake }) => labelOf(handshake.id, handshake.name)).join(", ");

/** Says which writes of this member the history of `other` lacks. */
export function ownWrites(
  context: CoreContext,
  own: Handshake,
  other: Handshake,
  forkedAt: LogIndex | undefined,
): string {
  const { dataDir } = context.options;
  if (isEmpty(own)) return `--data-dir ${dataDir} holds no write.`;
  const common = forkedAt === undefined || forkedAt <= 1 ? 0 : lastCommonRevision(own, other, forkedAt);
  const unapplied = own.lastIndex - Math.max(own.applied, (forkedAt ?? 1) - 1);
  const tail = unapplied > 0 ? ` Its log has ${unapplied} later entries, which may have been acknowledged too.` : "";
  if (own.revision <= Math.max(common, 1)) return `This member has applied no write that the other side lacks.${tail}`;
  const which =
    common === 0
      ? `The other side may lack any write of this member up to revision ${own.revision}`
      : `The other side lacks the writes of the revisions ${common + 1} to ${own.revision}`;
  return (
    `${which}${keysText(keysAfter(context, common, []))}. --data-dir ${dataDir} may be their last copy, so keep it. ` +
    `'quorateutl salvage' makes a backup of it.${tail}`
  );
}

export const ownRecover = ({ options: { advertisePeerUrls, accessFlags = [] } }: CoreContext): string | undefined =>
  recoverCommand({ peerUrls: advertisePeerUrls, accessFlags });

/** `--rejoin` discards a directory without writes by itself. */
const wayBack = ({ seedPeers }: MemberOptions, holdsNothing: boolean): Action[] =>
  holdsNothing && seedPeers === undefined ? ["rejoin"] : ["move-away", "rejoin"];

export const lostDataText = (advise: typeof adviseSelf, options: MemberOptions, holdsNothing: boolean): string =>
  `If the old data still exists, ${advise(options, "start-old")}. Otherwise ${advise(options, ...wayBack(options, holdsNothing))}.`;

/** Tells whether the remedy for two histories goes on with the data of `handshake`, because only that one has writes. */
function prevails(handshake: Handshake, other: Handshake): boolean {
  const remedy = withoutMissing(remedyFor([handshakeHolder(other, 0), handshakeHolder(handshake, 1)]));
  return "replace" in remedy && remedy.replace.every((replaced) => replaced.handshake !== handshake);
}

function causeOf(own: Handshake, { handshake, conflict }: Opponent): string {
  if (conflict.isOtherCluster) return "another cluster with the same member IDs";
  if (conflict.isOtherDiskLost) return "another history, on a new disk: it was wiped or restored from a backup";
  if (isBlank(own) || isBlank(handshake))
    return "another history: all members of a restored cluster need the same backup";
  return "another history: the logs have forked, as after the rollback of a disk";
}

/** Says why the side that goes on does not count a member. */
export function goingOnText(
  { membership, options }: CoreContext,
  own: Handshake,
  opponents: readonly Opponent[],
): string {
  const [{ handshake, conflict }] = opponents as [Opponent];
  const names = rivalNames(opponents);
  const keep = `It may hold the last copy of writes up to its revision ${handshake.revision}, so keep its data directory.`;
  if (membership.isRemoved(handshake.id))
    return `${names} was removed, and has called from the old cluster. Keep it stopped. ${keep}`;
  if (isEmpty(handshake)) {
    const what = conflict.isOtherDiskLost
      ? "has lost its data, and runs with an empty directory"
      : "has an empty directory of another cluster";
    return `${names} ${what}. It is fenced: its votes do not count. ${lostDataText(adviseOther, options, true)}`;
  }
  const back = prevails(handshake, own)
    ? "This cluster holds no write, so stop its members, and go on with that data; 'quorateutl doctor' prints the steps."
    : `To bring it into this cluster, ${adviseOther(options, "move-away", "rejoin")}.`;
  if (!conflict.isOwnDiskLost)
    return `${names} belongs to ${causeOf(own, { handshake, conflict })}. It is fenced. ${keep} ${back}`;
  return (
    `${names} belongs to an earlier history: this cluster has started again from empty or restored directories. It goes ` +
    `on, because it has a quorum. ${names} is fenced. ${keep} ${back}`
  );
}

/** Says what is wrong between this member and `opponents`, and what to do. */
export function conflictText(context: CoreContext, own: Handshake, opponents: readonly Opponent[]): string {
  const [{ handshake, conflict }] = opponents as [Opponent];
  const names = rivalNames(opponents);
  const { options } = context;
  const writes = (): string => ownWrites(context, own, handshake, conflict.forkedAt);
  if (conflict.isForcedOut) {
    return (
      `${names} has removed this member and goes on as a new cluster, as after 'quorate recover' or --force-new-cluster. ${writes()} ` +
      `To join that cluster, ${adviseSelf(options, "move-away", "add")}.`
    );
  }
  if (conflict.isOwnDiskLost) {
    const again = adviseSelf(options, context.storage.identity.record.loss?.isFenced === true ? "force" : "start");
    const lost = `The data of this member is lost: ${names} knew another disk for it.`;
    const back = lostDataText(adviseSelf, options, isEmpty(own));
    if (isEmpty(own)) return `${lost} ${back}`;
    const related = conflict.isRelated ? "" : " This directory has started another history.";
    const now = isBlank(own) ? " This directory is a restored backup, and a backup cannot repair one member." : related;
    return `${lost}${now} ${writes()} ${back} If this directory is the one to keep, stop ${names} for good, and ${again}.`;
  }
  if (isEmpty(handshake)) return goingOnText(context, own, opponents);
  const cause = causeOf(own, opponents[0] as Opponent);
  const other = prevails(own, handshake)
    ? "The other side holds no write."
    : `To go on with the data of the other side, ${adviseSelf(options, ...wayBack(options, isEmpty(own)))}.`;
  const run = options.seedPeers && ownRecover(context);
  const how: Action[] = run ? ["start", { clause: "recover it", run }] : ["force", { clause: "add new members" }];
  return `${names} belongs to ${cause}. ${writes()} ${other} To go on with this data, stop the other side, ${adviseSelf(options, ...how)}.`;
}

/** What this member knows about itself and the others. */
export interface PeerView {
  readonly own: Handshake;
  readonly peers: readonly Pick<PeerState, "handshake" | "conflict" | "isReachable" | "isForeign">[];
}

/** Says what to do if the members that do not answer are lost. */
function lastResortIn(context: CoreContext, { own, peers }: PeerView): string {
  const others = peers.flatMap(({ handshake, conflict, isReachable }) =>
    handshake === undefined || !isReachable ? [] : handshakeHolder(handshake, Number(conflict?.forkedAt !== undefined)),
  );
  const remedy = remedyFor([handshakeHolder(own, 0), ...others]);
  // The cards do not show for which learners a single voter waits.
  if (remedy.kind === "start" && fenceKindOf(own.fence) === "copy") return adviseSelf(context.options, "trust-copy");
  const recover = peers.some(({ isForeign }) => isForeign) ? undefined : ownRecover(context);
  const isStart = context.options.seedPeers !== undefined;
  return lastResortText(remedy, ({ handshake }) => labelOf(handshake.id, handshake.name), { recover, isStart });
}

/** Says who a cluster without a quorum waits for. */
export function noQuorumText(context: CoreContext, missing: readonly MemberId[], view: PeerView): string {
  const last = lastResortIn(context, view);
  if (missing.length === 0) return `There is no quorum of intact members. If their data is lost for good, ${last}.`;
  return `There is no quorum; waiting for ${labelsOf(context, missing)}. If they are lost for good, ${last}.`;
}

/** Says what ends the wait of a copy. */
export const copyWaitText = (context: CoreContext, view: PeerView): string =>
  "start these members, because they may hold writes that this copy lacks; if you know that the copy is complete, " +
  `${adviseSelf(context.options, "trust-copy")}; if they are lost for good, ${lastResortIn(context, view)}`;

/** Says what to do about a member that votes for nobody, because no voter has the log that it needs. */
export const belowFloorText = (context: CoreContext, view: PeerView): string =>
  `start the missing voters; if they are lost for good, ${lastResortIn(context, view)}; ` +
  `if you accept the loss of these entries, ${adviseSelf(context.options, "trust-copy")}`;
