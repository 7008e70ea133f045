/** Explains a verdict of `giving-way.ts` to the operator. */
import { shellWord } from "@quorate/api";
import { noMember } from "@quorate/base";
import { byNewestLog, type Handshake } from "../../asking/handshake.ts";
import type { DivergedMember } from "../../asking/reports.ts";
import { adviseSelf } from "../../data-dir/own-machine.ts";
import type { CoreContext } from "../core-context.ts";
import { conflictText, rivalNames, ownRecover, ownWrites } from "../fencing/advice.ts";
import type { Action, Rival } from "./accident-rules.ts";
import { writesText } from "./divergent-writes.ts";

export function stopText(
  context: CoreContext,
  own: Handshake,
  { rule, rivals }: Extract<Action, { kind: "stop" }>,
): string {
  const [{ handshake, conflict }] = rivals;
  const names = rivalNames(rivals);
  if (rule === "outranked" && handshake.about?.claim !== "started") {
    return (
      `${names} runs another cluster, at revision ${handshake.revision}, and both clusters count the same machine as a member. Only one of ` +
      `them may take writes. ${ownWrites(context, own, handshake, conflict.forkedAt)} To go on with the data of the other side, ` +
      `${adviseSelf(context.options, "move-away", "join")}. To go on with this data, stop the other side for good, and start again.`
    );
  }
  const text = conflictText(context, own, rivals);
  if (rule !== "claimed" || handshake.about?.standing === "member") return text;
  return `${names} has a member with this name and peer URL, but with another ID. If this is a new cluster on purpose, stop all members of the old one. ${text}`;
}

export function movedText({ name }: Handshake, witness: Handshake): string {
  return (
    `This member has moved to ${witness.about?.peerUrls.join(",")}: ${witness.name} has met a copy of this data directory there. ` +
    "This directory may lack later writes, so it has no vote. Keep this machine off. To move the member back, stop the other " +
    `machine, run \`quoratectl member update ${shellWord(name)} --peer-urls=URL\` with the URL of this one, and start again.`
  );
}

export function replacedText(context: CoreContext, witness: Handshake): string {
  return (
    `This data directory is an older copy: its cluster has grown since, and ${witness.name} knows that this member was removed. ` +
    `Start the current directory of this machine instead. If there is none, ${adviseSelf(context.options, "move-away", "join")}.`
  );
}

export function inTheWayText(context: CoreContext, rival: Rival): string {
  return (
    `${rivalNames([rival])} in --initial-cluster has the data of another cluster, so this empty member founds no second one. To add ` +
    `it to that cluster, stop it, ${adviseSelf(context.options, "move-away", "join")}. For a new, empty cluster, start all members with empty directories.`
  );
}

/** Says which choice waits for an operator. It has no keys, because the status needs no permission for them. */
export function choiceText(context: CoreContext, own: Handshake, opposites: readonly DivergedMember[]): string {
  const keep = (handshake: Handshake, other: Handshake | undefined): string => {
    const word = handshake.name === other?.name ? (handshake.peerUrls[0] ?? "") : handshake.name;
    return `\`${ownRecover(context) ?? "quorate recover"} --keep ${shellWord(word)}\``;
  };
  const [newest] = opposites.toSorted((a, b) => byNewestLog(a.handshake, b.handshake));
  if (newest === undefined)
    return `${own.name} has stopped serving for another side of its cluster, which is gone. To go on with its data, run ${keep(own, undefined)}.`;
  const { handshake, divergentWrites } = newest;
  const stateOf = ({ branch, lead }: Handshake): string =>
    branch.isStopped ? "has stopped serving" : lead === noMember ? "has no quorum" : "serves";
  const names = opposites.map((one) => one.handshake.name).sort();
  return (
    `This cluster has two sides, and waits for your choice. The side of ${own.name} ${stateOf(own)}. ` +
    `When it was last heard, the side of ${names.join(", ")} had ${divergentWrites === undefined ? "an unknown number of writes" : writesText(divergentWrites)} that this one lacks. ` +
    `All files are in place. Run ${keep(own, handshake)} or ${keep(handshake, own)}. The command first shows the writes that only each side has.`
  );
}

export const droppedText = ({ options }: CoreContext, other: Handshake): string =>
  `${other.name} has removed this member and goes on as a new cluster, after 'quorate recover'. It has all writes of this member, ` +
  `or an operator has agreed to drop them. To join that cluster, ${adviseSelf(options, "move-away", "add")}.`;
