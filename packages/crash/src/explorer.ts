import { invariant, type LogIndex, SeededRandom } from "@quorate/base";
import { CrashPoints } from "./crash-points.ts";
import type { CrashImage } from "./disk-image.ts";
import { type LossBounds, lossPatternsAt, keptBy } from "./loss-patterns.ts";
import { type RestartOutcome, inspect, judgeRestart } from "./inspect.ts";
import { describe, type JournalOperation } from "./journal.ts";
import type { GuaranteeLog } from "./guarantees.ts";
import type { Reference } from "./reference.ts";
import type { RunSetting } from "./setting.ts";

/** A recorded run, ready to be explored. */
export interface RecordedRun {
  /** The initial disk, all of it durable. */
  readonly base: CrashImage;
  readonly journal: readonly JournalOperation[];
  readonly guaranteeLog: GuaranteeLog;
  /** The expected states. Every entry of the last leader is committed. */
  readonly reference: Reference;
  /** Last index that the run wrote. The leader after a restart has more entries. */
  readonly lastIndex: LogIndex;
  readonly setting: RunSetting;
  /** Exploration starts at this operation. Earlier ones belong to another recording. */
  readonly from: number;
}

export interface ExploreOptions {
  readonly bounds: LossBounds;
  readonly seed: number;
  /** Approximate number of images to open; by default all that the bounds allow. */
  readonly imagesMax?: number;
  /** Every n-th member also continues after its start; 1 for all. */
  readonly goOnEvery?: number;
}

/** An image from which the member did not recover, and how to reproduce it. */
export interface RecoveryFailure {
  /**
   * `at:pattern`: the number of operations before the crash, and the loss pattern of the pending ones. See
   * `second-crash.ts` for images after two crashes.
   */
  readonly image: string;
  readonly problem: string;
  /** The pending operations, oldest first. */
  readonly pending: readonly string[];
}

export interface Explored {
  /** Number of different images that were opened. */
  readonly images: number;
  /** Number of images that failed at one place or more. */
  readonly failed: number;
  readonly failures: readonly RecoveryFailure[];
}

/** Further failures are only counted. */
const failuresMax = 20;

/** Opens disk images of crashes at every operation of a recording. */
export async function explore(recording: RecordedRun, options: ExploreOptions): Promise<Explored> {
  const { bounds, seed, imagesMax = Number.POSITIVE_INFINITY, goOnEvery = 1 } = options;
  const all = imagesMax === Number.POSITIVE_INFINITY ? 0 : countImages(recording, options);
  const share = all <= imagesMax ? 1 : imagesMax / all;
  const random = new SeededRandom(seed);
  const known = new Map<string, RestartOutcome>();
  const failures: RecoveryFailure[] = [];
  const failed = new Set<string>();
  const points = new CrashPoints(recording.base, recording.journal);
  do {
    if (points.at < recording.from) continue;
    const guarantees = recording.guaranteeLog.at(points.at);
    for (const pattern of lossPatternsAt(points, bounds, seed)) {
      // The patterns that keep or lose everything are always tried.
      if (share < 1 && pattern !== "all" && pattern !== "none" && random.below(1_000_000) >= share * 1_000_000)
        continue;
      const kept = keptBy(pattern);
      const key = points.key(kept);
      let facts = known.get(key);
      if (facts === undefined) {
        const goOn = known.size % goOnEvery === 0;
        facts = await inspect(points.image(kept), recording.reference, recording.setting, goOn);
        known.set(key, facts);
      }
      const problem = judgeRestart(facts, guarantees);
      if (problem === undefined) continue;
      failed.add(key);
      if (failures.length < failuresMax) failures.push(failureAt(points, pattern, problem));
    }
  } while (points.advance());
  return { images: known.size, failed: failed.size, failures };
}

function countImages(recording: RecordedRun, { bounds, seed }: ExploreOptions): number {
  const points = new CrashPoints(recording.base, recording.journal);
  const keys = new Set<string>();
  do {
    if (points.at < recording.from) continue;
    for (const pattern of lossPatternsAt(points, bounds, seed)) keys.add(points.key(keptBy(pattern)));
  } while (points.advance());
  return keys.size;
}

function failureAt(points: CrashPoints, pattern: string, problem: string): RecoveryFailure {
  const pending = points.pending.map((operation, i) => `${i}: ${describe(operation)}`);
  return { image: `${points.at}:${pattern}`, problem, pending };
}

/** Returns the crash points after `at` operations of a recording. */
export function pointsAt(recording: RecordedRun, at: number): CrashPoints {
  const points = new CrashPoints(recording.base, recording.journal);
  while (points.at < at) invariant(points.advance(), "the recording has so many operations", () => ({ at }));
  return points;
}

/** Opens one image again. Returns its failure, or undefined. */
export async function openImage(
  recording: RecordedRun,
  at: number,
  pattern: string,
): Promise<RecoveryFailure | undefined> {
  const points = pointsAt(recording, at);
  const facts = await inspect(points.image(keptBy(pattern)), recording.reference, recording.setting, true);
  const problem = judgeRestart(facts, recording.guaranteeLog.at(at));
  return problem === undefined ? undefined : failureAt(points, pattern, problem);
}
