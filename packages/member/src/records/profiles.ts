/** What each member of Quorate publishes about itself, in addition to etcd's attributes. */
import type { MemberId } from "@quorate/base";
import { memberKey, type OwnRow, profileKind, type StateMachine } from "@quorate/state";
import type { MemberOptions, Reserve } from "../options.ts";
import { ownFeatures } from "./features.ts";

export interface Profile {
  /** Empty if the member is a zone of its own. */
  readonly zone: string;
  readonly features: readonly string[];
  readonly reserve?: Reserve | undefined;
}

/** Returns the row with the profile of this member. */
export function profileRow(localId: MemberId, options: MemberOptions): OwnRow {
  const profile: Profile = { zone: options.zone ?? "", features: ownFeatures, reserve: options.reserve };
  return { key: memberKey(profileKind, localId), value: JSON.stringify(profile) };
}

/** Returns undefined if the member has last run as etcd or as an earlier release, or has never published. */
export function profileOf({ own }: Pick<StateMachine, "own">, id: MemberId): Profile | undefined {
  try {
    const { zone, features, reserve } = JSON.parse(own.get(memberKey(profileKind, id)) ?? "{}") as Record<
      string,
      unknown
    >;
    if (typeof zone !== "string" || !Array.isArray(features)) return undefined;
    return { zone, features: features.map(String), ...((reserve === "spare" || reserve === "standby") && { reserve }) };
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
