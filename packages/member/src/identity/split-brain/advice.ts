/** Explains a decision of `decide.ts` to the operator. No advice destroys the last copy of a write. */
import { type OperatorAction, remedyFor, shellWord, withoutMissing } from "@quorate/api";
import { type LogIndex, noMember } from "@quorate/base";
import { adviseOther, adviseSelf, lastCommonRevision } from "@quorate/datadir";
import { handshakeHolder } from "../../peer-rpc/handshake-holders.ts";
import { byNewestLog, type Handshake, isBlank, isEmpty } from "../../peer-rpc/handshake.ts";
import type { DivergedMember } from "../../peer-rpc/reports.ts";
import type { CoreContext } from "../../core-context.ts";
import { lostDataText, nameWithId, ownRecover, wayBack } from "../fencing/advice.ts";
import type { ConflictingPeer } from "../handshake/conflicting-peer.ts";
import { keysAfter, keysText, writesText } from "./divergent-writes.ts";
import type { ConflictExit } from "./facts.ts";

const peerNames = (conflictingPeers: readonly ConflictingPeer[]): string =>
  conflictingPeers.map(({ handshake }) => nameWithId(handshake.id, handshake.name)).join(", ");

/** Names the peers so that a singular verb can follow: "m1", or "Each of m1, m2". */
const eachPeer = (conflictingPeers: readonly ConflictingPeer[]): string =>
  `${conflictingPeers.length > 1 ? "Each of " : ""}${peerNames(conflictingPeers)}`;

/** Says which writes of this member the timeline of `other` lacks. */
function ownWrites(context: CoreContext, own: Handshake, other: Handshake, forkedAt: LogIndex | undefined): string {
  const { dataDir } = context.options;
  if (isEmpty(own)) return `--data-dir ${dataDir} holds no write.`;
  const common = forkedAt === undefined || forkedAt <= 1 ? 0 : lastCommonRevision(own, other, forkedAt);
  const unapplied = own.lastIndex - Math.max(own.applied, (forkedAt ?? 1) - 1);
  const tail = unapplied > 0 ? ` Its log has ${unapplied} later entries, which may have been acknowledged too.` : "";
  if (own.revision <= Math.max(common, 1))
    return `This member has applied no write that the other branch lacks.${tail}`;
  const which =
    common === 0
      ? `The other branch may lack any write of this member up to revision ${own.revision}`
      : `The other branch lacks the writes of the revisions ${common + 1} to ${own.revision}`;
  return (
    `${which}${keysText(keysAfter(context, common, []))}. --data-dir ${dataDir} may be their last copy, so keep it. ` +
    `'quorateutl salvage' makes a backup of it.${tail}`
  );
}

/** Tells whether the remedy for two timelines goes on with the data of `handshake`, because only that one has writes. */
function prevails(handshake: Handshake, other: Handshake): boolean {
  const remedy = withoutMissing(remedyFor([handshakeHolder(other, 0), handshakeHolder(handshake, 1)]));
  return "replace" in remedy && remedy.replace.every((replaced) => replaced.handshake !== handshake);
}

function causeOf(own: Handshake, { handshake, conflict }: Pick<ConflictingPeer, "handshake" | "conflict">): string {
  const sameSnapshot = "all members of a restored cluster need the same snapshot";
  const isNewlyRestored = [own, handshake].some((one) => isBlank(one) && one.bootstrapIndex === 1);
  if (conflict.isOtherCluster)
    return isNewlyRestored ? `another cluster: ${sameSnapshot}, restored with the same options` : "another cluster";
  if (conflict.isOtherDiskLost) return "another timeline, on a new disk: it was wiped or restored from a backup";
  if (isBlank(own) || isBlank(handshake)) return `another timeline: ${sameSnapshot}`;
  return "another timeline: the logs have forked, as after the rollback of a disk";
}

/** Says why the branch that goes on does not count a member. */
export function goingOnText(
  { membership, options }: CoreContext,
  own: Handshake,
  conflictingPeers: readonly ConflictingPeer[],
): string {
  const [{ handshake, conflict }] = conflictingPeers as [ConflictingPeer];
  const names = eachPeer(conflictingPeers);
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
    `${names} belongs to an earlier timeline: this cluster has started again from empty or restored directories. It goes ` +
    `on, because it has a quorum. ${names} is fenced. ${keep} ${back}`
  );
}

