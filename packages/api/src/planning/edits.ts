/** Checks the edits that an operator has typed against the present members. */
import { hexId, noMember, parseHexId, quoteExcerpt } from "@quorate/base";
import { memberText, shellWord } from "../advice.ts";
import { KvError, type KvErrorCode, type RefusalReason } from "../errors.ts";
import type { MemberEdit } from "../gen/quorate.gen.ts";
import type { LayoutMember } from "./layout.ts";
import { actionOf, type EditAction, isKnownEdit, type KnownEdit } from "./states.ts";

const editsMax = 32;
const urlsMax = 8;
/** Names and zones stand in `--initial-cluster` and in `NAME=URL@ZONE`. */
const word = /^[^\s,=@\p{C}-][^,=@\p{C}]*$/u;
/** A member does not start with a longer `--name` or `--zone`. */
const lengthMax = { name: 16 * 1024, zone: 63 } as const;
const httpUrl = /^https?:\/\/(?<host>\[[\da-f:.]+\]|[\w.-]{1,253}):(?<port>\d{1,5})$/i;
const unixUrl = /^unixs?:\/\/[\w./:-]{1,200}$/;

const addsMember: Readonly<Record<EditAction | "unknown", boolean>> = {
  add: true,
  "add-learner": true,
  remove: false,
  promote: false,
  demote: false,
  unknown: false,
};

export const isAddition = (edit: MemberEdit): boolean => addsMember[actionOf(edit)];

/** Returns an edit as the flag of `member apply`. */
export function editText(edit: MemberEdit): string {
  const { action, member, peerUrls, zone } = edit;
  const address = peerUrls.length === 0 ? "" : `=${peerUrls.join()}${zone === "" ? "" : `@${zone}`}`;
  return `--${action} ${shellWord(member + address)}`;
}

function refuse(code: KvErrorCode, explanation: string, reason?: RefusalReason, about?: LayoutMember): never {
  throw new KvError(code, { explanation, reason, details: about === undefined ? {} : { member: hexId(about.id) } });
}

function checkUrl(url: string): void {
  if (unixUrl.test(url)) return;
  const { host, port } = httpUrl.exec(url)?.groups ?? {};
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535) {
    const form = "It needs http or https, a host and a port, and has no path. Example: http://10.0.0.4:2380.";
    refuse("memberBadUrls", `${quoteExcerpt(url)} is not a peer URL. ${form}`);
  }
  if (host === "0.0.0.0" || host === "[::]") {
    refuse("memberBadUrls", `Members cannot connect to ${url}. Give the address or the name of the machine.`);
  }
}

function checkWord(text: string, what: string, max: number): void {
  if (new RegExp(`^.{1,${max}}$`, "su").test(text) && word.test(text)) return;
  const rule = `It has 1 to ${max} characters, no ",", "=" or "@", and does not begin with "-".`;
  refuse("badEdits", `${quoteExcerpt(text)} cannot be ${what}. ${rule}`);
}

function newMember(edit: KnownEdit): KnownEdit {
  checkWord(edit.member, "the name of a member", lengthMax.name);
  if (edit.zone !== "") checkWord(edit.zone, "a zone", lengthMax.zone);
  const peerUrls = [...new Set(edit.peerUrls)].sort();
  if (peerUrls.length === 0 || peerUrls.length > urlsMax) {
    refuse("memberBadUrls", `A new member needs 1 to ${urlsMax} peer URLs, as in ${edit.member}=http://10.0.0.4:2380.`);
  }
  for (const url of peerUrls) checkUrl(url);
  return { ...edit, peerUrls, id: noMember };
}

/** Returns the member that a name or a hexadecimal ID means. */
function findMember(members: readonly LayoutMember[], given: string): LayoutMember {
  const id = parseHexId(given.replace(/^0+(?=.)/, ""));
  const meant = members.filter((member) => member.id === id || (given !== "" && member.name === given));
  const [found] = meant;
  if (found === undefined) {
    const all = members.slice(0, 9).map(memberText).join(", ");
    refuse("memberNotFound", `No member has the name or the ID ${quoteExcerpt(given)}. The members are ${all}.`);
  }
  if (meant.length === 1) return found;
  return refuse(
    "badEdits",
    `${quoteExcerpt(given)} means ${meant.map(memberText).join(" and ")}. Give the ID instead.`,
  );
}

