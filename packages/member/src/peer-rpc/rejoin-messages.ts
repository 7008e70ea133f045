/** The requests and responses with which `--rejoin` and `quorate start` ask to join. */
import type { MemberId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import * as v from "valibot";
import {
  boolean,
  type FormerMember,
  formerMemberSchema,
  id64,
  type JsonSchema,
  maybe,
  memberId,
  object,
  strings,
} from "@quorate/datadir";

interface StartApplication {
  readonly token: string;
  readonly former: FormerMember | undefined;
  /** Whether the machine joins even if an operator has removed its former member. */
  readonly rejoinsRemoved?: boolean | undefined;
  /** Why it cannot quarantine its old files. It then stops instead of joining. */
  readonly obstacle?: string | undefined;
  /** Its former member is of another branch, which may have another cluster ID. */
  readonly isLeaving?: boolean;
}

/** A joiner: a machine without a usable log that asks a cluster for its member ID. */
export interface JoinerInfo {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /**
   * Set for `quorate start`, which may also join as an additional member. The joiner answers with `token` at its URLs.
   */
  readonly start?: StartApplication | undefined;
  readonly isStandby?: boolean;
}

/** What one member knows about a joiner, without asking a quorum. */
export interface JoinerStatus {
  /**
   * `lost`: it has run in this cluster. `awaited`: it is a member that never published. `removed`: an operator has
   * removed its former member.
   */
  readonly state: "absent" | "awaited" | "lost" | "removed";
  readonly clusterId: bigint;
  /** The member that the joiner was or will be. 0 if there is none now. */
  readonly id: MemberId;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
}

export type JoinDecision =
  | { readonly kind: "absent" }
  | { readonly kind: "wait" | "refused"; readonly reason: string }
  | {
      readonly kind: "join";
      readonly clusterId: bigint;
      readonly id: MemberId;
      readonly members: readonly MemberRecord[];
    };

export const joinerSchema: JsonSchema<JoinerInfo> = object({
  name: v.string(),
  peerUrls: strings,
  start: maybe(
    object({
      token: v.string(),
      former: maybe(formerMemberSchema),
      rejoinsRemoved: boolean,
      obstacle: maybe(v.string()),
      isLeaving: boolean,
    }),
  ),
  isStandby: boolean,
});

export const joinerStatusSchema: JsonSchema<JoinerStatus> = object({
  state: v.picklist(["absent", "awaited", "lost", "removed"]),
  clusterId: id64,
  id: memberId,
  hasLeader: boolean,
  isLeader: boolean,
});

export const membersSchema: JsonSchema<MemberRecord[]> = v.array(
  object({ id: memberId, name: v.string(), peerUrls: strings, clientUrls: strings, isLearner: boolean }),
);

export const decisionSchema: JsonSchema<JoinDecision> = v.union([
  object({ kind: v.literal("absent") }),
  object({ kind: v.literal("join"), clusterId: id64, id: memberId, members: membersSchema }),
  // An unknown kind means that the joiner must wait.
  object({
    kind: v.pipe(v.string(), v.notValue("join"), v.fallback(v.picklist(["refused", "wait"]), "wait")),
    reason: v.string(),
  }),
]);
