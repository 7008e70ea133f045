import { equalBytes } from "@quorate/base";
import type { MemoryDisk } from "@quorate/base/testing";
import {
  decodeConfChange,
  decodeEntry,
  decodeHardState,
  encodeConfChange,
  encodeEntry,
  encodeHardState,
  EntryType,
} from "@quorate/raft";
import { describe, expect, test } from "vitest";
import { FrameBuffer, RecordType } from "./frame.ts";
import {
  decodeSnapshotRecord,
  encodeSnapshotRecord,
  logStart,
  readRecords,
  readWal,
  validSnapshots,
  Wal,
  type WalRecord,
} from "./index.ts";
import { fileBytes, goldenArchives, goldenDisk, goldenJson } from "./testing/golden.ts";

const wal = "/member/wal";
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

/** The description of a data directory in a manifest. */
interface DataDir {
  readonly hard_state: { readonly term: number; readonly vote: string; readonly commit: number };
  readonly snapshot_records: readonly { readonly index: number; readonly term: number }[];
}

function recordsOf(disk: MemoryDisk): WalRecord[] {
  const records: WalRecord[] = [];
  expect(readRecords(disk, wal, (record) => records.push(record))).toBeUndefined();
  return records;
}

/** Decodes a record, and encodes it again. */
function reencode(frames: FrameBuffer, record: WalRecord): void {
  switch (record.type) {
    case RecordType.crc:
      return frames.addCrc();
    case RecordType.entry: {
      const { type, term, index, data } = decodeEntry(record.data);
      return frames.addEntry({ type, term, index, data, encoded: undefined });
    }
    case RecordType.state:
      return frames.addState(decodeHardState(record.data));
    case RecordType.snapshot:
      return frames.addData(record.type, encodeSnapshotRecord(decodeSnapshotRecord(record.data)));
    default:
      return frames.addData(record.type, record.data);
  }
}

/** Compares records with those that another program has read. */
function expectKnown(records: readonly WalRecord[], known: readonly Record<string, unknown>[]): void {
  const names = ["", "metadata", "entry", "state", "crc", "snapshot"];
  expect(records.length).toBe(known.length);
  records.forEach((record, i) => {
    expect([record.offset, names[record.type], record.crc.toString(16).padStart(8, "0"), hex(record.data)]).toEqual([
      known[i]?.["off"],
      known[i]?.["type"],
      known[i]?.["crc"],
      known[i]?.["data"] ?? "",
    ]);
  });
}

test("a complete WAL of etcd 3.4 has the records that another program has read", () => {
  const known = goldenJson("etcd-3.4/single.wal.json") as Record<string, unknown>[];
  expectKnown(recordsOf(goldenDisk("etcd-3.4/single.data.tar.gz")), known);
});

describe.each(goldenArchives())("WALs of real etcd: %s", (name) => {
  test("all records of the WAL are decoded, and encoded to the same bytes", () => {
    const disk = goldenDisk(name);
    const is37 = name.startsWith("etcd-3.7");
    const frames = new FrameBuffer();
    let file = "";
    const segments = new Map<string, Uint8Array>();
    for (const record of recordsOf(disk)) {
      if (record.file !== file) {
        if (file !== "") segments.set(file, frames.bytes().slice());
        frames.clear();
        file = record.file;
      }
      if (is37) frames.addData(record.type, record.data);
      else reencode(frames, record);
    }
    segments.set(file, frames.bytes().slice());
    for (const [path, rewritten] of segments) {
      const original = fileBytes(disk, path);
      expect(Buffer.compare(original.subarray(0, rewritten.length), rewritten), path).toBe(0);
      const rest = original.subarray(rewritten.length);
      expect(Buffer.compare(rest, Buffer.alloc(rest.length))).toBe(0);
    }
  });

  test("the WAL opens without a repair, and accepts new entries", async () => {
    const disk = goldenDisk(name);
    const start = validSnapshots(disk, wal).at(-1) ?? logStart;
    const before = readWal(disk, wal, start);
    const opened = await Wal.open(disk, wal, start);
    expect(opened.repaired).toBeUndefined();
    expect(opened.entries.map((e) => e.index)).toEqual(before.entries.map((e) => e.index));
    const { term } = opened.hardState;
    const index = opened.wal.lastIndex + 1;
    const added = { type: EntryType.normal, term, index, data: Uint8Array.of(1), encoded: undefined };
    opened.wal.append({ ...opened.hardState, commit: index }, [added]);
    await opened.wal.sync();
    await opened.wal.close();
    const after = readWal(disk, wal, start);
    expect(after.torn).toBeUndefined();
    expect(after.entries.length).toBe(before.entries.length + 1);
    expect(after.hardState.commit).toBe(index);
    expect(hex(after.metadata)).toBe(hex(before.metadata));
  });
});