function knownMember(members: readonly LayoutMember[], edit: KnownEdit): KnownEdit {
  const { action } = edit;
  const found = findMember(members, edit.member);
  if (action === "promote" && found.role === "voter") {
    refuse("memberNotLearner", `${memberText(found)} is a voter already. Leave this edit out.`, undefined, found);
  }
  if (action === "demote" && found.role !== "voter") {
    refuse("badEdits", `${memberText(found)} has no vote to lose. Leave this edit out.`, undefined, found);
  }
  return { action, member: found.name || hexId(found.id), id: found.id, peerUrls: [], zone: "" };
}

function resolveEdit(members: readonly LayoutMember[], edit: MemberEdit): KnownEdit {
  if (!isKnownEdit(edit)) {
    refuse("badEdits", `${quoteExcerpt(edit.action)} is no action. Use add, add-learner, remove, promote or demote.`);
  }
  return isAddition(edit) ? newMember(edit) : knownMember(members, edit);
}

function checkFree(edit: MemberEdit, staying: readonly LayoutMember[], earlier: readonly MemberEdit[]): void {
  const sharesUrl = ({ peerUrls }: Pick<LayoutMember, "peerUrls">): boolean =>
    peerUrls.some((url) => edit.peerUrls.includes(url));
  const replace = ({ id, role }: LayoutMember): string => {
    // A new machine that was started first has joined as a spare.
    const promote =
      role === "learner" && edit.action === "add" ? `give that member a vote with --promote ${hexId(id)}, ` : "";
    return `${promote}or replace that member with --remove ${hexId(id)}.`;
  };
  const atUrl = staying.find(sharesUrl);
  if (atUrl !== undefined) {
    const taken = `${memberText(atUrl)} is at ${atUrl.peerUrls.join()} already.`;
    refuse("peerUrlExist", `${taken} Choose another URL, ${replace(atUrl)}`, undefined, atUrl);
  }
  const named = staying.find(({ name }) => name === edit.member);
  if (named !== undefined) {
    refuse(
      "changeRefused",
      `${memberText(named)} has this name. Choose another, ${replace(named)}`,
      "NAME_TAKEN",
      named,
    );
  }
  if (earlier.some((other) => sharesUrl(other) || other.member === edit.member)) {
    refuse("badEdits", `Two new members have the name or a URL of ${edit.member}. Give each its own.`);
  }
}

/**
 * Returns the edits with the IDs and names of their members. New members have no ID yet.
 *
 * @throws KvError that explains the first edit that does not fit.
 */
export function resolveEdits(members: readonly LayoutMember[], given: readonly MemberEdit[]): KnownEdit[] {
  if (given.length === 0 || given.length > editsMax) {
    refuse("badEdits", `Give 1 to ${editsMax} edits: --add, --add-learner, --remove, --promote or --demote.`);
  }
  const edits = given.map((edit) => resolveEdit(members, edit));
  const twice = edits.find(({ id }, at) => id !== noMember && edits.findIndex((other) => other.id === id) !== at);
  if (twice !== undefined)
    refuse("badEdits", `Two edits name ${quoteExcerpt(twice.member)}. Give one for each member.`);
  const actionFor = ({ id }: LayoutMember): EditAction | undefined => edits.find((edit) => edit.id === id)?.action;
  const staying = members.filter((member) => actionFor(member) !== "remove");
  const additions = edits.filter(isAddition);
  for (const [at, edit] of additions.entries()) checkFree(edit, staying, additions.slice(0, at));
  const keepsVoter = staying.some((member) => member.role === "voter" && actionFor(member) !== "demote");
  if (!keepsVoter && !edits.some(({ action }) => action === "add" || action === "promote")) {
    refuse("notEnoughStarted", "No voter would be left, so the cluster would end. Keep or add one.", "LAST_VOTER");
  }
  return edits;
}
