/** How `member status`, doctor and the console show spares, standbys and the policy. */
import { durationText } from "@quorate/base";
import type { ShownRole } from "./cluster-status.ts";
import type { MemberHealth, PolicyStatus } from "./gen/quorate.gen.ts";

/** Returns the role, with `spare` and `standby` for these kinds of learners. */
export function roleText({
  role,
  isSpare,
  isStandby,
}: Pick<MemberHealth, "role" | "isSpare" | "isStandby">): ShownRole {
  if (!isSpare) return role;
  return isStandby ? "standby" : "spare";
}

export const lagText = (lagMs: number): string => `${(lagMs / 1000).toFixed(1)} s`;

/** Returns whole sentences about the next action, and about what holds the policy back. */
export function policyLines(policy: PolicyStatus | undefined): string[] {
  if (policy === undefined) return [];
  const { next, reason, inMs, notes } = policy;
  if (next === "") return notes.length === 0 ? ["The policy has nothing to do."] : notes;
  const when = inMs === 0 ? "Now" : `In ${durationText(1000 * Math.ceil(inMs / 1000))}`;
  return [`${when}, ${next}. The reason will be that ${reason}.`, ...notes];
}
