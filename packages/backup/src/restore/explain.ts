/** Why a revision cannot be restored, and which one can. */
import { UnrestorableError } from "../errors.ts";
import type { Timeline } from "../format/names.ts";
import { timeText } from "../times.ts";
import { type RevisionSpan, spansOf } from "./coverage.ts";

export function gapText(timeline: string, { state, first, last }: RevisionSpan): string {
  const revisions = `revisions ${first} to ${last} of timeline ${timeline}`;
  if (state === "unrecorded")
    return `the cluster had compacted or skipped the ${revisions}, or did not send them to an agent`;
  if (state === "baseless") return `the snapshot before the ${revisions} is missing`;
  return `the segment with revision ${first} is missing, and the ${revisions} need it`;
}

/** Names the nearest revisions that can be restored. */
export function nearestText(spans: readonly RevisionSpan[], revision: number): string {
  const good = spans.filter(({ state }) => state === "restorable");
  const before = good.findLast(({ last }) => last < revision);
  const after = good.find(({ first }) => first > revision);
  const sentences = [
    before && `The last revision before it that can be restored is ${before.last}, of ${timeText(before.lastMs)}.`,
    after && `The first revision after it that can be restored is ${after.first}, of ${timeText(after.firstMs)}.`,
  ];
  return sentences.filter(Boolean).join(" ") || "No revision of this timeline can be restored.";
}

/** @param damage the problems of the segments that were taken out of `timeline`. */
export function unrestorable(timeline: Timeline, revision: number, damage: readonly string[] = []): UnrestorableError {
  const spans = spansOf(timeline.segments);
  const gap = spans.find(({ first, last }) => first <= revision && revision <= last);
  const cause = damage.slice(0, 3).join("; ") || (gap ? gapText(timeline.name, gap) : "the backup does not have it");
  return new UnrestorableError(`revision ${revision} cannot be restored: ${cause}`, nearestText(spans, revision));
}
