import { WatchedDisk } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { Wal } from "./index.ts";
import { confState, directory, entryAt, fill, metadata, namesIn, settle, small, stateAt } from "./testing/log.ts";

test("a WAL has no more files after 20 rounds of entries, snapshots and purges than after three rounds", async () => {
  const disk = new WatchedDisk();
  disk.makeDirectory("/member");
  const wal = await Wal.create(disk, directory, metadata, small);
  const counts: number[][] = [];
  for (let round = 0; round < 20; round++) {
    const last = 30 * (round + 1);
    await fill(wal, last - 29, last);
    await wal.saveSnapshot({ index: last - 5, term: 1, confState });
    wal.release(last - 5);
    await wal.purge(4);
    counts.push([disk.openFiles.size, namesIn(disk).length]);
  }
  for (const [openFiles, names] of counts.slice(2)) {
    expect(openFiles).toBeLessThanOrEqual(4);
    expect(names).toBeLessThanOrEqual(6);
  }
  await wal.close();
  expect(disk.openFiles.size).toBe(0);
});

test("a WAL opens with a received snapshot after a purge, for any position of the snapshot record in its segment", async () => {
  const received = { index: 1000, term: 1, confState };
  // The snapshot record is shorter than 40 bytes, so for one of these sizes the first segment ends directly after it.
  for (let bytes = 2900; bytes < 3500; bytes += 20) {
    const disk = new WatchedDisk();
    disk.makeDirectory("/member");
    const wal = await Wal.create(disk, directory, metadata, small);
    await fill(wal, 1, 2);
    wal.append(stateAt(1, 2), [entryAt(3, 1, bytes)]);
    await wal.sync();
    await settle();
    await wal.saveSnapshot(received);
    wal.append(stateAt(1, 1000), []);
    wal.release(1000);
    for (let index = 1001; index < 1020; index++) {
      wal.append(undefined, [entryAt(index, 1, 300)]);
      await wal.sync();
      await settle();
    }
    await wal.purge(1);
    await wal.close();
    const opened = await Wal.open(disk, directory, received, small);
    expect(opened.entries.length, `after an entry of ${bytes} bytes`).toBe(19);
    await opened.wal.close();
  }
});
