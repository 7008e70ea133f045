/** Names the members that are missing for a quorum. Members and clients use the same words. */
import { hexId, type MemberId } from "@quorate/base";
import { upgradeAdvice } from "@quorate/base/release";
import { ctlAdvice, memberText } from "./advice.ts";
import { halvesOf } from "./cluster-status.ts";
import type { Explained } from "./errors.ts";
import type { MemberHealth } from "./gen/quorate.gen.ts";
import { lastResortOf } from "./remedy/remedy-text.ts";
import { runsOldRelease } from "./remedy/status-holders.ts";
import { quorumOf } from "./tolerance.ts";
import { connectionErrorOf } from "./wire-texts.ts";

/** Tells whether the vote of a member is missing. A member that is behind, or restarts often, still votes. */
export function isMissing({ state }: MemberHealth): boolean {
  return state === "unreachable" || state === "unstarted" || state === "fenced";
}

/** Returns a sentence about a missing member, such as `m2 (1f) is unreachable at http://b:2380.` */
export function absenceText(row: MemberHealth): string {
  const { state, reason, peerUrls } = row;
  if (state === "fenced") return `${memberText(row)} is fenced, so it does not count: ${reason.replace(/\.$/, "")}.`;
  const error = connectionErrorOf(row);
  const what = state === "unstarted" && error === undefined ? "has not started yet" : "is unreachable";
  return `${memberText(row)} ${what} at ${peerUrls[0] ?? "its peer URL"}${error === undefined ? "" : ` (${error})`}.`;
}

/**
 * Explains why a member has no quorum. Undefined if enough voters are there.
 *
 * @param members as the member `observer` sees them.
 * @param endpoints of that member, for the advised command.
 */
export function explainQuorum(
  members: readonly MemberHealth[],
  observer: MemberId,
  endpoints: readonly string[],
): (Explained & { readonly explanation: string }) | undefined {
  const lacksQuorum = (half: readonly MemberHealth[]): boolean =>
    half.length - half.filter(isMissing).length < quorumOf(half.length);
  const voters = halvesOf(members).find(lacksQuorum) ?? [];
  const missing = voters.filter(isMissing);
  const quorum = quorumOf(voters.length);
  const reached = voters.length - missing.length;
  if (reached >= quorum || missing.length === 0) return undefined;
  const startable = missing.filter(({ state }) => state !== "fenced");
  const names = startable.map(memberText).join(", ");
  const needed = quorum - reached;
  const self = memberText(members.find(({ id }) => id === observer) ?? { id: observer, name: "" });
  const sentences = [
    `There is no quorum: ${self} can count on ${reached} of ${voters.length} voters, and needs ${quorum}.`,
    ...missing.map(absenceText),
    ...(names === ""
      ? []
      : [`Start ${startable.length > needed ? `${needed} of ` : ""}${names}, or repair the network.`]),
    `${ctlAdvice(endpoints, "member", "status")} shows who is back.`,
    missing.some(runsOldRelease)
      ? upgradeAdvice
      : `Only if they are lost for good: ${lastResortOf(members, memberText)}.`,
  ];
  const idsOf = (some: readonly MemberHealth[]): string => some.map(({ id }) => hexId(id)).join();
  return {
    explanation: sentences.join(" "),
    reason: "NO_QUORUM",
    details: {
      voters: String(voters.length),
      quorum: String(quorum),
      reached: String(reached),
      missingIds: idsOf(missing),
      missingNames: missing.map(({ name }) => name).join(),
      fencedIds: idsOf(missing.filter(({ state }) => state === "fenced")),
    },
  };
}
