/** Tells the jumps of the revision from the gaps, for `list` and `verify`. Neither can be restored. */
import type { TimelineNote } from "../format/names.ts";
import type { RevisionSpan } from "./coverage.ts";

/** `jumped`: a recovery or a restore has left these revisions out, and the agent has found no write to be missing. */
export interface ListedSpan extends Omit<RevisionSpan, "state"> {
  /** `usersChanged`: a restore refuses these revisions, until the agent has saved another snapshot. */
  readonly state: RevisionSpan["state"] | "jumped" | "usersChanged";
}

/** Splits each gap that begins with a jump. Writes between the jump and the next snapshot stay a gap. */
export function withJumps(spans: readonly ListedSpan[], notes: readonly TimelineNote[]): ListedSpan[] {
  return spans.flatMap((span): ListedSpan[] => {
    const jumps = notes.filter(({ kind, value }) => kind === "raised" && span.first <= value && value <= span.last + 1);
    if (span.state !== "unrecorded" || jumps.length === 0) return [span];
    const last = Math.min(span.last, Math.max(...jumps.map(({ value }) => value)));
    const later = last < span.last ? [{ ...span, first: last + 1 }] : [];
    return [{ ...span, state: "jumped", last }, ...later];
  });
}
