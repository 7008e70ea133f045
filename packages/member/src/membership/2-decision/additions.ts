/** Decides the role of a new member. A voter starts as a pending voter if it can, and otherwise votes at once as in etcd. */
import type { MemberId } from "@quorate/base";
import type { MemberOptions } from "../../options.ts";
import type { MemberContext } from "../../context.ts";
import type { ChangeRefusal } from "../advice.ts";
import { checkKeepsQuorum, checkPending, type LearnerSlot, learnerSlotOf } from "./capacity.ts";
import { urlHolder } from "./change-refusals.ts";
import { checkAdd, isPromotionNear, type ReconfigurationView, viewOf } from "./reconfiguration.ts";

export interface AdditionFacts {
  readonly view: ReconfigurationView;
  readonly options: Pick<MemberOptions, "strictReconfigCheck" | "memberAddPolicy">;
  readonly isUrlTaken: boolean;
  readonly slot: LearnerSlot;
  /** Why no pending voter can be added. */
  readonly obstacle: ChangeRefusal | undefined;
}

export interface Addition {
  readonly kind: "add";
  readonly role: "voter" | "pending-voter" | "learner" | "spare";
  /** Whether etcd's check of the present voters applies. */
  readonly isStrict: boolean;
  /** Why a voter cannot be pending. The voters that answer a probe must then suffice for the new quorum. */
  readonly obstacle?: ChangeRefusal;
}

type AdditionDecision =
  Addition | { readonly kind: "wait" } | { readonly kind: "refuse"; readonly refusal: ChangeRefusal };

export function additionFacts(context: MemberContext, peerUrls: readonly string[]): AdditionFacts {
  const view = viewOf(context);
  const isUrlTaken = urlHolder(view.members, peerUrls) !== undefined;
  return { view, options: context.options, isUrlTaken, slot: learnerSlotOf(context), obstacle: checkPending(context) };
}

/**
 * Decides an addition. After the decision `wait`, the caller catches up with the cluster and calls once more, because a
 * learner slot may be about to become free.
 */
export function decideAddition(wanted: Addition["role"], facts: AdditionFacts, hasWaited: boolean): AdditionDecision {
  const { view, options, isUrlTaken, slot, obstacle } = facts;
  const add = (role: Addition["role"]): Addition => ({ kind: "add", role, isStrict: options.strictReconfigCheck });
  const refuse = (refusal?: ChangeRefusal): AdditionDecision | undefined => refusal && { kind: "refuse", refusal };
  const check = (role: Addition["role"]): AdditionDecision | undefined => refuse(checkAddition(view, add(role)));

  // Only a running machine asks for these two roles. It may join while a voter is missing.
  if (wanted === "spare") return { ...add(wanted), isStrict: false };
  if (wanted === "pending-voter") return refuse(obstacle) ?? { ...add(wanted), isStrict: false };
  if (wanted === "learner") {
    const mustWait = !hasWaited && slot !== "free" && isPromotionNear(view);
    return check("learner") ?? (mustWait ? { kind: "wait" } : add("learner"));
  }
  if (options.memberAddPolicy === "immediate") return check("voter") ?? add("voter");

  const refused = check("pending-voter");
  if (!hasWaited && refused !== undefined) return refused;
  // The members refuse a URL that is taken when they apply the entry, and with etcd's error.
  if (isUrlTaken) return check("voter") ?? add("pending-voter");
  if (!hasWaited && (slot !== "free" || obstacle !== undefined)) return { kind: "wait" };
  if (obstacle === undefined) return refused ?? add("pending-voter");
  if (slot !== "crowded") return { ...add("voter"), obstacle };
  return { kind: "refuse", refusal: checkKeepsQuorum(view, obstacle) ?? { ...obstacle, code: "notEnoughStarted" } };
}

/** The part of the decision that must still hold at each proposal. @param silent the voters that failed the probe. */
export function checkAddition(
  view: ReconfigurationView,
  { role, isStrict, obstacle }: Addition,
  silent: readonly MemberId[] = [],
): ChangeRefusal | undefined {
  // A pending voter does not change the quorum, so the age of the connections does not matter.
  const nowMs = role === "pending-voter" ? Number.POSITIVE_INFINITY : view.nowMs;
  const refusal = isStrict ? checkAdd({ ...view, nowMs }, role === "learner") : undefined;
  return refusal ?? (obstacle && checkKeepsQuorum({ ...view, silent }, obstacle));
}
