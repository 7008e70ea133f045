/**
 * Delays a shorter `--keep`.
 *
 * Suppose that a target keeps 30 days, and an operator who wants six months writes `--keep 6m`. That is six minutes, and
 * nothing brings a pruned segment back. So the stored period stays in force for a day, while the agent says what will go.
 * The price is a day of space. An operator who needs that space at once repeats the period in `--accept-keep`.
 */
import { type Segment, snapshotsOf, type Timeline } from "../format/names.ts";
import { agesFile, emptyIfDamaged, readRecord, type StoredSettings } from "../format/records.ts";
import { storedSettings } from "../restore/catching-up.ts";
import type { BackupTarget } from "../target.ts";
import { dayMs, periodText, periodWord, timeText } from "../times.ts";

export const shorteningWaitMs: number = dayMs;

export type StoredPeriod = Pick<StoredSettings, "keepMs" | "nextKeepMs" | "askedMs">;

/** The key of a wait in `ages.json`. A new request has another one, so it inherits no time. */
export const waitKeyOf = ({ askedMs }: StoredPeriod): string => `keep-${askedMs}`;

/** Returns the period that an agent stores at its start. Any other period than the waiting one ends the wait. */
export function askFor(stored: StoredPeriod, givenMs: number | undefined, nowMs: number): StoredPeriod {
  const { keepMs, nextKeepMs, askedMs = nowMs } = stored;
  const wantedMs = givenMs ?? keepMs ?? nextKeepMs;
  if (wantedMs === undefined) return {};
  if (wantedMs >= (keepMs ?? Infinity)) return { keepMs: wantedMs };
  return {
    ...(keepMs !== undefined && { keepMs }),
    nextKeepMs: wantedMs,
    askedMs: wantedMs === nextKeepMs ? askedMs : nowMs,
  };
}

/**
 * Tells whether the backup reaches further back than a period, which therefore deletes a part of it with the next
 * snapshot at the latest. The times in the names count too, because the measured ages may be lost and then grow again.
 */
export function reachesBeyond(
  timelines: readonly Timeline[],
  ageOf: (segment: Segment) => number,
  keepMs: number,
): boolean {
  const segments = timelines.flatMap((one) => one.segments);
  const endMs = segments.at(-1)?.lastMs ?? 0;
  return snapshotsOf(segments.slice(0, -1)).some((one) => Math.max(ageOf(one), endMs - one.lastMs) >= keepMs);
}

export interface ShorteningFacts {
  readonly waitedMs: number;
  /** The period of `--accept-keep`. */
  readonly acceptedMs: number | undefined;
  readonly wouldDelete: (keepMs: number) => boolean;
}

/** Returns the period that is in force now, with the shorter one if that must still wait. */
export function decidePeriod(
  period: StoredPeriod,
  { waitedMs, acceptedMs, wouldDelete }: ShorteningFacts,
): StoredPeriod {
  const { nextKeepMs } = period;
  if (nextKeepMs === undefined) return period;
  const waits = nextKeepMs !== acceptedMs && waitedMs < shorteningWaitMs && wouldDelete(nextKeepMs);
  return waits ? period : { keepMs: nextKeepMs };
}

export interface ShorteningNotice {
  readonly text: string;
  readonly advice: string;
}

/** Says what a waiting period will delete. Undefined if none waits. */
export function shorteningNotice(
  { keepMs, nextKeepMs }: StoredPeriod,
  timelines: readonly Timeline[],
  waitedMs: number,
  nowMs: number,
): ShorteningNotice | undefined {
  const oldest = timelines[0]?.segments[0];
  if (nextKeepMs === undefined || oldest === undefined) return undefined;
  const leftMs = Math.max(0, shorteningWaitMs - waitedMs);
  const word = periodWord(nextKeepMs);
  const stored = keepMs === undefined ? "what the target holds" : `the stored period (${periodText(keepMs)})`;
  const until = timeText(Math.round((nowMs + leftMs - nextKeepMs) / 1000) * 1000);
  return {
    text:
      `--keep ${word} means ${periodText(nextKeepMs)}, which is shorter than ${stored}. ` +
      `In ${periodText(Math.max(1, Math.ceil(leftMs / 60_000)) * 60_000)}, the agent will delete the history ` +
      `from ${timeText(oldest.lastMs)} (revision ${oldest.last}) up to its last snapshot before ${until}`,
    advice:
      `To keep that history, restart the agent with --keep ${periodWord(keepMs ?? Infinity)}. ` +
      `To delete it now, add --accept-keep ${word}.`,
  };
}

/** For a reader: the notice of the wait that the target has stored. */
export async function storedShortening(
  target: BackupTarget,
  timelines: readonly Timeline[],
): Promise<ShorteningNotice | undefined> {
  const period = await storedSettings(target);
  if (period.nextKeepMs === undefined) return undefined;
  const ages = await readRecord(target.store, agesFile).catch(emptyIfDamaged);
  return shorteningNotice(period, timelines, ages[waitKeyOf(period)] ?? 0, Date.now());
}
