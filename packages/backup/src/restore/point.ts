/** Finds the timeline and the revision that a user means. */
import { invariant } from "@quorate/base";
import { BackupError } from "../errors.ts";
import type { Recorded } from "../format/events.ts";
import { eventsOf, type Timeline, type Segment } from "../format/names.ts";
import type { BackupTarget } from "../target.ts";
import { skewMsMax, timeText } from "../times.ts";
import { spansOf } from "./coverage.ts";
import { gapText, nearestText } from "./explain.ts";

/** Without a revision and a time, it means the newest state. */
export interface RestoreRequest {
  readonly revision?: number | undefined;
  readonly atMs?: number | undefined;
  /** The name or the number of a timeline. */
  readonly timeline?: string | undefined;
}

function fitting(timelines: readonly Timeline[], { revision, atMs, timeline }: RestoreRequest): Timeline[] {
  if (timeline !== undefined)
    return timelines.filter(({ name, number }) => name === timeline || number === Number(timeline));
  const begun = timelines.filter(({ segments }) => {
    const { first = 0, firstMs = 0 } = spansOf(segments)[0] ?? {};
    return first <= (revision ?? first) && firstMs <= (atMs ?? firstMs);
  });
  const having = begun.filter(({ segments }) => revision !== undefined && revision <= (segments.at(-1)?.last ?? 0));
  if (having.length > 0) return having;
  return begun.length > 0 ? begun.slice(-1) : timelines.slice(0, 1);
}

/** If no timeline has the point, it returns the nearest one. @throws BackupError */
export function chooseTimeline(timelines: readonly Timeline[], request: RestoreRequest): Timeline {
  const found = fitting(timelines, request);
  if (found[0] !== undefined && found.length === 1) return found[0];
  const names = (found.length === 0 ? timelines : found).map(({ name }) => name).join(", ");
  throw new BackupError(
    found.length === 0
      ? `the backup has no timeline ${JSON.stringify(request.timeline)}`
      : "several timelines fit, because a restored cluster has repeated revisions",
    `Choose one of ${names} with --history. \`quoratectl backup list\` shows their times.`,
  );
}

export interface RestorePoint {
  readonly revision: number;
  /** Why later revisions may be from before the time too. */
  readonly doubt: string | undefined;
}

/**
 * Finds a revision up to `revision` that was received after the time. Then one of the two has a wrong time. A time that
 * is still in the future is known to be the wrong one.
 */
async function findLater(
  target: BackupTarget,
  segments: readonly Segment[],
  revision: number,
  atMs: number,
): Promise<Recorded | undefined> {
  const fromMs = atMs + skewMsMax;
  const toMs = Date.now() + skewMsMax;
  for (const segment of eventsOf(segments)) {
    if (segment.first > revision || segment.lastMs <= fromMs || segment.firstMs > toMs) continue;
    const { revisions } = await target.readEvents(segment);
    const later = revisions.find((one) => one.revision <= revision && !one.isLate && one.atMs > fromMs);
    if (later !== undefined) return later;
  }
  return undefined;
}

/** Tells whether the time of a revision is after that of a later revision, or in the future. */
const isAhead = ({ revision, atMs }: Recorded, segments: readonly Segment[]): boolean =>
  atMs - skewMsMax > Date.now() || segments.some(({ last, lastMs }) => last >= revision && atMs - skewMsMax > lastMs);

/** Returns the highest revision that an agent had received at a time. @throws BackupError, SegmentError */
export async function pointAt(target: BackupTarget, { name, segments }: Timeline, atMs: number): Promise<RestorePoint> {
  let revision = segments.findLast(({ lastMs }) => lastMs <= atMs)?.last ?? 0;
  const punctual = new Map<number, Recorded>();
  for (const segment of eventsOf(segments)) {
    if (segment.last <= revision || (segment.firstMs > atMs && segment.first > revision + 1)) continue;
    for (const recorded of (await target.readEvents(segment)).revisions) {
      if (recorded.atMs <= atMs) revision = Math.max(revision, recorded.revision);
      else if (!recorded.isLate) punctual.set(recorded.revision, recorded);
    }
  }
  const spans = spansOf(segments);
  const start = spans[0];
  const end = spans.at(-1);
  invariant(start !== undefined && end !== undefined, "a timeline has segments");
  const time = timeText(atMs);
  if (revision < start.first) throw new BackupError(`the backup begins after ${time}`, nearestText(spans, 0));
  const gap = spans.find(({ state, first }) => state !== "restorable" && first === revision + 1);
  if (gap !== undefined && atMs > gap.firstMs)
    throw new BackupError(`the state of ${time} is unknown: ${gapText(name, gap)}`, nearestText(spans, gap.first));
  const next = punctual.get(revision + 1);
  const odd = next !== undefined && isAhead(next, segments) ? next : await findLater(target, segments, revision, atMs);
  if (odd !== undefined) {
    throw new BackupError(
      `the state of ${time} is unknown, because a clock was wrong: revision ${odd.revision} has the time ${timeText(odd.atMs)}`,
      `Name the state with --to-revision. The last revision with an earlier time than yours is ${revision}.`,
    );
  }
  if (next !== undefined) return { revision, doubt: undefined };
  const doubt =
    revision === end.last
      ? `this timeline has no write after ${timeText(end.lastMs)}. If no agent ran after that, later writes are missing`
      : `no agent was following when revision ${revision + 1} was written, or its clock had jumped, so that may have been before ${time}`;
  return { revision, doubt };
}
