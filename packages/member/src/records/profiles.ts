/** What each member of Quorate publishes about itself, in addition to etcd's attributes. */
import type { MemberId } from "@quorate/base";
import { memberKey, type ExtensionRow, profileKind, type StateMachine } from "@quorate/state";
import * as v from "valibot";
import type { MemberOptions, Reserve } from "../options.ts";
import { ownFeatures } from "./features.ts";
import { fromJson, type JsonSchema, maybe, object, toJson } from "./json.ts";

export interface Profile {
  /** The member's zone. If it is empty, the member counts as a zone of its own. */
  readonly zone: string;
  readonly features: readonly string[];
  readonly reserve?: Reserve | undefined;
  /** See `MemberOptions` for this field and the next. A stored profile may lack both. */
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
export function profileRow(localId: MemberId, options: MemberOptions): ExtensionRow {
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
