/** Explains a verdict of `giving-way.ts` to the operator. */
import { shellWord } from "@quorate/api";
import type { CoreContext } from "../core-context.ts";
import { conflictText, namesOf, ownWrites } from "./advice.ts";
import type { Card } from "../../asking/card.ts";
import type { Action, Rival } from "./giving-way.ts";
import { adviseSelf } from "../../data-dir/own-machine.ts";

export function stopText(context: CoreContext, own: Card, { rule, rivals }: Extract<Action, { kind: "stop" }>): string {
  const [{ card, conflict }] = rivals;
  const names = namesOf(rivals);
  if (rule === "outranked" && card.about?.claim !== "started") {
    return (
      `${names} runs another cluster, at revision ${card.revision}, and both clusters count the same machine as a member. Only one of ` +
      `them may take writes. ${ownWrites(context, own, card, conflict.forkedAt)} To go on with the data of the other side, ` +
      `${adviseSelf(context.options, "move-away", "join")}. To go on with this data, stop the other side for good, and start again.`
    );
  }
  const text = conflictText(context, own, rivals);
  if (rule !== "claimed" || card.about?.standing === "member") return text;
  return `${names} has a member with this name and peer URL, but with another ID. If this is a new cluster on purpose, stop all members of the old one. ${text}`;
}

export function movedText({ name }: Card, witness: Card): string {
  return (
    `This member has moved to ${witness.about?.peerUrls.join(",")}: ${witness.name} has met a copy of this data directory there. ` +
    "This directory may lack later writes, so it has no vote. Keep this machine off. To move the member back, stop the other " +
    `machine, run \`quoratectl member update ${shellWord(name)} --peer-urls=URL\` with the URL of this one, and start again.`
  );
}

export function replacedText(context: CoreContext, witness: Card): string {
  return (
    `This data directory is an older copy: its cluster has grown since, and ${witness.name} knows that this member was removed. ` +
    `Start the current directory of this machine instead. If there is none, ${adviseSelf(context.options, "move-away", "join")}.`
  );
}

export function inTheWayText(context: CoreContext, rival: Rival): string {
  return (
    `${namesOf([rival])} in --initial-cluster has the data of another cluster, so this empty member founds no second one. To add ` +
    `it to that cluster, stop it, ${adviseSelf(context.options, "move-away", "join")}. For a new, empty cluster, start all members with empty directories.`
  );
}
