import { expect, test } from "vitest";
import { EntryWindow } from "./entry-window.ts";
import { logStart, readWal, salvageWal, skipAll, Wal } from "./index.ts";
import { bare, directory, emptyDisk, entryAt, metadata, stateAt } from "./testing/log.ts";

/** Entries 1 to 10 of term 2, and 11 to 20 of term 3, which have replaced two others. Each term begins with an empty one. */
async function written(commitMax = 20) {
  const disk = emptyDisk();
  const wal = await Wal.create(disk, directory, metadata, { segmentBytes: 64_000 });
  const append = (index: number, term: number, commit: number): void =>
    wal.append(stateAt(term, Math.min(commit, commitMax)), [entryAt(index, term, index % 10 === 1 ? 0 : 1000)]);
  for (let index = 1; index <= 12; index++) append(index, 2, Math.min(index, 10));
  for (let index = 11; index <= 20; index++) append(index, 3, index);
  await wal.close();
  return disk;
}

const indexesOf = (entries) => entries.map(({ index }) => index);

test.each([
  ["keeps all entries within its memory", { before: 21, bytesMax: 30_000 }, 20, 1, undefined],
  ["keeps the last entry", skipAll, 20, 20, [1, 2, 11, 12]],
  ["keeps the entries that the database lacks", { ...skipAll, before: 6 }, 20, 6, [1, 2]],
  ["keeps the entries that are not committed", skipAll, 10, 11, [1, 2]],
  ["keeps further landmarks", { ...skipAll, isLandmark: ({ index }) => index === 7 }, 20, 20, [1, 2, 7, 11, 12]],
])("a reader that skips entries %s", async (_, rule, commit, first, landmarks) => {
  const disk = await written(commit);
  const whole = readWal(disk, directory, logStart).entries;
  const log = readWal(disk, directory, logStart, rule);
  expect(log.entries.map(bare)).toEqual(whole.slice(first - 1).map(bare));
  expect(log.skipped?.landmarks.map(bare)).toEqual(landmarks?.map((index) => bare(whole[index - 1])));
  expect(log.skipped?.last).toEqual(landmarks && { index: first - 1, term: whole[first - 2].term });
});

test("a salvaged WAL reads a range of its entries again, without those that were replaced", async () => {
  const disk = await written();
  const remains = salvageWal(disk, directory);
  const entries = [...remains.entriesIn(disk, 9, 13)];
  expect([indexesOf(entries), entries.map(({ term }) => term)]).toEqual([
    [10, 11, 12, 13],
    [2, 3, 3, 3],
  ]);
  expect([remains.terms.countAfter(13), remains.terms.get(21)]).toEqual([7, undefined]);
});

test("an opened WAL keeps its newest applied entries and all others, although it drops far older ones at once", async () => {
  const disk = emptyDisk();
  const options = { segmentBytes: 1_000_000 };
  const wal = await Wal.create(disk, directory, metadata, options);
  for (let index = 1; index <= 60; index++) {
    wal.append(stateAt(2, index), [entryAt(index, 2, 100_000)]);
    await wal.sync();
  }
  await wal.close();
  const keptOf = async (before: number): Promise<number[]> => {
    const opened = await Wal.open(disk, directory, logStart, { ...options, skips: { before, bytesMax: 1_000_000 } });
    await opened.wal.close();
    expect(opened.skipped?.last).toEqual({ index: opened.entries[0].index - 1, term: 2 });
    return indexesOf(opened.entries);
  };
  expect((await keptOf(60)).slice(-4)).toEqual([57, 58, 59, 60]);
  expect(await keptOf(15)).toEqual(Array.from({ length: 46 }, (_, at) => 15 + at));
});

test("a window keeps no applied entry while the rest of the WAL would displace it", () => {
  const window = new EntryWindow(0, { before: 100, bytesMax: 30_000 });
  window.followingBytes = 100_000;
  for (let index = 1; index <= 10; index++) window.push(entryAt(index, 2, 1000), index);
  expect(indexesOf(window.entries)).toEqual([10]);
});
