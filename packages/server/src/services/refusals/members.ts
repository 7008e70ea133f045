/** How explanations name members and their addresses. */
import { ctlAdvice } from "@quorate/api";
import { hexId, type MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";

const nameLengthMax = 64;

/** Returns `NAME (ID)`, or `member ID` if the member has no name. */
export function nameOf({ machine }: Member, id: MemberId): string {
  const name = machine.membership.get(id)?.name.slice(0, nameLengthMax) ?? "";
  if (name === "") return `member ${hexId(id)}`;
  // Backticks mark commands.
  return `${/^[\w.-]+$/.test(name) ? name : JSON.stringify(name).replaceAll("`", "\\u0060")} (${hexId(id)})`;
}

/** Returns one client URL of each of these members. */
export function endpointsOf({ machine }: Member, ids: readonly MemberId[]): string[] {
  return ids.flatMap((id) => machine.membership.get(id)?.clientUrls.slice(0, 1) ?? []);
}

/** Returns the voters that this member reaches. A voter reaches itself. */
export function presentVoters(member: Member): MemberId[] {
  const voters = member.machine.membership.list().filter(({ isLearner }) => !isLearner);
  return voters.map(({ id }) => id).filter((id) => member.reach.absenceOf(id) === undefined);
}

/** Returns a command that is sent to this member. */
export function adviceHere(member: Member, ...words: readonly string[]): string {
  return ctlAdvice(member.options.advertiseClientUrls.slice(0, 1), ...words);
}
