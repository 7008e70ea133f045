import { DiskError, type LogFields, type MemberId, silentLogger } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import type { Snapshot } from "@quorate/raft";
import { beforeEach, describe, expect, test } from "vitest";
import { decodeSnapshotFile, encodeSnapshotFile, snapshotFileName } from "./snap-file.ts";
import { Snapshotter } from "./snapshotter.ts";
import { fileBytes, goldenArchives, goldenDisk, putFile } from "./testing/golden.ts";

const snapshotAt = (term: number, index: number, text = "{}"): Snapshot => ({
  data: new Uint8Array(Buffer.from(text)),
  metadata: {
    confState: { voters: [1n as MemberId], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    index,
    term,
  },
});

let disk: MemoryDisk;
let warnings: LogFields[];
let snapshotter: Snapshotter;

function open(): void {
  warnings = [];
  snapshotter = new Snapshotter(disk, "/snap", { log: (_level, _message, fields = {}) => warnings.push(fields) });
}

beforeEach(async () => {
  disk = new MemoryDisk();
  disk.makeDirectory("/snap");
  await disk.syncDirectory("/");
  open();
});

describe("saved snapshots", () => {
  test("load returns the newest snapshot that also has a record in the WAL", async () => {
    await snapshotter.save(snapshotAt(2, 10, "a"));
    await snapshotter.save(snapshotAt(3, 5, "b"));
    await snapshotter.save(snapshotAt(3, 7, "c"));
    const all = [
      { term: 2, index: 10 },
      { term: 3, index: 5 },
      { term: 3, index: 7 },
    ];
    expect(snapshotter.load(all)?.metadata.index).toBe(7);
    expect(snapshotter.load(all.slice(0, 2))?.metadata).toMatchObject({ term: 3, index: 5 });
    expect(snapshotter.load([{ term: 2, index: 10 }])?.data).toEqual(new Uint8Array([97]));
    expect(snapshotter.load([{ term: 3, index: 10 }])).toBeUndefined();
    expect(snapshotter.load([])).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  test("a saved snapshot survives a power cut, and a power cut during save leaves no damaged file", async () => {
    const steps: string[] = [];
    for (let cut = 0; ; cut++) {
      let count = 0;
      disk = new MemoryDisk({
        before: ({ operation, path }) => {
          if (!path.startsWith("/snap/") && operation !== "syncDirectory") return;
          if (count++ === cut) throw new DiskError(operation, path, "EIO");
          steps.push(operation);
        },
      });
      disk.makeDirectory("/snap");
      open();
      const failed = await snapshotter.save(snapshotAt(2, 10)).then(
        () => false,
        () => true,
      );
      disk.crash((o) => o.kind === "names");
      open();
      const loaded = snapshotter.load([{ term: 2, index: 10 }]);
      expect(warnings).toEqual([]);
      if (!failed) {
        expect(loaded).toEqual(snapshotAt(2, 10));
        break;
      }
    }
    expect(new Set(steps)).toEqual(
      new Set(["create", "truncate", "write", "sync", "rename", "syncDirectory", "remove"]),
    );
  });

  test("snapshot files have the same name and mode as in etcd", async () => {
    await snapshotter.save(snapshotAt(2, 401));
    expect(disk.list("/snap")).toEqual(["0000000000000002-0000000000000191.snap"]);
    expect(disk.info("/snap/0000000000000002-0000000000000191.snap")?.mode).toBe(0o644);
  });
});

describe("damaged snapshot files", () => {
  test("a truncated snapshot file is renamed, and the next older snapshot is used", async () => {
    const older = snapshotAt(2, 5);
    const newer = encodeSnapshotFile(snapshotAt(2, 10, "some data"));
    const name = snapshotFileName({ term: 2, index: 10 });
    const valid = [
      { term: 2, index: 5 },
      { term: 2, index: 10 },
    ];
    for (let cut = 0; cut < newer.length; cut++) {
      disk = new MemoryDisk();
      putFile(disk, `/snap/${name}`, newer.subarray(0, cut));
      open();
      await snapshotter.save(older);
      expect(snapshotter.load(valid), `cut at ${cut}`).toEqual(older);
      expect(disk.list("/snap")).toEqual([snapshotFileName({ term: 2, index: 5 }), `${name}.broken`]);
    }
  });

  test("a snapshot file with any flipped bit is refused", () => {
    const good = encodeSnapshotFile(snapshotAt(2, 10, "some data"));
    for (let bit = 0; bit < good.length * 8; bit++) {
      const bad = good.slice();
      bad[bit >> 3] = (bad[bit >> 3] as number) ^ (1 << (bit & 7));
      expect(() => decodeSnapshotFile(bad, "f"), `bit ${bit}`).toThrow("f: ");
    }
  });
});

describe("received databases", () => {
  test("a received database gets its final name when it is complete", async () => {
    const receiver = snapshotter.receiveDb(401);
    await receiver.write(Uint8Array.of(1, 2));
    await receiver.write(Uint8Array.of(3));
    expect(receiver.size).toBe(3);
    expect(snapshotter.findDb(401)).toBeUndefined();
    await receiver.commit();
    receiver.abort();
    disk.crash();
    open();
    expect([...fileBytes(disk, snapshotter.findDb(401) as string)]).toEqual([1, 2, 3]);
    expect(disk.list("/snap")).toEqual(["0000000000000191.snap.db"]);
  });

  test("a received database is written outside the event loop, and its sender waits for a slow disk", async () => {
    const steps: string[] = [];
    let endWrite: () => void = () => undefined;
    disk = new MemoryDisk({
      before: ({ operation }) => void steps.push(operation),
      syncDelay: () => new Promise((resolve) => (endWrite = resolve)),
    });
    disk.makeDirectory("/snap");
    open();
    const receiver = snapshotter.receiveDb(401);
    steps.length = 0;
    let isWritten = false;
    const written = Promise.resolve(receiver.write(Uint8Array.of(1))).then(() => (isWritten = true));
    // A write on the event loop would have blocked it here.
    expect(steps).toEqual([]);
    for (let i = 0; i < 10; i++) await Promise.resolve();
    expect(isWritten).toBe(false);
    endWrite();
    await written;
    expect(steps).toEqual(["write"]);
  });

  test("while a received database is being written, an abort removes its file but keeps it open", async () => {
    let endWrite: () => void = () => undefined;
    disk = new MemoryDisk({ syncDelay: () => new Promise((resolve) => (endWrite = resolve)) });
    disk.makeDirectory("/snap");
    open();
    const receiver = snapshotter.receiveDb(401);
    const written = receiver.write(Uint8Array.of(1));
    await Promise.resolve();
    receiver.abort();
    expect(disk.list("/snap")).toEqual([]);
    endWrite();
    await written; // A write to a closed file would fail.
  });

  test("a database that never ends does not take the space that the WAL needs", async () => {
    let freeBytes = 100_000_000;
    Object.assign(disk, { freeBytes: () => freeBytes });
    const receiver = snapshotter.receiveDb(401);
    await receiver.write(Uint8Array.of(1));
    freeBytes = 60_000_000;
    await expect(receiver.write(Uint8Array.of(2))).rejects.toThrow("ENOSPC");
    await expect(receiver.commit()).rejects.toThrow("ENOSPC");
    expect(disk.list("/snap")).toEqual([]);
  });

  test("an aborted database is removed, and of several complete ones the first stays", async () => {
    const first = snapshotter.receiveDb(401);
    const second = snapshotter.receiveDb(401);
    const third = snapshotter.receiveDb(401);
    await first.write(Uint8Array.of(1));
    await second.write(Uint8Array.of(2));
    third.abort();
    await first.commit();
    await second.commit();
    expect([...fileBytes(disk, snapshotter.findDb(401) as string)]).toEqual([1]);
    expect(disk.list("/snap")).toEqual(["0000000000000191.snap.db"]);
  });

  test("temporary files of received databases and of defragmentations are removed at the next start", async () => {
    await snapshotter.receiveDb(401).write(Uint8Array.of(1));
    for (const name of ["tmp123", "db.tmp.77", "db", "0000000000000005.snap.db"])
      putFile(disk, `/snap/${name}`, Uint8Array.of(1));
    expect((await snapshotter.removeTemporary()).length).toBe(3);
    expect(disk.list("/snap")).toEqual(["0000000000000005.snap.db", "db"]);
    expect(snapshotter.load([])).toBeUndefined();
    expect(warnings.length).toBe(3);
  });

  test("the observer receives the fsync times of databases and snapshots", async () => {
    let nowMs = 0;
    const reports: unknown[] = [];
    const observer = { nowMs: () => nowMs++, onSync: (...all: unknown[]) => void reports.push(all) };
    const observed = new Snapshotter(disk, "/snap", silentLogger, observer);
    const receiver = observed.receiveDb(401);
    await receiver.write(Uint8Array.of(1));
    await receiver.commit();
    await observed.save(snapshotAt(7, 1));
    expect(reports).toEqual([
      ["database", 1],
      ["snapshot", 1],
    ]);
  });

  test("releaseDbs removes received databases that are older than a snapshot", async () => {
    for (const index of [5, 9, 10])
      putFile(disk, `/snap/${index.toString(16).padStart(16, "0")}.snap.db`, Uint8Array.of(1));
    expect(await snapshotter.releaseDbs(10)).toEqual(["0000000000000005.snap.db", "0000000000000009.snap.db"]);
    expect(snapshotter.findDb(10)).toBeDefined();
  });
});

test("purge keeps the given number of newest files, and 0 means all", async () => {
  for (let index = 1; index <= 7; index++) {
    await snapshotter.save(snapshotAt(2, index));
    putFile(disk, `/snap/${String(index).padStart(16, "0")}.snap.db`, Uint8Array.of(1));
  }
  expect(await snapshotter.purge(0, 0, 7)).toEqual([]);
  expect(await snapshotter.purge(5, 6, 7)).toEqual([
    snapshotFileName({ term: 2, index: 1 }),
    snapshotFileName({ term: 2, index: 2 }),
    "0000000000000001.snap.db",
  ]);
  expect(await snapshotter.purge(5, 6, 7)).toEqual([]);
});

test("after a start, newer snapshots and databases are removed", async () => {
  for (let index = 1; index <= 3; index++) await snapshotter.save(snapshotAt(2, index));
  putFile(disk, "/snap/0000000000000002.snap.db", Uint8Array.of(1));
  putFile(disk, "/snap/0000000000000004.snap.db", Uint8Array.of(1));
  expect(await snapshotter.removeNewer(2)).toEqual([
    snapshotFileName({ term: 2, index: 3 }),
    "0000000000000004.snap.db",
  ]);
});

test("the newest snapshot that the WAL names stays, although there is a newer file", async () => {
  for (let index = 1; index <= 3; index++) await snapshotter.save(snapshotAt(2, index));
  expect(await snapshotter.purge(1, 1, 2)).toEqual([snapshotFileName({ term: 2, index: 1 })]);
  expect(await snapshotter.purge(1, 1, 3)).toEqual([snapshotFileName({ term: 2, index: 2 })]);
});

test("an unknown file is logged with a warning and not changed", () => {
  putFile(disk, "/snap/notes.txt", Uint8Array.of(1));
  expect(snapshotter.load([])).toBeUndefined();
  expect(warnings).toEqual([{ path: "notes.txt" }]);
  expect(disk.list("/snap")).toEqual(["notes.txt"]);
});

describe("snapshot files of real etcd", () => {
  test("snapshot files of etcd are decoded, and encoded to the same bytes up to version 3.6", () => {
    let files = 0;
    for (const archive of goldenArchives().filter((a) => /single|restore3|cluster\/m4/.test(a))) {
      const golden = goldenDisk(archive);
      for (const name of golden.list("/member/snap").filter((n) => n.endsWith(".snap"))) {
        const bytes = fileBytes(golden, `/member/snap/${name}`);
        const snapshot = decodeSnapshotFile(bytes, name);
        expect(snapshotFileName(snapshot.metadata)).toBe(name);
        expect(Buffer.from(snapshot.data).toString("utf8")).toContain('"Root":{"Path":"/"');
        const again = encodeSnapshotFile(snapshot);
        if (!archive.startsWith("etcd-3.7")) expect(Buffer.compare(again, bytes), `${archive} ${name}`).toBe(0);
        expect(decodeSnapshotFile(again, name)).toEqual(snapshot);
        files += 1;
      }
    }
    expect(files).toBeGreaterThan(8);
  });
});
