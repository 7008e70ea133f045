/** Which revisions the segments of one timeline can restore, judged by their names. The segments are sorted as in `Timeline`. */
import { type EventsSegment, eventsOf, type Segment, type SnapshotSegment, snapshotsOf } from "../format/names.ts";

/** Revisions from `first` up to and including `last`. */
export interface RevisionSpan {
  /**
   * - `unrecorded`: the cluster had compacted or skipped them, or did not send them.
   * - `missing`: an agent has written a segment for `first`, which is not there.
   * - `baseless`: no snapshot precedes them, as during a pruning.
   */
  readonly state: "restorable" | "unrecorded" | "missing" | "baseless";
  readonly first: number;
  readonly last: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Returns a function that gives the segment which continues furthest after a revision. The revisions must not fall. */
function successors(segments: readonly Segment[]): (revision: number) => EventsSegment | undefined {
  const waiting = eventsOf(segments).sort((a, b) => b.first - a.first);
  let best: EventsSegment | undefined;
  return (revision) => {
    for (let next = waiting.at(-1); next !== undefined && next.first <= revision + 1; next = waiting.at(-1)) {
      if (next.last > (best?.last ?? 0)) best = next;
      waiting.pop();
    }
    return best !== undefined && best.last > revision ? best : undefined;
  };
}

function gapAfter(
  { last, lastMs }: RevisionSpan,
  state: RevisionSpan["state"],
  end: number,
  endMs: number,
): RevisionSpan {
  return { state, first: last + 1, firstMs: lastMs, last: end, lastMs: endMs };
}

function baselessSpans(segments: readonly Segment[], base: SnapshotSegment | undefined): RevisionSpan[] {
  const early = eventsOf(segments).filter(({ last }) => base === undefined || last < base.last);
  const start = early[0];
  const end = early.at(-1);
  if (start === undefined || end === undefined) return [];
  const last = base === undefined ? end.last : base.last - 1;
  return [{ state: "baseless", first: start.first, firstMs: start.firstMs, last, lastMs: (base ?? end).lastMs }];
}

/** Returns the spans in order, without gaps between them. */
export function spansOf(segments: readonly Segment[]): RevisionSpan[] {
  const snapshots = snapshotsOf(segments);
  const spans = baselessSpans(segments, snapshots[0]);
  const after = successors(segments);
  let open: RevisionSpan | undefined;
  for (const { last, lastMs, lostFrom } of snapshots) {
    if (open !== undefined && last > open.last + 1) {
      const isKnown = lostFrom > 0 && lostFrom <= open.last + 1;
      spans.push(open, gapAfter(open, isKnown ? "unrecorded" : "missing", last - 1, lastMs));
      open = undefined;
    }
    open ??= { state: "restorable", first: last, firstMs: lastMs, last, lastMs };
    if (last >= open.last) open = { ...open, last, lastMs };
    for (let next = after(open.last); next !== undefined; next = after(next.last))
      open = { ...open, last: next.last, lastMs: next.lastMs };
  }
  const end = segments.at(-1);
  if (open === undefined || end === undefined) return spans;
  return [...spans, open, ...(end.last > open.last ? [gapAfter(open, "missing", end.last, end.lastMs)] : [])];
}

/** Returns the segments that continue a revision without a gap, until one has `goal`. They may overlap. */
export function eventsAfter(segments: readonly Segment[], revision: number, goal: number = Infinity): EventsSegment[] {
  const after = successors(segments);
  const events: EventsSegment[] = [];
  for (let at = revision; at < goal;) {
    const next = after(at);
    if (next === undefined) break;
    events.push(next);
    at = next.last;
  }
  return events;
}

export interface RestoreRoute {
  readonly snapshot: SnapshotSegment;
  /** They may overlap. */
  readonly events: readonly EventsSegment[];
}

/** @param atMs a snapshot after this time is the last choice, because it may have later users. */
export function routeTo(
  segments: readonly Segment[],
  revision: number,
  atMs: number = Infinity,
): RestoreRoute | undefined {
  const bases = snapshotsOf(segments).filter(({ last }) => last <= revision);
  const from = (snapshot: SnapshotSegment | undefined): RestoreRoute | undefined => {
    if (snapshot === undefined) return undefined;
    const events = eventsAfter(segments, snapshot.last, revision);
    return (events.at(-1) ?? snapshot).last < revision ? undefined : { snapshot, events };
  };
  return from(bases.findLast(({ lastMs }) => lastMs <= atMs)) ?? from(bases.at(-1));
}
