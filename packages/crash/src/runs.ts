/** The recorded runs. Each is small and covers one part of the storage. */
import { checkDatabase } from "@quorate/backend";
import type { LogCommand } from "./log-commands.ts";
import type { CrashRun } from "./recorder.ts";
import type { MemberHarness } from "./member-harness.ts";
import { CrashImage } from "./disk-image.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { joinRun, jointChange, lostState, membership, snapshotInstall } from "./membership-runs.ts";
import { prepared, put, start, fillerText } from "./run-steps.ts";
import { self, third } from "./setting.ts";

const firstStart: CrashRun = {
  name: "first-start",
  about:
    "a member of a new cluster of three creates its directory, WAL and database, votes, and receives its first entries",
  setting: {},
  act: async (harness) => {
    await start(harness);
    await harness.stop();
  },
};

const walBatch: CrashRun = {
  name: "wal-batch",
  about: "batches of all sizes, also during an fsync; votes, terms, and entries that a new leader replaces",
  setting: { backendBatchMs: 1_000_000 },
  prepare: prepared,
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    for (const [i, size] of [0, 40, 600, 1, 1500, 90, 3000, 10].entries()) {
      harness.add(put(`k${i}`, fillerText(size, i)), put(`l${i}`, "x"));
      await harness.send(harness.reference.leaderLogs.lastIndex - 2);
      if (i % 3 === 2) await harness.clock.advance(2);
    }
    await harness.replicate(put("whole"));
    // The next leader replaces the uncommitted entries of this one.
    const kept = harness.reference.leaderLogs.lastIndex;
    harness.add(put("lost", fillerText(700)), put("lost too"));
    await harness.send(kept);
    await harness.clock.advance(3);
    await harness.elect(4, kept);
    await harness.replicate(put("found", fillerText(300)));
    await harness.askVote(6, third);
    await harness.elect(7);
    await harness.replicate(put("end", fillerText(5000)));
    await harness.stop();
  },
};

const segmentCut: CrashRun = {
  name: "segment-cut",
  about: "the WAL continues in new segments, one of them during an fsync",
  setting: { walSegmentBytes: 4096, walThreadBytesMin: 500, backendBatchMs: 1_000_000 },
  prepare: prepared,
  act: async (harness) => {
    await harness.boot();
    for (let i = 0; i < 12; i++) {
      harness.add(put(`k${i}`, fillerText(250 + ((i * 397) % 900), i)));
      await harness.send(harness.reference.leaderLogs.lastIndex);
      if (i % 4 !== 1) await harness.clock.advance(3);
    }
    await harness.elect(3);
    await harness.replicate(put("large", fillerText(5000)), put("behind it"));
    // The member fills more than two segments during one fsync.
    for (let i = 0; i < 8; i++) {
      harness.add(put(`burst${i}`, fillerText(2300, i)));
      await harness.send(harness.reference.leaderLogs.lastIndex);
    }
    await harness.replicate(put("end"));
    await harness.stop();
  },
};

const dbCommit: CrashRun = {
  name: "db-commit",
  about: "the database is committed repeatedly while entries of all kinds are applied",
  setting: { backendBatchMs: 2 },
  prepare: prepared,
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    await harness.replicate({ kind: "grant", lease: 7n, ttl: 20_000 }, put("a", fillerText(200)));
    await harness.replicate(
      { kind: "put", key: "leased", value: "1", lease: 7n },
      { kind: "publish", member: self, name: "m1" },
    );
    await harness.clock.advance(3);
    await harness.replicate({
      kind: "txn",
      puts: Array.from({ length: 20 }, (_, i) => [`t${i}`, fillerText(150, i)] as const),
    });
    await harness.replicate(
      put("t3", "again"),
      { kind: "txn", puts: [["all at one", "no"]], when: { key: "t", end: "t9", version: 1 } },
      { kind: "txn", puts: [["all at one", "yes"]], when: { key: "t4", end: "t9", version: 1 } },
    );
    await harness.replicate({ kind: "alarm", member: third, raise: true }, put("refused"));
    await harness.clock.advance(2);
    await harness.replicate({ kind: "alarm", member: third, raise: false }, { kind: "delete", key: "t", end: "t5" });
    await harness.replicate({ kind: "compact", revision: 8 }, { kind: "revoke", lease: 7n });
    await harness.clock.advance(3);
    harness.add({ kind: "txn", puts: Array.from({ length: 60 }, (_, i) => [`u${i}`, fillerText(300, i)] as const) });
    await harness.send(harness.reference.leaderLogs.lastIndex);
    await harness.clock.advance(1);
    await harness.replicate(put("end"), { kind: "grant", lease: 9n, ttl: 20_000 });
    await harness.clock.advance(5);
    await harness.stop();
  },
};

/** Throws when the database has changed under an open snapshot. Closes the snapshot. */
function checkUnchanged(openSnapshot: ReturnType<MemberHarness["member"]["storage"]["backend"]["snapshot"]>): void {
  const disk = new RecordingDisk(CrashImage.empty(), { record: false });
  const copy = disk.open("/copy", "createNew");
  let position = 0;
  for (const chunk of openSnapshot.chunks(16 * 1024)) {
    copy.writeAt(chunk, position);
    position += chunk.length;
  }
  openSnapshot.close();
  copy.close();
  const [problem] = checkDatabase(disk, "/copy");
  if (problem !== undefined) throw new Error(`a database changed while it was held: ${problem.message}`);
}

