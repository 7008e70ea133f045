/**
 * Crashes of restarted members: a process ends, restarts from its disk, continues, gives guarantees, and then the power
 * fails.
 *
 * The first process can end in two ways. After a power cut, everything on the disk is durable. After a kill, the next
 * process sees all writes, but a power cut can still lose those that were not fsynced. A member must therefore fsync them
 * before it relies on them.
 *
 * The name of an image contains both crashes, like `12:killed/40:lose:1` or `12:none/33:all`. `12:none/lived` is the
 * restarted member without a second crash.
 */
import { invariant, SeededRandom } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import {
  type Explored,
  explore,
  type ExploreOptions,
  type RecoveryFailure,
  openImage,
  pointsAt,
  type RecordedRun,
} from "./explorer.ts";
import { lossPatternsAt, type LossBounds, keptBy } from "./loss-patterns.ts";
import { lastTerm } from "./recorder.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { MemberHarness, syncMs } from "./member-harness.ts";
import { self } from "./setting.ts";

export interface SecondCrashOptions {
  readonly seed: number;
  /** Approximate number of restarts; by default up to three for each operation. */
  readonly restartsMax?: number;
  /** Bounds for the second crash, and the approximate number of images for each restart. */
  readonly bounds: LossBounds;
  readonly imagesMax: number;
}

/** Names a kill instead of a power cut. */
export const killed = "killed";

/** Explores second crashes after restarts at all places of a recording. */
export async function exploreSecondCrashes(recording: RecordedRun, options: SecondCrashOptions): Promise<Explored> {
  const { seed, restartsMax = Number.POSITIVE_INFINITY, bounds, imagesMax } = options;
  const crashes = firstCrashes(recording, seed);
  const share = crashes.length <= restartsMax ? 1 : restartsMax / crashes.length;
  const random = new SeededRandom(seed);
  const failures: RecoveryFailure[] = [];
  let images = 0;
  let failed = 0;
  for (const firstCrash of crashes) {
    if (share < 1 && random.below(1_000_000) >= share * 1_000_000) continue;
    const found = await exploreRestart(recording, firstCrash, { bounds, seed, imagesMax, goOnEvery: 4 });
    images += found.images;
    failed += found.failed;
    failures.push(...found.failures);
  }
  return { images, failed, failures };
}

/**
 * Returns the first crashes to try: for each operation a kill, a power cut that loses everything, and one with random
 * losses.
 */
function firstCrashes(recording: RecordedRun, seed: number): string[] {
  const crashes: string[] = [];
  const points = pointsAt(recording, recording.from);
  do {
    crashes.push(`${points.at}:${killed}`);
    if (points.pendingCount === 0) continue;
    const patterns = lossPatternsAt(points, { pairs: 0, sectors: 0, random: 1 }, seed);
    crashes.push(`${points.at}:none`, `${points.at}:${patterns.at(-1) ?? "none"}`);
  } while (points.advance());
  return crashes;
}

async function exploreRestart(recording: RecordedRun, firstCrash: string, options: ExploreOptions): Promise<Explored> {
  const restarted = await tryRestart(recording, firstCrash);
  if ("problem" in restarted) return { images: 1, failed: 1, failures: [restarted] };
  const { images, failed, failures } = await explore(restarted, options);
  return {
    images,
    failed,
    failures: failures.map((failure) => ({ ...failure, image: `${firstCrash}/${failure.image}` })),
  };
}

/** Names a restart that has no second crash. */
const noCrash = "lived";

async function tryRestart(recording: RecordedRun, firstCrash: string): Promise<RecordedRun | RecoveryFailure> {
  try {
    return await restart(recording, firstCrash);
  } catch (error) {
    return { image: `${firstCrash}/${noCrash}`, problem: `it did not go on: ${String(error)}`, pending: [] };
  }
}

/** Restarts a member after the first crash, lets it receive all missing entries, and stops it. */
async function restart(recording: RecordedRun, firstCrash: string): Promise<RecordedRun> {
  const { at, pattern } = splitImage(firstCrash);
  const { reference, setting, guaranteeLog } = recording;
  const clock = new VirtualClock();
  const syncDelay = (): Promise<void> => clock.sleep(syncMs);
  const wasKilled = pattern === killed;
  invariant(at <= recording.journal.length, "the recording has so many operations", () => ({ at }));
  const base = wasKilled ? recording.base : pointsAt(recording, at).image(keptBy(pattern));
  const disk = wasKilled
    ? RecordingDisk.afterKill(base, recording.journal.slice(0, at), { syncDelay })
    : new RecordingDisk(base.fork(), { syncDelay });
  const from = disk.journal.length;
  const harness = new MemberHarness(disk, clock, reference, setting, guaranteeLog.at(at));
  await harness.boot();
  if (!harness.member.stateMachine.membership.isRemoved(self)) {
    // The vote writes a short record, which must not leave parts of an earlier record after it.
    if (reference.leaderLogs.term === lastTerm) await harness.askVote(lastTerm);
    await harness.replicate();
    await clock.advance(3);
  }
  await harness.stop();
  const { lastIndex } = recording;
  return { base, journal: disk.journal, guaranteeLog: harness.guaranteeLog, reference, lastIndex, setting, from };
}

function splitImage(text: string): { readonly at: number; readonly pattern: string } {
  const colon = text.indexOf(":");
  const at = Number(text.slice(0, colon));
  if (colon < 1 || !Number.isInteger(at)) throw new Error(`${text} does not name an image`);
  return { at, pattern: text.slice(colon + 1) };
}

/** Opens the image with this name. Returns its failure, or undefined. */
export async function openNamedImage(recording: RecordedRun, name: string): Promise<RecoveryFailure | undefined> {
  const [first = "", second] = name.split("/");
  const { at, pattern } = splitImage(first);
  if (pattern !== killed && second === undefined) return await openImage(recording, at, pattern);
  const crash = second === undefined || second === noCrash ? undefined : splitImage(second);
  invariant(at <= recording.journal.length, "the recording has so many operations", () => ({ at }));
  const restarted = await tryRestart(recording, first);
  if ("problem" in restarted) return restarted;
  return crash === undefined ? undefined : await openImage(restarted, crash.at, crash.pattern);
}
