/** The requests and responses with which `--rejoin` and `quorate start` ask for a place. */
import type { MemberId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { type FormerMember, readFormerMember } from "../data-dir/ended-mark.ts";
import type { Fields } from "../records/json.ts";

interface StartClaim {
  readonly token: string;
  readonly former: FormerMember | undefined;
  /** It joins although an operator has removed its former member. */
  readonly rejoinsRemoved?: boolean | undefined;
  /** Why it cannot set its old files aside. It then stops instead of joining. */
  readonly obstacle?: string | undefined;
  /** Its former member is of another side, which may have another cluster ID. */
  readonly isLeaving?: boolean;
}

/** A member without a log that asks who it is. */
export interface Applicant {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Set for `quorate start`, which also joins as a further member. It answers with `token` at its URLs. */
  readonly start?: StartClaim | undefined;
  readonly isStandby?: boolean;
}

/** What one member knows about an applicant, without asking a quorum. */
export interface Finding {
  /**
   * `lost`: it has run in this cluster. `awaited`: it is a member that never published. `removed`: an operator has
   * removed its former member.
   */
  readonly state: "absent" | "awaited" | "lost" | "removed";
  readonly clusterId: bigint;
  /** The member that the applicant was or will be. 0 if there is none now. */
  readonly id: MemberId;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
}

export type Decision =
  | { readonly kind: "absent" }
  | { readonly kind: "wait" | "refused"; readonly reason: string }
  | {
      readonly kind: "join";
      readonly clusterId: bigint;
      readonly id: MemberId;
      readonly members: readonly MemberRecord[];
    };

export const readApplicant = (f: Fields): Applicant => ({
  name: f.text("name"),
  peerUrls: f.texts("peerUrls"),
  start: f.optional("start", (one) => ({
    token: one.text("token"),
    former: one.optional("former", readFormerMember),
    rejoinsRemoved: one.flag("rejoinsRemoved"),
    obstacle: one.has("obstacle") ? one.text("obstacle") : undefined,
    isLeaving: one.flag("isLeaving"),
  })),
  isStandby: f.flag("isStandby"),
});

export function readFinding(f: Fields): Finding {
  return {
    state: f.choice("state", ["absent", "awaited", "lost", "removed"]),
    clusterId: f.id("clusterId"),
    id: f.id("id"),
    hasLeader: f.flag("hasLeader"),
    isLeader: f.flag("isLeader"),
  };
}

export const readMembers = (f: Fields): MemberRecord[] =>
  f.objects("members", (member) => ({
    id: member.id("id"),
    name: member.text("name"),
    peerUrls: member.texts("peerUrls"),
    clientUrls: member.texts("clientUrls"),
    isLearner: member.flag("isLearner"),
  }));

export function readDecision(f: Fields): Decision {
  const kind = f.text("kind");
  if (kind === "absent") return { kind };
  if (kind !== "join") return { kind: kind === "refused" ? kind : "wait", reason: f.text("reason") };
  return { kind, clusterId: f.id("clusterId"), id: f.id("id"), members: readMembers(f) };
}