const compaction: CrashRun = {
  name: "compaction",
  about: "compactions delete rows in steps between commits, including the last rows of some keys",
  setting: { backendBatchMs: 2, backendBatchLimit: 40 },
  prepare: (harness) =>
    prepared(
      harness,
      ...Array.from(
        { length: 12 },
        (_, i): LogCommand => ({
          kind: "txn",
          puts: Array.from({ length: 60 }, (_row, j) => [`k${(i * 7 + j) % 90}`, fillerText(40, i + j)] as const),
        }),
      ),
      { kind: "delete", key: "k1", end: "k3" },
    ),
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    const openSnapshot = harness.member.storage.backend.snapshot();
    await harness.replicate({ kind: "compact", revision: 20 }, put("during"));
    await harness.clock.advance(4);
    await harness.replicate({ kind: "delete", key: "gone" }, { kind: "compact", revision: 14 });
    await harness.replicate({ kind: "compact", revision: 17 }, put("during"));
    await harness.clock.advance(10);
    await harness.replicate({ kind: "delete", key: "a", end: "z" }, { kind: "compact", revision: 19 });
    await harness.clock.advance(6);
    // Compacts exactly at the revision that deleted the keys, and then after it.
    await harness.replicate({ kind: "compact", revision: 20 });
    await harness.clock.advance(6);
    await harness.replicate(put("again"), { kind: "compact", revision: 21 });
    await harness.clock.advance(6);
    // An open snapshot must not change, no matter how often the database is committed.
    checkUnchanged(openSnapshot);
    await harness.replicate(put("end"));
    await harness.stop();
  },
};

const manyPuts = (seed: number): LogCommand => ({
  kind: "txn",
  puts: Array.from({ length: 100 }, (_, i) => [`k${i}`, fillerText(4, seed + i)] as const),
});

const defrag: CrashRun = {
  name: "defrag",
  about: "the database is defragmented while entries are applied",
  setting: { backendBatchMs: 2 },
  prepare: (harness) =>
    prepared(
      harness,
      ...Array.from(
        { length: 6 },
        (_, i): LogCommand => ({
          kind: "txn",
          puts: Array.from({ length: 50 }, (_row, j) => [`k${j}`, fillerText(100, i + j)] as const),
        }),
      ),
      { kind: "compact", revision: 8 },
    ),
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    const first = harness.member.storage.backend.defragment();
    await harness.replicate(put("during", fillerText(2000)));
    await harness.clock.finish(first);
    await harness.replicate(put("between"));
    harness.add(put("applied but not committed"));
    await harness.send(harness.reference.leaderLogs.lastIndex);
    const second = harness.member.storage.backend.defragment();
    await harness.replicate({ kind: "delete", key: "k1", end: "k3" });
    await harness.clock.finish(second);
    await harness.replicate(put("end"));
    await harness.clock.advance(5);
    await harness.stop();
  },
};

const busyDefrag: CrashRun = {
  name: "busy-defrag",
  about: "rows are appended and compacted while a defragmentation copies the database",
  setting: { backendBatchMs: 2 },
  prepare: (harness) => prepared(harness, ...Array.from({ length: 21 }, (_, i) => manyPuts(i))),
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    const { member, clock, reference, disk } = harness;
    const { backend } = member.storage;
    const first = reference.leaderLogs.lastIndex;
    harness.add({ kind: "compact", revision: 20 }, manyPuts(21), { kind: "delete", key: "k1", end: "k3" });
    await harness.send(first);
    await reference.commit(reference.leaderLogs.lastIndex);
    await clock.advance(5);
    const before = disk.journal.length;
    const done = backend.defragment();
    // No virtual time passes during the copy. So the entries are durable already, and only their commit arrives now.
    const isCreated = (): boolean => disk.journal.slice(before).some(({ kind }) => kind === "namesSynced");
    await clock.runUntil(isCreated, "the new file exists");
    await harness.replicate();
    await clock.finish(done);
    await harness.replicate(put("end"));
    await harness.stop();
  },
};

const purge: CrashRun = {
  name: "purge",
  about: "the member creates snapshots, and removes old segments and snapshots",
  setting: {
    snapshotCount: 8,
    walSegmentBytes: 2048,
    walFilesMax: 1,
    snapshotFilesMax: 1,
    backendBatchMs: 5,
  },
  prepare: prepared,
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 10; i++) {
        harness.add(put(`k${i}`, fillerText(150 + i * 40, round)));
        await harness.send(harness.reference.leaderLogs.lastIndex);
        if (i % 3 === 0) await harness.clock.advance(2);
      }
      await harness.clock.advance(30_100);
    }
    await harness.replicate(put("end"));
    await harness.stop();
  },
};

export const runs: readonly CrashRun[] = [
  firstStart,
  walBatch,
  segmentCut,
  dbCommit,
  compaction,
  defrag,
  busyDefrag,
  purge,
  snapshotInstall,
  joinRun,
  membership,
  jointChange,
  lostState,
];

/** Returns the run with this name. Throws when there is none. */
export function runNamed(name: string): CrashRun {
  const run = runs.find((one) => one.name === name);
  if (run === undefined)
    throw new Error(`no run is called ${name}; there are ${runs.map((one) => one.name).join(", ")}`);
  return run;
}
