/** Kinds of violations. */
export type ViolationKind =
  | "duplicate-revision" // two writes have the same revision
  | "missing-revision" // no write can have created a revision
  | "wrong-answer" // a response does not match the state at its revision
  | "real-time" // the order of two revisions contradicts the clock
  | "compaction" // no time of a compaction explains the responses
  | "no-order"; // some response is wrong, no matter which unknown writes took effect

/** A few operations that contradict each other. */
export interface HistoryViolation {
  readonly kind: ViolationKind;
  /** Positions in the operations of the history, ascending. */
  readonly operations: readonly number[];
  readonly reason: string;
}

/** `unknown` means that the search reached its limit or that the judges disagree. It counts as a failure. */
export type HistoryVerdict =
  | { readonly outcome: "linearizable" }
  | { readonly outcome: "not-linearizable"; readonly violation: HistoryViolation }
  | { readonly outcome: "unknown"; readonly reason: string };
