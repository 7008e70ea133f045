import type { InvariantId } from "./catalogue.ts";

/** How a story of an operator can fail. */
type StoryRule =
  | "split"
  | "loss"
  | "stray"
  | "stuck"
  | "advice"
  | "bootstrap"
  | "green"
  | "healing"
  | "neighbour"
  | "left-behind"
  | "destroyed"
  | "address"
  | "quorum";

/** What a check can report: a broken invariant, a scenario that went wrong, or an error in the scenario itself. */
export type CheckId = InvariantId | `${"L" | "M" | "D" | "N" | "T" | "P"}${number}` | StoryRule | "script";

/** A broken invariant, or another failed check. */
export class Violation extends Error {
  override readonly name = "Violation";
  readonly invariant: CheckId;

  constructor(invariant: CheckId, message: string) {
    super(message);
    this.invariant = invariant;
  }
}

/** Throws a {@link Violation} unless `condition` holds. @param message called only for a violation. */
export function check(condition: boolean, invariant: CheckId, message: () => string): asserts condition {
  if (!condition) throw new Violation(invariant, message());
}