/** Says what is wrong between this member and `conflictingPeers`, and what to do. */
export function conflictText(
  context: CoreContext,
  own: Handshake,
  conflictingPeers: readonly ConflictingPeer[],
): string {
  const [{ handshake, conflict }] = conflictingPeers as [ConflictingPeer];
  const names = peerNames(conflictingPeers);
  const { options } = context;
  const writes = (): string => ownWrites(context, own, handshake, conflict.forkedAt);
  if (conflict.isForcedOut) {
    return (
      `${eachPeer(conflictingPeers)} has removed this member and goes on as a new cluster, as after 'quorate recover' or --force-new-cluster. ${writes()} ` +
      `To join that cluster, ${adviseSelf(options, "move-away", "add")}.`
    );
  }
  if (conflict.isOwnDiskLost) {
    const again = adviseSelf(options, context.storage.identity.record.loss?.isFenced === true ? "force" : "start");
    const lost = `The data of this member is lost: ${names} knew another disk for it.`;
    const back = lostDataText(adviseSelf, options, isEmpty(own));
    if (isEmpty(own)) return `${lost} ${back}`;
    const related = conflict.isRelated ? "" : " This directory has started another timeline.";
    const now = isBlank(own) ? " This directory is a restored backup, and a backup cannot repair one member." : related;
    return `${lost}${now} ${writes()} ${back} If this directory is the one to keep, stop ${names} for good, and ${again}.`;
  }
  if (isEmpty(handshake)) return goingOnText(context, own, conflictingPeers);
  const cause = causeOf(own, conflictingPeers[0] as ConflictingPeer);
  const other = prevails(own, handshake)
    ? "The other branch holds no write."
    : `To go on with the data of the other branch, ${adviseSelf(options, ...wayBack(options, isEmpty(own)))}.`;
  const run = options.seedPeers && ownRecover(context);
  const how: OperatorAction[] = run
    ? ["start", { clause: "recover it", run }]
    : ["force", { clause: "add new members" }];
  return `${eachPeer(conflictingPeers)} belongs to ${cause}. ${writes()} ${other} To go on with this data, stop the other branch, ${adviseSelf(options, ...how)}.`;
}

export function exitText(context: CoreContext, own: Handshake, { rule, conflictingPeers }: ConflictExit): string {
  const [{ handshake, conflict }] = conflictingPeers;
  const names = eachPeer(conflictingPeers);
  if (rule === "outranked" && handshake.receiver?.claim !== "started") {
    return (
      `${names} runs another cluster, at revision ${handshake.revision}, and both clusters count the same machine as a member. Only one of ` +
      `them may take writes. ${ownWrites(context, own, handshake, conflict.forkedAt)} To go on with the data of the other branch, ` +
      `${adviseSelf(context.options, "move-away", "join")}. To go on with this data, stop the other branch for good, and start again.`
    );
  }
  const text = conflictText(context, own, conflictingPeers);
  if (rule !== "claimed" || handshake.receiver?.membership === "member") return text;
  return `${names} has a member with this name and peer URL, but with another ID. If this is a new cluster on purpose, stop all members of the old one. ${text}`;
}

export function blockedBootstrapText(context: CoreContext, peer: ConflictingPeer): string {
  return (
    `${peerNames([peer])} in --initial-cluster has the data of another cluster, so this empty member bootstraps no second one. To add ` +
    `it to that cluster, stop it, ${adviseSelf(context.options, "move-away", "join")}. For a new, empty cluster, start all members with empty directories.`
  );
}

/**
 * Describes the choice that waits for an operator. The text names no keys, because the status needs no permission to
 * read keys.
 */
export function choiceText(context: CoreContext, own: Handshake, diverged: readonly DivergedMember[]): string {
  const keep = (handshake: Handshake, other: Handshake | undefined): string => {
    const isAmbiguous = [other ?? [], other?.branch.members ?? []]
      .flat()
      .some(({ name, peerUrls }) => name === handshake.name && peerUrls.join() !== handshake.peerUrls.join());
    const word = isAmbiguous ? (handshake.peerUrls[0] ?? "") : handshake.name;
    return `\`${ownRecover(context) ?? "quorate recover"} --keep ${shellWord(word)}\``;
  };
  const [newest] = diverged.toSorted((a, b) => byNewestLog(a.handshake, b.handshake));
  if (newest === undefined)
    return `${own.name} has stopped serving for another branch of its cluster, which is gone. To go on with its data, run ${keep(own, undefined)}.`;
  const { handshake, divergentWrites } = newest;
  const stateOf = ({ branch, lead }: Handshake): string =>
    branch.isStopped ? "has stopped serving" : lead === noMember ? "has no quorum" : "serves";
  const names = diverged.map((one) => one.handshake.name).sort();
  return (
    `This cluster has a split brain, and waits for your choice between its two branches. The branch of ${own.name} ${stateOf(own)}. ` +
    `When it was last heard, the branch of ${names.join(", ")} had ${divergentWrites === undefined ? "an unknown number of writes" : writesText(divergentWrites)} that this one lacks. ` +
    `All files are in place. Run ${keep(own, handshake)} or ${keep(handshake, own)}. The command first shows the writes that only each branch has.`
  );
}

export const droppedText = ({ options }: CoreContext, other: Handshake): string =>
  `${other.name} has removed this member and goes on as a new cluster, after 'quorate recover'. It has all writes of this member, ` +
  `or an operator has agreed to drop them. To join that cluster, ${adviseSelf(options, "move-away", "add")}.`;
