import { VirtualClock } from "@quorate/base/testing";
import { CrashImage } from "./disk-image.ts";
import type { RecordedRun } from "./explorer.ts";
import type { Guarantees } from "./guarantees.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { Reference } from "./reference.ts";
import { MemberHarness, syncMs } from "./member-harness.ts";
import type { RunSetting } from "./setting.ts";

/** A run to record. */
export interface CrashRun {
  readonly name: string;
  /** A description in one line. */
  readonly about: string;
  readonly setting: RunSetting;
  /** Runs before the recording, on a disk that fsyncs at once. Everything that it writes is durable. */
  prepare?(harness: MemberHarness): Promise<void>;
  act(harness: MemberHarness): Promise<void>;
}

/** Term of the leader after a restart. */
export const lastTerm = 90;

/** Runs a member and records its disk operations. */
export async function record(run: CrashRun): Promise<RecordedRun> {
  const clock = new VirtualClock();
  const reference = await Reference.start(clock);
  let base = CrashImage.empty();
  let guarantees: Guarantees | undefined;
  if (run.prepare !== undefined) {
    const disk = new RecordingDisk(base, { record: false });
    const harness = new MemberHarness(disk, clock, reference, run.setting);
    await run.prepare(harness);
    base = disk.image;
    guarantees = harness.guaranteeLog.now;
  }
  const disk = new RecordingDisk(base.fork(), { syncDelay: () => clock.sleep(syncMs) });
  const harness = new MemberHarness(disk, clock, reference, run.setting, guarantees);
  await run.act(harness);
  const { lastIndex } = reference.leaderLogs;
  await reference.commit(lastIndex);
  // A restarted member finds a new leader.
  if (!reference.isRemoved) {
    reference.leaderLogs.startTerm(lastTerm);
    await reference.commit(reference.leaderLogs.lastIndex);
  }
  harness.abandon();
  return {
    base,
    journal: disk.journal,
    guaranteeLog: harness.guaranteeLog,
    reference,
    lastIndex,
    setting: run.setting,
    from: 0,
  };
}
