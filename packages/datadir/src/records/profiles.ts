/** What each member of Quorate publishes about itself, in addition to etcd's attributes. */
import type { MemberId } from "@quorate/base";
import { memberKey, type ExtensionRow, profileKind, type StateMachine } from "@quorate/state";
import * as v from "valibot";
import { ownFeatures } from "./features.ts";
import { fromJson, type JsonSchema, maybe, object, toJson } from "./json.ts";

/** The policy gives a `spare` a vote when the cluster needs one. Only an operator gives one to a `standby`. */
export type Reserve = "spare" | "standby";

/** The settings that a member publishes in its profile. */
export interface ProfileOptions {
  /** The failure domain of this member. Undefined or empty: it is a zone of its own. */
  readonly zone?: string;
  /** Its client port requires certificates. */
  readonly requiresCertificates?: boolean;
  /** Returns the names in its certificates for the peer port, as `PeerCaller` has them. A renewal can change them. */
  readonly certificateNames?: (() => readonly string[]) | undefined;
  /** What this member is while it has no vote. Undefined with etcd's flags, where the policy leaves it alone. */
  readonly reserve?: Reserve | undefined;
}

export interface Profile {
  /** The member's zone. If it is empty, the member counts as a zone of its own. */
  readonly zone: string;
  readonly features: readonly string[];
  readonly reserve?: Reserve | undefined;
  /** See `ProfileOptions` for this field and the next. A stored profile may lack both. */
  readonly requiresCertificates?: boolean | undefined;
  readonly certificateNames?: readonly string[] | undefined;
}

const names = v.array(v.pipe(v.unknown(), v.transform(String)));
const orIgnored = <T>(schema: JsonSchema<T>) => v.fallback(maybe(schema), undefined);

const profileSchema: JsonSchema<Profile> = object({
  zone: v.string(),
  features: names,
  reserve: orIgnored(v.picklist(["spare", "standby"])),
  requiresCertificates: orIgnored(v.boolean()),
  certificateNames: orIgnored(names),
});

/** Returns the row with the profile of this member. */
export function profileRow(localId: MemberId, options: ProfileOptions): ExtensionRow {
  const { zone = "", reserve, requiresCertificates } = options;
  const certificateNames = options.certificateNames?.();
  const profile: Profile = { zone, features: ownFeatures, reserve, requiresCertificates, certificateNames };
  return { key: memberKey(profileKind, localId), value: toJson(profile) };
}

/**
 * Returns the profile of a member. Undefined if the member has last run as etcd, or has never
 * published.
 */
export function profileOf({ extension }: Pick<StateMachine, "extension">, id: MemberId): Profile | undefined {
  const json = extension.get(memberKey(profileKind, id));
  return json === undefined ? undefined : fromJson(profileSchema, json);
}

/** The row with the zone that an operation has planned for a new member. */
export const plannedZoneKey = (id: MemberId): string => memberKey("planned-zone", id);

/** Returns the zone that a member has published, or else the one that was planned for it. */
export function zoneOf(stateMachine: Pick<StateMachine, "extension">, id: MemberId): string {
  return profileOf(stateMachine, id)?.zone || (stateMachine.extension.get(plannedZoneKey(id)) ?? "");
}
