/** How explanations name members and their addresses. */
import { ctlAdvice, isMissing, type MemberHealth, memberText } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";

/** This member, and the health of all members as it sees them. */
export interface RefusalContext {
  readonly member: Member;
  readonly rows: readonly MemberHealth[];
}

export function nameOf({ stateMachine }: Member, id: MemberId): string {
  return memberText({ id, name: stateMachine.membership.get(id)?.name ?? "" });
}

/** Returns one client URL of each of these members. */
export function endpointsOf(members: readonly { readonly clientUrls: readonly string[] }[]): string[] {
  return members.flatMap(({ clientUrls }) => clientUrls.slice(0, 1));
}

export function presentVoters({ rows }: RefusalContext): MemberHealth[] {
  return rows.filter((row) => row.role === "voter" && !isMissing(row));
}

/** Returns a command that is sent to this member. */
export function adviceHere(member: Member, ...words: readonly string[]): string {
  return ctlAdvice(member.options.advertiseClientUrls.slice(0, 1), ...words);
}
