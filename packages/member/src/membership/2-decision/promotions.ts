/** Decides a requested promotion by etcd's rule. A learner that the new quorum would need must also be ready. */
import { quorumOf } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import type { MemberContext } from "../../context.ts";
import type { ChangeRefusal } from "../advice.ts";
import type { Readiness } from "../facts/readiness.ts";
import { appliedRefusal, learnerBehind, neededLearner } from "./change-refusals.ts";
import { checkPromote, type ReconfigurationView, viewOf, voters } from "./reconfiguration.ts";

/** The longest time for which a request waits until a running learner is ready or promoted. */
export const promotionWaitMs = 3000;
/** A learner can be promoted on request if it has this share of the leader's log. */
const learnerReadyShare = 0.9;

export interface PromotionFacts {
  readonly id: MemberId;
  readonly view: ReconfigurationView;
  readonly isLeader: boolean;
  readonly progress: readonly { readonly id: MemberId; readonly match: number; readonly isLearner: boolean }[];
  readonly healthyVoters: number;
  /** Why the learner is not ready. Undefined if it is ready, or if this member is not the leader. */
  readonly whyNotReady: string | undefined;
}

type PromotionDecision =
  { readonly kind: "promote" | "wait" | "not-leader" } | { readonly kind: "refuse"; readonly refusal: ChangeRefusal };

export function promotionFacts(context: MemberContext, readiness: Readiness, id: MemberId): PromotionFacts {
  const view = viewOf(context);
  const isLeader = context.node.role === "leader";
  const healthyVoters = voters(view.members).filter((voter) => readiness.isHealthy(voter.id)).length;
  const whyNotReady = isLeader && context.membership.get(id) ? readiness.whyNotReady(id)?.text : undefined;
  return { id, view, isLeader, progress: context.node.status().progress, healthyVoters, whyNotReady };
}

/** @param waitedMs 0 for a new request. After the decision `wait`, ask again. */
export function decidePromotion(
  facts: PromotionFacts,
  isStrict: boolean,
  waitedMs: number,
  limitMs: number = promotionWaitMs,
): PromotionDecision {
  if (!facts.isLeader) return { kind: "not-leader" };
  if (waitedMs === 0) {
    const refusal = checkProgress(facts) ?? (isStrict ? checkPromote(facts.view, facts.id) : undefined);
    if (refusal !== undefined) return { kind: "refuse", refusal };
  }
  if (isStrict && checkNeeded(facts) !== undefined && waitedMs < limitMs) return { kind: "wait" };
  const refusal = checkPromotion(facts, isStrict);
  return refusal === undefined ? { kind: "promote" } : { kind: "refuse", refusal };
}

/** The part of the decision that must still hold at each proposal. */
export const checkPromotion = (facts: PromotionFacts, isStrict: boolean): ChangeRefusal | undefined =>
  isStrict ? (checkPromote(facts.view, facts.id) ?? checkNeeded(facts)) : undefined;

function checkProgress({ id, view, progress }: PromotionFacts): ChangeRefusal | undefined {
  const learner = progress.find((one) => one.id === id);
  if (learner === undefined) return appliedRefusal(view, "memberNotFound", id);
  const leaderMatch = progress.find((one) => one.id === view.local)?.match ?? 0;
  if (learner.match >= leaderMatch * learnerReadyShare) return undefined;
  const refusal = learnerBehind(view, id, { match: learner.match, leaderMatch });
  // etcd gives this error also for a voter that lags behind.
  const { explanation } = learner.isLearner ? refusal : appliedRefusal(view, "memberNotLearner", id);
  return { ...refusal, explanation };
}

/** Refuses a learner for which each write would have to wait after its promotion. */
function checkNeeded({ id, view, healthyVoters, whyNotReady }: PromotionFacts): ChangeRefusal | undefined {
  if (whyNotReady === undefined || healthyVoters >= quorumOf(voters(view.members).length + 1)) return undefined;
  const learner = view.members.find((member) => member.id === id && member.isLearner);
  return learner && neededLearner(view, learner, whyNotReady);
}
