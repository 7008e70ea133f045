/** Power cuts at every disk operation of a WAL. Synced data must be there afterwards, and the WAL must be usable. */
import { DiskError, type LogIndex, SeededRandom } from "@quorate/base";
import { type DiskStep, MemoryDisk, type Unsynced, WatchedDisk } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { hasWal, type LogPosition, logStart, validSnapshots, Wal, type WalOptions } from "./index.ts";
import { bare, confState, directory, entryAt, metadata, namesIn, stateAt } from "./testing/log.ts";

const options: WalOptions = { segmentBytes: 4096 };
/** Ways to write the WAL. A batch has about 500 to 1,500 bytes. */
const writers: Record<string, WalOptions> = {
  "synchronous writes": options,
  "writes in a thread": { ...options, threadBytesMin: 0 },
  "large writes in a thread": { ...options, threadBytesMin: 1000 },
};
const batches = 36;

/** What the WAL has acknowledged. */
interface Acknowledged {
  created: boolean;
  index: LogIndex;
  term: number;
  snapshot: LogPosition;
}

class PowerCut extends Error {}

/**
 * Writes and fsyncs batches of three entries. Sometimes saves a snapshot, and releases and purges segments. Records what
 * was acknowledged.
 */
async function writeLog(disk: MemoryDisk, acknowledged: Acknowledged, how: WalOptions = options): Promise<void> {
  disk.makeDirectory("/member");
  await disk.syncDirectory("/");
  const wal = await Wal.create(disk, directory, metadata, how);
  acknowledged.created = true;
  let index = 0;
  for (let batch = 1; batch <= batches; batch++) {
    const term = 1 + Math.floor(batch / 12);
    const entries = [1, 2, 3].map((i) => entryAt(index + i, term, 150 + ((batch * 53) % 300)));
    index += 3;
    wal.append(stateAt(term, index - 3), entries);
    await wal.sync();
    acknowledged.index = index;
    acknowledged.term = term;
    if (batch % 11 === 0) {
      const snapshot = { index: index - 3, term: 1 + Math.floor((batch - 1) / 12) };
      await wal.saveSnapshot({ ...snapshot, confState });
      acknowledged.snapshot = snapshot;
      wal.release(snapshot.index);
      await wal.purge(1);
    }
    // Let the next segment be prepared.
    for (let i = 0; i < 10; i++) await Promise.resolve();
  }
  await wal.close();
}

/** Opens the WAL like a member, checks that everything acknowledged is there, and writes more entries. */
async function recover(disk: MemoryDisk, acknowledged: Acknowledged, about: string): Promise<void> {
  if (!hasWal(disk, directory)) {
    expect(acknowledged.created, about).toBe(false);
    disk.makeDirectory("/member");
    await (await Wal.create(disk, directory, metadata, options)).close();
    return;
  }
  const from = validSnapshots(disk, directory).at(-1) ?? logStart;
  expect(from.index, about).toBeGreaterThanOrEqual(acknowledged.snapshot.index);
  const { wal, entries, hardState, ...opened } = await Wal.open(disk, directory, from, options);
  expect(opened.metadata, about).toEqual(metadata);
  expect(from.index + entries.length, about).toBeGreaterThanOrEqual(acknowledged.index);
  expect(hardState.term, about).toBeGreaterThanOrEqual(acknowledged.term);
  entries.forEach((entry, i) => {
    expect(entry.index, about).toBe(from.index + 1 + i);
    const size = entry.data.length;
    expect(bare(entry)).toEqual(bare(entryAt(entry.index, entry.term, size)));
  });
  const next = from.index + entries.length + 1;
  wal.append(stateAt(9, next - 1), [entryAt(next, 9, 3000), entryAt(next + 1, 9, 3000)]);
  await wal.sync();
  for (let i = 0; i < 10; i++) await Promise.resolve();
  wal.append(undefined, [entryAt(next + 2, 9, 10)]);
  await wal.close();
  disk.crash();
  const again = await Wal.open(disk, directory, from, options);
  expect(again.repaired, about).toBeUndefined();
  expect(again.entries.length, about).toBe(entries.length + 3);
  await again.wal.close();
}

const survivals: Record<string, (random: SeededRandom) => (o: Unsynced) => boolean | number> = {
  "nothing unsynced survives": () => () => false,
  "everything survives": () => () => true,
  "only names survive": () => (o) => o.kind === "names",
  "only content survives": () => (o) => o.kind !== "names",
  "a random half survives": (random) => () => random.below(2) === 1,
  "parts of writes survive": (random) => (o) =>
    o.kind === "write" ? Math.ceil(random.below(o.length + 1) / 512) * 512 : true,
};