test("a WAL of etcd 3.6 has the hard state and the snapshot records that etcd's tools show", () => {
  const disk = goldenDisk("etcd-3.6/single.data.tar.gz");
  expect(readWal(disk, wal, logStart).hardState).toEqual({ term: 2, vote: 2837582100984061513n, commit: 422 });
  expect(validSnapshots(disk, wal).map((s) => [s.index, s.term, s.confState === undefined])).toEqual([
    [0, 0, true],
    [401, 2, false],
  ]);
});

describe.each(["3.4", "3.5", "3.6", "3.7"])("manifests of etcd %s", (version) => {
  test(`a WAL of etcd ${version} has the hard state and the snapshot records of its manifest`, () => {
    const manifest = goldenJson(`etcd-${version}/single.manifest.json`) as { data_dir: DataDir };
    const disk = goldenDisk(`etcd-${version}/single.data.tar.gz`);
    const { hardState } = readWal(disk, wal, logStart);
    const known = manifest.data_dir.hard_state;
    expect([hardState.term, String(hardState.vote), hardState.commit]).toEqual([
      known.term,
      String(known.vote),
      known.commit,
    ]);
    const snapshots = validSnapshots(disk, wal);
    expect(snapshots.map((s) => [s.index, s.term])).toEqual(
      manifest.data_dir.snapshot_records.map((s) => [s.index, s.term]),
    );
    expect(snapshots.at(-1)?.confState === undefined).toBe(version === "3.4");
  });
});

/** Encodes all records again. Returns how many of them differ, and the number of changes of members. */
function encodeAgain(records: readonly WalRecord[], sameBytes: boolean): { differing: number; changes: number } {
  let changes = 0;
  let differing = 0;
  const same = (ours: Uint8Array, theirs: Uint8Array): void => {
    if (sameBytes && !equalBytes(ours, theirs)) differing += 1;
  };
  for (const { type, data } of records) {
    if (type === RecordType.state) same(encodeHardState(decodeHardState(data)), data);
    if (type !== RecordType.entry) continue;
    const entry = decodeEntry(data);
    const again = encodeEntry({ ...entry, encoded: undefined });
    same(again, data);
    const { index, term } = decodeEntry(again);
    if (index !== entry.index || term !== entry.term) differing += 1;
    if (entry.type !== EntryType.confChange) continue;
    same(encodeConfChange(decodeConfChange(entry.data)), entry.data);
    changes += 1;
  }
  return { differing, changes };
}

describe("Raft records of real etcd", () => {
  test.each(["etcd-3.4/twoseg", "etcd-3.6/single", "etcd-3.6/cluster/m4", "etcd-3.7/crash"])(
    "Raft records of etcd are encoded to the same bytes up to version 3.6, and to the same values in 3.7 (%s)",
    (name) => {
      const { differing, changes } = encodeAgain(
        recordsOf(goldenDisk(`${name}.data.tar.gz`)),
        !name.startsWith("etcd-3.7"),
      );
      expect(differing).toBe(0);
      expect(changes).toBeGreaterThan(0);
    },
  );

  test("Raft records of etcd clusters that changed their members are encoded to the same bytes or values", () => {
    let changed = 0;
    for (const archive of ["etcd-3.4/cluster/m1", "etcd-3.5/cluster/m4", "etcd-3.6/single", "etcd-3.7/cluster/m4"]) {
      const records = recordsOf(goldenDisk(`${archive}.data.tar.gz`));
      const { differing, changes } = encodeAgain(records, !archive.startsWith("etcd-3.7"));
      expect(differing).toBe(0);
      changed += changes;
    }
    expect(changed).toBeGreaterThan(10);
  });
});
