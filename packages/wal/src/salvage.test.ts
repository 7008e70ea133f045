import { noMember } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import { EntryType, newEntry } from "@quorate/raft";
import { expect, test } from "vitest";
import { logStart, readRecords, salvageWal, RecordType, Wal } from "./index.ts";

const ofTerm = (term, ...indexes) =>
  indexes.map((index) => newEntry(EntryType.normal, term, index, new Uint8Array(1500).fill(7)));

/** Writes the batches with the commit index 1, and then `bytes` at `offset` of the entry with this number. */
async function damaged(batches, number, offset, bytes) {
  const disk = new MemoryDisk();
  const wal = await Wal.create(disk, "/wal", new Uint8Array([1]), { segmentBytes: 64_000 });
  for (const entries of batches) wal.append({ term: entries[0].term, vote: noMember, commit: 1 }, entries);
  await wal.close();
  const records = [];
  readRecords(disk, "/wal", (record) => record.type === RecordType.entry && records.push(record));
  disk.open(records[number - 1].file, "write").writeAt(bytes, records[number - 1].offset + offset);
  return disk;
}

const indexesIn = (disk) => [...salvageWal(disk, "/wal").entriesIn(disk, 0)].map(({ index }) => index);
const five = [ofTerm(2, 1, 2, 3, 4, 5)];

test.each([
  ["a changed value costs one entry", 100, new Uint8Array([9]), [1, 3, 4, 5]],
  ["a changed length also costs the next entry, which cannot be verified", 0, new Uint8Array([9]), [1, 4, 5]],
  ["zeros do not end the WAL", 0, new Uint8Array(1024), [1, 4, 5]],
])("in a salvaged WAL, %s", async (_, offset, bytes, indexes) => {
  expect(indexesIn(await damaged(five, 2, offset, bytes))).toEqual(indexes);
});

test("a salvaged WAL lacks an entry that a damaged record of a new leader has replaced", async () => {
  expect(indexesIn(await damaged([ofTerm(2, 1, 2), ofTerm(3, 2, 3)], 3, 100, new Uint8Array([9])))).toEqual([1, 3]);
});

test("a salvaged WAL includes what a start has cut off as a torn write", async () => {
  const disk = await damaged(five, 2, 100, new Uint8Array(1100));
  const { wal, entries } = await Wal.open(disk, "/wal", logStart);
  await wal.close();
  expect([entries.length, indexesIn(disk)]).toEqual([1, [1, 3, 4, 5]]);
});

test("a salvaged WAL includes the records after zeros that a start has taken for its end", async () => {
  const disk = await damaged(five, 2, 0, new Uint8Array(1024));
  const { wal, entries } = await Wal.open(disk, "/wal", logStart);
  await wal.close();
  expect([entries.length, indexesIn(disk)]).toEqual([1, [1, 4, 5]]);
});