/** Runs `body`, and cuts the power after `steps` operations of the disk. Returns whether `body` has ended before. */
async function runUntilCut(
  disk: WatchedDisk,
  steps: number,
  body: () => Promise<void>,
  about: string,
): Promise<boolean> {
  let stepsLeft = steps;
  disk.onStep = ({ operation, path }) => {
    if (stepsLeft-- <= 0) throw new DiskError(operation, path, "EIO", { cause: new PowerCut() });
  };
  try {
    await body();
    return true;
  } catch (error) {
    if (!(error instanceof DiskError && error.cause instanceof PowerCut)) throw error;
    expect(error.code, about).toBe("EIO");
    return false;
  } finally {
    disk.onStep = () => undefined;
  }
}

const nothingYet = (): Acknowledged => ({ created: false, index: 0, term: 0, snapshot: logStart });

async function cutAt(step: number, survival: string, how: WalOptions): Promise<boolean> {
  const disk = new WatchedDisk();
  const acknowledged = nothingYet();
  const about = `${survival}, cut at step ${step}`;
  const finished = await runUntilCut(disk, step, () => writeLog(disk, acknowledged, how), about);
  disk.crash((survivals[survival] as (typeof survivals)[string])(new SeededRandom(step)));
  await recover(disk, acknowledged, about);
  return finished;
}

/** Cuts the power while the WAL is written, and again while it is opened. */
async function cutTwice(step: number, second: number): Promise<{ finished: boolean; started: boolean }> {
  const disk = new WatchedDisk();
  const acknowledged = nothingYet();
  const random = new SeededRandom(step * 1000 + second);
  const half = (o: Unsynced): boolean | number =>
    o.kind === "write" ? random.below(o.length + 1) : random.below(2) === 1;
  const about = `cut at step ${step}, then at ${second}`;
  const finished = await runUntilCut(disk, step, () => writeLog(disk, acknowledged), about);
  disk.crash(half);
  const start = async (): Promise<void> => {
    if (!hasWal(disk, directory)) return;
    const from = validSnapshots(disk, directory).at(-1) ?? logStart;
    await Wal.open(disk, directory, from, options);
  };
  const started = await runUntilCut(disk, second, start, about);
  disk.crash(half);
  await recover(disk, acknowledged, about);
  return { finished, started };
}

describe("power cuts at each step", () => {
  for (const [writer, how] of Object.entries(writers)) {
    for (const survival of Object.keys(survivals)) {
      test(`after a power cut at any step, a WAL with ${writer} has all acknowledged entries if ${survival}`, async () => {
        let step = 0;
        while (!(await cutAt(step, survival, how))) step += 1;
        expect(step).toBeGreaterThan(100);
      });
    }
  }

  test("after a second power cut at any step of the next start, a WAL has all acknowledged entries", async () => {
    let seconds = 0;
    for (let step = 0; ; step += 3) {
      let second = 0;
      let outcome = await cutTwice(step, second);
      while (!outcome.started) outcome = await cutTwice(step, ++second);
      seconds = Math.max(seconds, second);
      if (outcome.finished) break;
    }
    expect(seconds).toBeGreaterThan(4);
  });
});

test("no entry is lost if the WAL changes to new segments during a slow fsync", async () => {
  for (const how of Object.values(writers)) await changeSegmentsDuringSync(how, 60);
});

test("no entry is lost if the disk is full for a moment while the WAL changes to new segments during a slow fsync", async () => {
  let failures = 0;
  const before = ({ operation, path }: DiskStep): void => {
    // The WAL already continues in 0.tmp, which has no final name before the fsync ends.
    if (operation !== "allocate" || !path.endsWith("/1.tmp") || failures > 0) return;
    failures += 1;
    throw new DiskError(operation, path, "ENOSPC");
  };
  // In the first run, the fsync ends when the second attempt has prepared its file. In the second run, it ends later.
  await changeSegmentsDuringSync(options, 110, before);
  expect(failures).toBe(1);
  failures = 0;
  await changeSegmentsDuringSync(options, 300, before);
  expect(failures).toBe(1);
});

