/** Finds the member that an operator has announced for a machine which comes with other peer URLs. */
import { isAddition, type MemberEdit } from "@quorate/api";
import type { MemberRecord } from "@quorate/state";
import type { JoinerInfo } from "../../peer-rpc/rejoin-messages.ts";

/**
 * Returns the announced URLs. Undefined if the machine has them, or was not announced.
 *
 * @param edits of the running operation.
 */
export function missedAnnouncement(
  { name, peerUrls }: JoinerInfo,
  edits: readonly MemberEdit[],
  members: readonly MemberRecord[],
): readonly string[] | undefined {
  const isHere = (urls: readonly string[]): boolean => urls.some((url) => peerUrls.includes(url));
  const hasStarted = ({ id }: MemberEdit): boolean => members.some((one) => one.id === id && one.name !== "");
  const named = edits.find((edit) => isAddition(edit) && edit.member === name && !hasStarted(edit));
  if (named !== undefined) return isHere(named.peerUrls) ? undefined : named.peerUrls;
  if (members.some((one) => isHere(one.peerUrls))) return undefined;
  // `member add` stores no name, but its URL may have the name as its host.
  const byName = peerUrls.map((url) => url.replace(/(?<=\/\/).*(?=:)/, () => name));
  return members.find((one) => one.name === "" && one.peerUrls.some((url) => byName.includes(url)))?.peerUrls;
}
