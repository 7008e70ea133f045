/** Which features the other members have, by their handshakes and profiles. */
import type { MemberId } from "@quorate/base";
import { type Feature, profileOf } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";

/** Tells whether a member has proved a feature. The proof lasts while it is down, and ends if it returns without it. */
export function supports(context: MemberContext, id: MemberId, feature: Feature): boolean {
  if (id === context.localId) return true;
  const { trust, handshake } = context.identity.peer(id);
  if (trust === "etcd") return false;
  // A member that has not published yet proves the features of joint entries with its handshake.
  const isJoint = feature === "operations" || feature === "extra-voters" || feature === "spares";
  if (isJoint && handshake !== undefined) return handshake.features.includes(feature);
  return profileOf(context.storage.stateMachine, id)?.features.includes(feature) === true;
}

/**
 * Tells whether a member lacks a feature. False for a member that has never run, because it must prove its features
 * before it receives a joint entry.
 */
export function lacks(context: MemberContext, { id, name }: { id: MemberId; name: string }, feature: Feature): boolean {
  const provesLater = name === "" && context.identity.peer(id).trust === "unknown";
  return !provesLater && !supports(context, id, feature);
}