async function changeSegmentsDuringSync(
  how: WalOptions,
  count: number,
  before: (step: DiskStep) => void = () => undefined,
): Promise<void> {
  let slow = false;
  const waiting: (() => void)[] = [];
  const disk = new MemoryDisk({
    before,
    syncDelay: () => (slow ? new Promise<void>((resolve) => waiting.push(resolve)) : Promise.resolve()),
  });
  disk.makeDirectory("/member");
  await disk.syncDirectory("/");
  const wal = await Wal.create(disk, directory, metadata, how);
  slow = true;
  const synced: Promise<void>[] = [];
  for (let index = 1; index <= count; index++) {
    wal.append(stateAt(1, index - 1), [entryAt(index, 1, 700)]);
    synced.push(wal.sync());
    for (let i = 0; i < 10; i++) await Promise.resolve();
  }
  slow = false;
  for (const resolve of waiting.splice(0)) resolve();
  await Promise.all(synced);
  disk.crash();
  const { entries } = await Wal.open(disk, directory, logStart, how);
  expect(entries.map(bare)).toEqual(Array.from({ length: count }, (_, i) => bare(entryAt(i + 1, 1, 700))));
}

test("an fsync that is requested at the end of another one does not run at the same time as a waiting one", async () => {
  let running = 0;
  let runningMax = 0;
  const disk = new MemoryDisk({
    syncDelay: async () => {
      running += 1;
      runningMax = Math.max(runningMax, running);
      await Promise.resolve();
      running -= 1;
    },
  });
  disk.makeDirectory("/member");
  await disk.syncDirectory("/");
  const wal = await Wal.create(disk, directory, metadata, options);
  let index = 0;
  const write = (): Promise<void> => {
    index += 1;
    wal.append(stateAt(1, index - 1), [entryAt(index, 1, 500)]);
    return wal.sync();
  };
  const waiting: Promise<void>[] = [];
  for (let round = 0; round < 40; round++) {
    // The callback of the first fsync requests another one while the second is about to start.
    waiting.push(write().then(write), write());
    for (let i = 0; i < 3; i++) await Promise.resolve();
  }
  await Promise.all(waiting);
  expect(runningMax).toBe(1);
  expect(namesIn(disk).length).toBeGreaterThan(5);
  await wal.close();
});

test("a WAL opens if the last segment has lost its beginning", async () => {
  // The segment has its name, but its content was lost by a disk that only pretended to fsync.
  const disk = new MemoryDisk();
  disk.makeDirectory("/member");
  const wal = await Wal.create(disk, directory, metadata, options);
  for (let index = 1; index <= 12; index++) {
    wal.append(stateAt(1, index - 1), [entryAt(index, 1, 300)]);
    await wal.sync();
    for (let i = 0; i < 10; i++) await Promise.resolve();
  }
  await wal.close();
  const tail = `${directory}/${disk.list(directory).at(-1)}`;
  for (const left of [0, 16, 20, 40]) {
    const file = disk.open(tail, "write");
    file.truncate(left);
    file.close();
    const { wal: again, entries, hardState } = await Wal.open(disk, directory, logStart, options);
    const last = entries.length;
    expect(hardState.term).toBe(1);
    again.append(stateAt(1, last), [entryAt(last + 1, 1, 10)]);
    await again.close();
    const reopened = await Wal.open(disk, directory, logStart, options);
    expect(reopened.entries.length).toBe(last + 1);
    await reopened.wal.close();
  }
});

test("file names that a killed process did not fsync are made durable before the WAL is used", async () => {
  // The process is killed between a rename and the fsync of the directory, for the WAL itself or for a segment.
  for (const killAt of [1, 2, 3]) {
    let renames = 0;
    let killed = false;
    const disk = new MemoryDisk({
      before: ({ operation, path }) => {
        if (operation === "rename") renames += 1;
        if (operation !== "syncDirectory" || renames !== killAt || killed) return;
        killed = true;
        throw new DiskError(operation, path, "EIO", { cause: new PowerCut() });
      },
    });
    disk.makeDirectory("/member");
    await disk.syncDirectory("/");
    const write = async (wal: Wal, from: LogIndex): Promise<void> => {
      for (let index = from; index < from + 20; index++) {
        wal.append(stateAt(1, index - 1), [entryAt(index, 1, 700)]);
        await wal.sync();
        for (let i = 0; i < 10; i++) await Promise.resolve();
      }
    };
    let first: Wal | undefined;
    const run = async (): Promise<void> => {
      first = await Wal.create(disk, directory, metadata, options);
      await write(first, 1);
    };
    await expect(run()).rejects.toThrow("EIO");
    // Release the locks. After a failure, `close` fsyncs nothing.
    await first?.close();
    const { wal, entries } = await Wal.open(disk, directory, logStart, options);
    await write(wal, entries.length + 1);
    disk.crash();
    const after = await Wal.open(disk, directory, logStart, options);
    expect(after.entries.length, `killed at rename ${killAt}`).toBe(entries.length + 20);
  }
});
