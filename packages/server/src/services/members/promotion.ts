import { KvError } from "@quorate/api";
import { AbortError, type MemberId } from "@quorate/base";
import type { ChangeCaller, Member } from "@quorate/member";
import type { RequestMetrics } from "../../metrics/requests.ts";

/** Returns why a learner was not promoted. The texts are those of etcd's members. */
export function promotionText(error: unknown): string {
  if (error instanceof AbortError) return "context canceled";
  if (!(error instanceof KvError)) return String(error);
  if (error.code === "memberNotFound") return "membership: ID not found";
  if (error.code === "memberNotLearner") return "membership: can only promote a learner member";
  return error.message;
}

/** Promotes a learner if this member is the leader, and counts the result. Rejects like `MembershipChanges`. */
export async function promoteHere(
  member: Member,
  metrics: RequestMetrics,
  id: MemberId,
  caller: ChangeCaller,
): Promise<void> {
  try {
    await member.changes.promoteAsLeader(id, caller);
    metrics.onPromotion(undefined);
  } catch (error) {
    metrics.onPromotion(promotionText(error));
    throw error;
  }
}
