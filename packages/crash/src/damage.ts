/**
 * Starts a member from a damaged directory, and judges the result:
 *
 * | verdict | meaning |
 * | --- | --- |
 * | harmless | the member has all its data |
 * | repaired | the member cut off the end of its log and kept a copy of the segment. The rest is correct |
 * | refused | the member does not start, and names the damaged file and the reason |
 * | shortened | the log ends earlier, between two records. The member cannot distinguish this from a shorter log |
 * | hashed | the member starts with a changed row, which only a comparison of HashKV can detect |
 * | silent | the member starts with an error that no comparison detects |
 * | wrong | any other failure: a hang, a bug, too much memory, a refusal that names no file |
 */
import { checkDatabase } from "@quorate/backend";
import { equalBytes, InvariantError } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { BootError, Storage } from "@quorate/datadir";
import { openMember } from "@quorate/machine";
import type { HardState } from "@quorate/raft";
import type { CrashImage } from "./disk-image.ts";
import { RecordingDisk } from "./recording-disk.ts";
import type { Reference } from "./reference.ts";
import { databasePath, runMemberOptions, portsOf, type RunSetting } from "./setting.ts";
import { stateDifference, stateFacts, type StateFacts } from "./state-facts.ts";

export const verdicts = ["harmless", "repaired", "refused", "shortened", "hashed", "silent", "wrong"] as const;
export type DamageVerdict = (typeof verdicts)[number];

export interface Judgement {
  readonly verdict: DamageVerdict;
  readonly about: string;
  /** Last index of the log; 0 when the member did not start. */
  readonly lastIndex: number;
}

/** An undamaged directory, and what a member finds in it. */
export interface Baseline {
  readonly image: CrashImage;
  readonly reference: Reference;
  readonly setting: RunSetting;
  readonly lastIndex: number;
  readonly hardState: HardState;
}

/** Whether damage caused a loss or a change that the member did not notice. */
export function isFailure({ verdict, lastIndex }: Judgement, baseline: Baseline): boolean {
  if (verdict === "wrong" || verdict === "shortened") return true;
  if (verdict === "repaired") return lastIndex < baseline.lastIndex;
  return verdict === "silent" || verdict === "hashed";
}

/** Starts a member from a damaged image. Changes the image. */
export async function judgeDamage(image: CrashImage, baseline: Baseline): Promise<Judgement> {
  const { reference, setting } = baseline;
  const disk = new RecordingDisk(image, { record: false });
  const clock = new VirtualClock();
  let storage: Storage;
  try {
    storage = await clock.finish(openMember(runMemberOptions(setting), portsOf(setting, clock, disk)));
  } catch (error) {
    return refusal(error);
  }
  try {
    const lastIndex = storage.initial.entries.at(-1)?.index ?? storage.initial.snapshotIndex;
    const about = await compare(storage, reference, clock, disk);
    await clock.finish(storage.close());
    if (about !== undefined) return { ...about, lastIndex };
    return { ...judgeLog(storage.initial.hardState, lastIndex, baseline, hasCopy(disk)), lastIndex };
  } catch (error) {
    return { verdict: "wrong", about: `it broke after the start: ${String(error)}`, lastIndex: 0 };
  }
}

/**
 * Judges the log of a member whose state is correct. The log may only be shorter when the member cut it off and kept a
 * copy.
 */
function judgeLog(
  found: HardState,
  lastIndex: number,
  { hardState, lastIndex: meant }: Baseline,
  hasCopy: boolean,
): { readonly verdict: DamageVerdict; readonly about: string } {
  const whole = lastIndex === meant;
  const { term, vote, commit } = found;
  const same = term === hardState.term && vote === hardState.vote && commit === hardState.commit;
  const about = `the log ends at ${lastIndex}, term ${term}, commit ${commit}`;
  if (hasCopy) return { verdict: "repaired", about };
  if (whole && same) return { verdict: "harmless", about };
  const shortened = lastIndex < meant || (term <= hardState.term && commit < hardState.commit);
  return { verdict: shortened ? "shortened" : "wrong", about: `${about}, and nothing says so` };
}

function refusal(error: unknown): Judgement {
  const about = String(error);
  const named = error instanceof BootError && about.includes("/data");
  return { verdict: named && !(error instanceof InvariantError) ? "refused" : "wrong", about, lastIndex: 0 };
}

const hasCopy = (disk: RecordingDisk): boolean => disk.image.files().some((path) => path.endsWith(".broken"));

async function compare(
  storage: Storage,
  reference: Reference,
  clock: VirtualClock,
  disk: RecordingDisk,
): Promise<{ readonly verdict: DamageVerdict; readonly about: string } | undefined> {
  const { entries } = storage.initial;
  for (const entry of entries) {
    const meant = reference.leaderLogs.logEndingIn(entry.term, entry.index)?.at(-1);
    const same = meant !== undefined && meant.type === entry.type && equalBytes(meant.data, entry.data);
    if (!same) return { verdict: "wrong", about: `entry ${entry.index} of term ${entry.term} is not what was written` };
  }
  const index = storage.stateMachine.appliedState.index;
  const expected = reference.stateAt(index);
  if (expected === undefined) return { verdict: "silent", about: `the database says that it is at entry ${index}` };
  let found: StateFacts;
  try {
    found = await stateFacts(storage, clock);
  } catch (error) {
    return { verdict: "hashed", about: `HashKV cannot be taken: ${String(error)}` };
  }
  const difference = stateDifference(found, expected);
  if (difference !== undefined) {
    const hashed = found.hash !== expected.hash || found.revision !== expected.revision;
    return { verdict: hashed ? "hashed" : "silent", about: difference };
  }
  const [problem] = checkDatabase(disk, databasePath);
  return problem === undefined ? undefined : { verdict: "silent", about: problem.message };
}

/** The position of one bit. */
export interface Bit {
  readonly path: string;
  readonly byte: number;
  readonly bit: number;
}

/**
 * Returns the bits of all files, up to the end of their written part and one sector more.
 *
 * @param shard selects one of `shards` parts of equal size.
 */
export function* bitsOf(image: CrashImage, shards = 1, shard = 0): Generator<Bit, void, undefined> {
  let number = 0;
  for (const path of image.files()) {
    const content = image.fileAt(path);
    if (content === undefined) continue;
    const end = Math.min(content.size, content.end() + 512);
    for (let byte = 0; byte < end; byte++) {
      for (let bit = 0; bit < 8; bit++) {
        if (number % shards === shard) yield { path, byte, bit };
        number += 1;
      }
    }
  }
}

/** Returns a copy of the image with one flipped bit. */
export function withBit(image: CrashImage, { path, byte, bit }: Bit): CrashImage {
  const damaged = image.fork();
  const content = damaged.fileAt(path);
  const value = new Uint8Array(1);
  content?.read(value, byte);
  value[0] = (value[0] as number) ^ (1 << bit);
  content?.write(value, byte);
  return damaged;
}
