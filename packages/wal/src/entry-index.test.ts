import * as fc from "fast-check";
import { expect, test } from "vitest";
import { bare, directory, emptyDisk, entryAt, fill, metadata, namesIn, settle, small, stateAt } from "./testing/log.ts";
import { Wal } from "./wal.ts";

async function readAll(wal, lo, hi) {
  const entries = [];
  while (lo + entries.length < hi) entries.push(...(await wal.read(lo + entries.length, hi)));
  return entries;
}

test("an open WAL reads the entries that its appends have left, across segments and replacements", async () => {
  const batch = fc.record({ replaced: fc.nat(6), sizes: fc.array(fc.nat(900), { minLength: 1, maxLength: 9 }) });
  const property = fc.asyncProperty(fc.array(batch, { minLength: 1 }), fc.nat(), async (batches, start) => {
    const wal = await Wal.create(emptyDisk(), directory, metadata, small);
    const log = [];
    for (const [at, { replaced, sizes }] of batches.entries()) {
      log.length = Math.max(0, log.length - replaced);
      const entries = sizes.map((size, i) => entryAt(log.length + 1 + i, at + 1, size));
      log.push(...entries);
      wal.append(stateAt(at + 1, 0), entries);
      await wal.sync();
      await settle();
    }
    const skipped = start % log.length;
    expect((await readAll(wal, skipped + 1, log.length + 1)).map(bare)).toEqual(log.slice(skipped).map(bare));
  });
  await fc.assert(property);
});

test("one read of a WAL takes only a part of a large batch", async () => {
  const wal = await Wal.create(emptyDisk(), directory, metadata, small);
  wal.append(
    undefined,
    Array.from({ length: 9 }, (_, i) => entryAt(i + 1, 1, 100_000)),
  );
  await wal.sync();
  expect((await wal.read(2, 10)).map(({ index }) => index)).toEqual([2, 3]);
  expect([1, 4, 10].map((index) => Math.round(wal.bytesBefore(index) / 100_000))).toEqual([0, 3, 9]);
});

test("a purge keeps the segments from the retained entry on", async () => {
  const wal = await Wal.create(emptyDisk(), directory, metadata, small);
  await fill(wal, 1, 80);
  wal.release(80);
  await wal.purge(1, Infinity, 30);
  expect([await wal.read(1, 81), (await readAll(wal, 30, 81)).length]).toEqual([undefined, 51]);
  await wal.purge(1);
  expect(await wal.read(30, 81)).toBeUndefined();
});

test("a read of an open WAL notices a damaged entry", async () => {
  const disk = emptyDisk();
  const wal = await Wal.create(disk, directory, metadata, small);
  await fill(wal, 1, 3);
  disk.open(`${directory}/${namesIn(disk)[0]}`, "write").writeAt(Uint8Array.of(7, 7), 200);
  await expect(wal.read(1, 4)).rejects.toThrow("crc mismatch");
});
