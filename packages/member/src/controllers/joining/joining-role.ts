/** Decides the role of a joiner: voter, learner or spare. */

/** The role of a member whose disk is lost. `demoted` is a spare by an operator's choice. */
export type FormerRole = "voter" | "learner" | "spare" | "demoted";

export interface JoiningFacts {
  /** A `FormerRole`, if the machine was a member. */
  readonly former: string | undefined;
  /** Its former member was removed just now. After a longer time, a spare may have taken its vote. */
  readonly isSuccessor: boolean;
  /** It runs `quorate start`, and no member runs etcd. */
  readonly isUnderPolicy: boolean;
  readonly isStandby: boolean;
}

export function decideJoiningRole(facts: JoiningFacts): "voter" | "learner" | "spare" {
  const { former, isSuccessor, isUnderPolicy, isStandby } = facts;
  if (former === "learner") return "learner";
  if (former === "spare" || former === "demoted") return "spare";
  return isSuccessor || (!isUnderPolicy && !isStandby) ? "voter" : "spare";
}
