/** The conditions of part D of the table in `split-brain/decide.ts`: this member's disk is lost, or an older copy. */
import { noMember } from "@quorate/base";
import { isAlone, isBlank, isEmpty } from "../../asking/handshake.ts";
import { supersedes } from "../../data-dir/identity-file.ts";
import type { EmptyFields, Only } from "../handshake/fields.ts";
import { areOneCluster, isBootstrapBlockedBy, isClaimedBy, type Rival } from "../handshake/rival.ts";

/** `moved`. @param storedUrls the peer URLs that the own directory records for this member. */
export function hasMoved(
  own: Only<"disk" | "peerUrls">,
  { about }: Only<"about">,
  storedUrls: readonly string[],
): boolean {
  if (about === undefined || about.peerUrls.length === 0 || !supersedes(about.disk, own.disk)) return false;
  return !about.peerUrls.some((url) => own.peerUrls.includes(url) || storedUrls.includes(url));
}

/** `replaced`. A member that is not the only voter learns of its removal from the voters that it knows. */
export const wasReplaced = (own: Only<"id" | "voters">, { about }: Only<"about">): boolean =>
  isAlone(own) && about?.standing === "removed";

/** `rejoin` */
export function canRejoinAt(
  own: Only<"id" | "voters" | EmptyFields>,
  rival: Rival<Only<"about" | "lead" | "hasWrites">>,
): boolean {
  const { handshake, conflict } = rival;
  const isLost = conflict.isOwnDiskLost && handshake.about?.isPublished === true;
  const isEmptyFork =
    isEmpty(own) && !conflict.isOtherCluster && conflict.forkedAt !== undefined && !conflict.isForcedOut;
  return handshake.lead !== noMember && (isLost || isEmptyFork || isClaimedBy(own, rival));
}

/** The fence `lost-disk`. */
export function isDiskLost(
  own: Only<"id" | "voters" | EmptyFields>,
  rival: Rival<Only<"about" | "voters" | EmptyFields>>,
  allies: readonly Only<"lastTerm">[],
): boolean {
  const { conflict } = rival;
  const isSameLog = conflict.isRelated && !conflict.isOtherDiskLost;
  if (conflict.isOwnDiskLost && !conflict.isOtherCluster && (isEmpty(own) || isSameLog)) return true;
  if (isEmpty(own) && isClaimedBy(own, rival) && areOneCluster(own, rival)) return true;
  return isBootstrapBlockedBy(own, rival) && allies.every(isBlank);
}
