/** What each member of Quorate publishes about itself, in addition to etcd's attributes. */
import type { MemberId } from "@quorate/base";
import { memberKey, type OwnRow, profileKind, type StateMachine } from "@quorate/state";
import type { MemberContext } from "../context.ts";
import { type Feature, ownFeatures } from "./features.ts";

export interface Profile {
  /** Empty if the member is a zone of its own. */
  readonly zone: string;
  readonly features: readonly string[];
}

/** Returns the row with the profile of this member. */
export function profileRow({ localId, options }: Pick<MemberContext, "localId" | "options">): OwnRow {
  const profile: Profile = { zone: options.zone ?? "", features: ownFeatures };
  return { key: memberKey(profileKind, localId), value: JSON.stringify(profile) };
}

/** Returns undefined if the member has last run as etcd or as an earlier release, or has never published. */
export function profileOf({ own }: Pick<StateMachine, "own">, id: MemberId): Profile | undefined {
  try {
    const { zone, features } = JSON.parse(own.get(memberKey(profileKind, id)) ?? "{}") as Record<string, unknown>;
    return typeof zone === "string" && Array.isArray(features) ? { zone, features: features.map(String) } : undefined;
  } catch {
    return undefined;
  }
}

/** The row with the zone that an operation has planned for a new member. */
export const plannedZoneKey = (id: MemberId): string => memberKey("planned-zone", id);

/** Returns the zone that a member has published, or else the one that was planned for it. */
export function zoneOf(machine: Pick<StateMachine, "own">, id: MemberId): string {
  return profileOf(machine, id)?.zone || (machine.own.get(plannedZoneKey(id)) ?? "");
}

/** Tells whether a member has proved a feature. The proof lasts while it is down, and ends if it returns without it. */
export function supports(context: MemberContext, id: MemberId, feature: Feature): boolean {
  if (id === context.localId) return true;
  const { standing, card } = context.identity.peer(id);
  if (standing === "foreign") return false;
  // A member that has not published yet proves the features of joint entries with its card. Older cards list no features.
  const isJoint = feature === "operations" || feature === "extra-voters";
  if (isJoint && card !== undefined) return card.features?.includes(feature) === true;
  return profileOf(context.storage.machine, id)?.features.includes(feature) === true;
}

/** Tells whether a member has never run. It proves its features before it receives a joint entry. */
export function provesLater({ identity }: MemberContext, { id, name }: { id: MemberId; name: string }): boolean {
  return name === "" && identity.peer(id).standing === "unknown";
}
