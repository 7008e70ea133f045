/**
 * What may be pruned. No wall clock decides this, because one wrong start would delete the past for good. The age of a
 * segment is the time that agents have measured with monotonic clocks since they first saw it. It is never above the true age.
 */
import { type Timeline, isUnfinished, type Segment, snapshotsOf } from "../format/names.ts";
import type { Numbers } from "../format/records.ts";
import { retainedTimelines } from "../restore/retained.ts";
import { dayMs } from "../times.ts";

const checksumOf = ({ path }: Segment): string => path.slice(path.lastIndexOf("-") + 1);

/** Each stored age is a lower bound by itself, so agents may overwrite each other's file. */
export class Ages {
  /** By the monotonic clock. */
  #bornMs: ReadonlyMap<string, number> = new Map();

  /**
   * @param nowMs a time after `timelines` and `stored` were read.
   * @param waits the keys of other things than segments, whose age is measured too.
   */
  see(timelines: readonly Timeline[], stored: Numbers, nowMs: number, waits: readonly string[] = []): void {
    const aged = timelines.flatMap(({ segments, unfinished }) => [
      ...snapshotsOf(segments),
      ...segments.slice(-1),
      ...unfinished,
    ]);
    const bornMs = (key: string): number => Math.min(this.#bornMs.get(key) ?? nowMs, nowMs - (stored[key] ?? 0));
    this.#bornMs = new Map([...aged.map(checksumOf), ...waits].map((key) => [key, bornMs(key)]));
  }

  of(segment: Segment, nowMs: number): number {
    return this.ofKey(checksumOf(segment), nowMs);
  }

  ofKey(key: string, nowMs: number): number {
    return nowMs - (this.#bornMs.get(key) ?? nowMs);
  }

  toRecord(nowMs: number): Numbers {
    return Object.fromEntries([...this.#bornMs].map(([key, bornMs]) => [key, Math.floor(nowMs - bornMs)]));
  }
}

/** Returns the test for the segments of `timeline` that no state of the last `keepMs` needs. */
export function expiryOf(
  timeline: Timeline,
  timelines: readonly Timeline[],
  ageOf: (segment: Segment) => number,
  keepMs: number,
): (segment: Segment) => boolean {
  if (retainedTimelines(timelines).some(({ name }) => name === timeline.name)) return () => false;
  const isOld = (segment: Segment): boolean => ageOf(segment) >= keepMs;
  const end = timeline.segments.at(-1);
  const isReplaced = timelines.some(
    ({ number, segments }) => number > timeline.number && snapshotsOf(segments).some(isOld),
  );
  const isOver = isReplaced && end !== undefined && isOld(end);
  const base = isOver ? undefined : snapshotsOf(timeline.segments).findLast(isOld);
  const upTo = (isOver ? end : base)?.last ?? 0;
  return (segment) => {
    if (isUnfinished(segment)) return isOver || ageOf(segment) >= dayMs;
    return segment.last <= upTo && (segment.kind === "events" || (segment.path !== base?.path && isOld(segment)));
  };
}

const keepMsDefault = 14 * dayMs;

/** For a target that has no stored period. Undefined if an earlier agent must have had a longer one than the default. */
export function defaultKeepMs(timelines: readonly Timeline[]): number | undefined {
  const segments = timelines.flatMap((one) => one.segments);
  const second = snapshotsOf(segments)[1];
  const end = segments.at(-1);
  const isLonger = second !== undefined && end !== undefined && end.lastMs - second.lastMs > keepMsDefault + dayMs;
  return isLonger ? undefined : keepMsDefault;
}
