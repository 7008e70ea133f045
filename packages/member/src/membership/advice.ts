/** Parts of the texts that explain a refused membership change. */
import { ctlAdvice, type Explained, type KvErrorCode } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";

/** Why a change is refused: etcd's error, and an explanation with the members concerned and the next command. */
export interface ChangeRefusal extends Explained {
  readonly code: KvErrorCode;
  readonly explanation: string;
}

/** Where the operator can reach the cluster. */
export interface AdviceEndpoint {
  /** A client URL of this member. */
  readonly endpoint?: string | undefined;
}

/** Limits for the lists and names in an explanation, because clients accept only short errors. */
const shownMembersMax = 7;
const shownNameMax = 64;
const shownUrlsMax = 200;

export const label = ({ id, name }: Pick<MemberRecord, "id" | "name">): string =>
  name === "" ? hexId(id) : `${hexId(id)} (${name.slice(0, shownNameMax)})`;

export function labels(members: readonly MemberRecord[]): string {
  const more = members.length - shownMembersMax;
  return members.slice(0, shownMembersMax).map(label).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Formats the IDs of members for the details of a refusal. */
export const idsOf = (members: readonly MemberRecord[]): string =>
  members
    .slice(0, shownMembersMax)
    .map(({ id }) => hexId(id))
    .join(",");

export const urlsText = (urls: readonly string[]): string => urls.join(",").slice(0, shownUrlsMax);

/**
 * Returns a command of `quoratectl member` in backticks. It names the member by its ID, because a replacement can have
 * the same name when somebody runs the command from an old log.
 */
export function memberCommand(
  { endpoint }: AdviceEndpoint,
  verb: string,
  member?: Pick<MemberRecord, "id">,
  flag?: string,
): string {
  const words = [...(member === undefined ? [] : [hexId(member.id)]), ...(flag === undefined ? [] : [flag])];
  return ctlAdvice(endpoint === undefined ? [] : [endpoint], "member", verb, ...words);
}

/** Returns the commands that remove `members`. */
export const removals = (target: AdviceEndpoint, members: readonly MemberRecord[]): string =>
  members
    .slice(0, shownMembersMax)
    .map((member) => memberCommand(target, "remove", member))
    .join(", ");
