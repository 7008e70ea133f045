import type { Steps } from "@quorate/base";
import type { ApplyResult } from "./apply-result.ts";

/**
 * A change that takes several turns of the loop, because it has very many keys or operations. Until its end, no other
 * entry is applied, no part of the change becomes durable, and reads see the state before it.
 */
export interface LongChange {
  /** Does a part of the work. @returns the outcome after the last step, and undefined before. */
  step(): ApplyResult | undefined;
}

/** Starts work. If it needs more than one part, returns a change for the rest. */
export function inSteps(steps: Steps<ApplyResult>): ApplyResult | LongChange {
  const step = (): ApplyResult | undefined => {
    const next = steps.next();
    return next.done === true ? next.value : undefined;
  };
  return step() ?? { step };
}
