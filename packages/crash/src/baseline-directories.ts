import { VirtualClock } from "@quorate/base/testing";
import { openMember } from "@quorate/machine";
import type { HardState } from "@quorate/raft";
import type { Baseline } from "./damage.ts";
import type { CrashImage } from "./disk-image.ts";
import type { LogCommand } from "./log-commands.ts";
import { record, type CrashRun } from "./recorder.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { fourth, fourthUrl, runMemberOptions, portsOf, self, type RunSetting } from "./setting.ts";

const put = (key: string, value: string): LogCommand => ({ kind: "put", key, value });

/**
 * A small directory with files of all kinds: two WAL segments, a raft snapshot, and a database with all kinds of pages.
 */
const stopped: CrashRun = {
  name: "at-rest",
  about: "a member that has stopped",
  setting: { snapshotCount: 12, walSegmentBytes: 4096, backendBatchMs: 5 },
  act: async (harness) => {
    await harness.boot();
    await harness.elect(2);
    await harness.replicate({ kind: "clusterVersion", text: "3.6.0" }, { kind: "publish", member: self, name: "m1" });
    await harness.replicate(
      { kind: "grant", lease: 3n, ttl: 20_000 },
      { kind: "put", key: "leased", value: "1", lease: 3n },
      { kind: "txn", puts: Array.from({ length: 40 }, (_, i) => [`k${i}`, "some value of a row".repeat(4)] as const) },
      { kind: "add", member: fourth, url: fourthUrl, learner: true },
    );
    await harness.clock.advance(8);
    await harness.replicate({ kind: "remove", member: fourth }, { kind: "compact", revision: 2 });
    for (let i = 0; i < 5; i++) await harness.replicate(put(`after${i}`, "v".repeat(200)));
    await harness.clock.advance(20);
    await harness.elect(3);
    await harness.replicate(put("end", "the end"), { kind: "delete", key: "k3" });
    await harness.stop();
  },
};

/** A WAL whose last 10 KiB contain entries that the database does not have yet. The process was killed. */
const longTail: CrashRun = {
  name: "long-tail",
  about: "a member that was killed with a long tail of its WAL",
  setting: { walSegmentBytes: 32 * 1024, backendBatchMs: 1_000_000_000 },
  prepare: async (harness) => {
    await harness.boot();
    await harness.elect(2);
    await harness.replicate(put("old", "1"));
    await harness.stop();
  },
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    for (let i = 0; i < 30; i++) await harness.replicate(put(`k${i}`, "tail ".repeat(20 + ((i * 37) % 100))));
  },
};

/**
 * A WAL whose last batch contains two changes of members, and the commit index of the second one, in separate sectors.
 */
export const lastBatch: CrashRun = {
  name: "last-batch",
  about: "a member that was killed while its last batch was written",
  setting: { walSegmentBytes: 32 * 1024, backendBatchMs: 1_000_000_000 },
  prepare: async (harness) => {
    await harness.boot();
    await harness.elect(2);
    await harness.replicate(put("old", "1"));
    await harness.stop();
  },
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    await harness.replicate(put("synced", "2"));
    await harness.replicate(
      put("a", "1".repeat(700)),
      { kind: "add", member: fourth, url: fourthUrl, learner: true },
      put("b", "2".repeat(1300)),
      { kind: "remove", member: fourth },
      put("c", "3".repeat(1600)),
    );
  },
};

export async function longTailBaseline(): Promise<Baseline> {
  return await baselineOf(longTail);
}

/** Returns the directory of a member that was stopped. */
export async function stoppedBaseline(): Promise<Baseline> {
  return await baselineOf(stopped);
}

/** Returns the directory that a run leaves when everything is durable. */
export async function baselineOf(run: CrashRun): Promise<Baseline> {
  const { base, journal, reference, lastIndex, setting } = await record(run);
  const image: CrashImage = base.fork();
  for (const operation of journal) {
    if (operation.kind !== "synced" && operation.kind !== "namesSynced") image.apply(operation);
  }
  return {
    image,
    reference,
    setting,
    lastIndex,
    hardState: await hardStateOf(image, setting),
  };
}

async function hardStateOf(image: CrashImage, setting: RunSetting): Promise<HardState> {
  const clock = new VirtualClock();
  const disk = new RecordingDisk(image.fork(), { record: false });
  const storage = await clock.finish(openMember(runMemberOptions(setting), portsOf(setting, clock, disk)));
  const { hardState } = storage.initial;
  await clock.finish(storage.close());
  return hardState;
}
