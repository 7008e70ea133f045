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
  /** See `MemberOptions`. Earlier releases tell neither. */
  readonly requiresCertificates?: boolean | undefined;
  readonly certificateNames?: readonly string[] | undefined;
}

/** Returns the row with the profile of this member. */
export function profileRow(localId: MemberId, options: MemberOptions): OwnRow {
  const { zone = "", reserve, requiresCertificates, certificateNames } = options;
  const profile: Profile = { zone, features: ownFeatures, reserve, requiresCertificates, certificateNames };
  return { key: memberKey(profileKind, localId), value: JSON.stringify(profile) };
}

/** Returns undefined if the member has last run as etcd or as an earlier release, or has never published. */
export function profileOf({ own }: Pick<StateMachine, "own">, id: MemberId): Profile | undefined {
  try {
    const fields = JSON.parse(own.get(memberKey(profileKind, id)) ?? "{}") as Record<string, unknown>;
    const { zone, features, reserve, requiresCertificates, certificateNames } = fields;
    if (typeof zone !== "string" || !Array.isArray(features)) return undefined;
    return {
      zone,
      features: features.map(String),
      ...((reserve === "spare" || reserve === "standby") && { reserve }),
      ...(typeof requiresCertificates === "boolean" && { requiresCertificates }),
      ...(Array.isArray(certificateNames) && { certificateNames: certificateNames.map(String) }),
    };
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
