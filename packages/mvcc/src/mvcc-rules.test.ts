import { InvariantError, silentLogger } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { MemoryMeta, MemoryRows } from "./conformance/index.ts";
import {
  decodeKeyValue,
  MvccStore,
  noLease,
  type RangeCursor,
  type RangeQuery,
  revisionKey,
  SortOrder,
  SortTarget,
  valueOf,
} from "./index.ts";
import { RevisionTable } from "./revision-table.ts";
import { bytes, text } from "./testing/naive-store.ts";

const all: RangeQuery = { key: bytes("\0"), rangeEnd: bytes("\0") };

function fresh(rows = new MemoryRows(), meta = new MemoryMeta(), hashCompactions = false): MvccStore {
  const store = new MvccStore(rows, meta, { logger: silentLogger, hashCompactions });
  while (!store.restore().step(1000));
  return store;
}

function put(store: MvccStore, ...pairs: readonly (readonly [string, string])[]): void {
  const txn = store.begin();
  for (const [key, value] of pairs) txn.put(bytes(key), bytes(value), noLease);
  txn.end();
}

function remove(store: MvccStore, key: string, rangeEnd = ""): number {
  const txn = store.begin();
  const count = txn.deleteRange(bytes(key), bytes(rangeEnd)).length;
  txn.end();
  return count;
}

function values(store: MvccStore, query: RangeQuery): string[] {
  const outcome = store.range(query);
  if (outcome.kind !== "ok") return [outcome.kind];
  return outcome.rows.map((row) => `${text(decodeKeyValue(row).key)}=${text(valueOf(row))}`);
}

function cursorOf(store: MvccStore, query: RangeQuery, pin: boolean): RangeCursor {
  const cursor = store.rangeCursor(query, pin);
  if (!("step" in cursor)) throw new Error(cursor.kind);
  return cursor;
}

describe("transactions", () => {
  test("all changes of a transaction have the same main revision, and sub revisions from 0 on", () => {
    const store = fresh();
    put(store, ["a", "1"], ["b", "2"]);
    const txn = store.begin();
    txn.put(bytes("c"), bytes("3"), noLease);
    txn.deleteRange(bytes("a"), bytes("c"));
    const changes = txn.end();
    expect(
      changes.map((one) => [one.kind, text(one.key), one.revision, one.sub, one.prevRevision, one.prevSub]),
    ).toEqual([
      ["put", "c", 3, 0, 0, 0],
      ["delete", "a", 3, 1, 2, 0],
      ["delete", "b", 3, 2, 2, 1],
    ]);
    expect(text(valueOf(store.row(2, 1)))).toBe("2");
    expect(store.revision).toBe(3);
  });

  test("a transaction without changes does not increase the revision", () => {
    const store = fresh();
    expect(remove(store, "nothing", "\0")).toBe(0);
    store.begin().end();
    expect(store.revision).toBe(1);
  });

  test("a transaction reads its own changes at its new revision, and others do not see them yet", () => {
    const store = fresh();
    put(store, ["a", "1"]);
    const txn = store.begin();
    expect(txn.range({ key: bytes("a") })).toMatchObject({ revision: 2, count: 1 });
    txn.put(bytes("a"), bytes("2"), noLease);
    txn.put(bytes("b"), bytes("3"), noLease);
    expect(txn.range(all)).toMatchObject({ revision: 3, count: 2 });
    expect(txn.range({ ...all, revision: 2 })).toMatchObject({ revision: 3, count: 1 });
    expect(txn.range({ ...all, revision: 4 })).toEqual({ kind: "future", revision: 3 });
    expect(txn.state(bytes("a"))).toEqual({ createRevision: 2, modRevision: 3, modSub: 0, version: 2 });
    // Other readers do not see the changes yet.
    expect(values(store, all)).toEqual(["a=1"]);
    expect(store.range({ ...all, countOnly: true })).toMatchObject({ revision: 2, count: 1 });
    txn.end();
    expect(values(store, all)).toEqual(["a=2", "b=3"]);
  });

  test("a transaction can put a key and delete it again", () => {
    const store = fresh();
    const txn = store.begin();
    txn.put(bytes("x1"), bytes("v"), noLease);
    txn.deleteRange(bytes("x"), bytes("\0"));
    expect(txn.end().map((one) => [one.kind, one.sub, one.prevRevision, one.prevSub])).toEqual([
      ["put", 0, 0, 0],
      ["delete", 1, 2, 0],
    ]);
    expect(values(store, all)).toEqual([]);
    expect(values(store, { ...all, revision: 2 })).toEqual([]);
  });

  test("only one transaction can be open, and only after the store was restored", () => {
    const store = fresh();
    const txn = store.begin();
    expect(() => store.begin()).toThrow(InvariantError);
    expect(() => store.compact(1)).toThrow(InvariantError);
    txn.end();
    expect(() => txn.end()).toThrow(InvariantError);
    expect(() => txn.put(bytes("a"), bytes(""), noLease)).toThrow(InvariantError);
    const unready = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
    expect(() => unready.begin()).toThrow(InvariantError);
  });
});

describe("compaction", () => {
  test("a compaction keeps a tombstone exactly at its revision, and the next compaction removes it", () => {
    const rows = new MemoryRows();
    const store = fresh(rows);
    put(store, ["a", "1"]);
    remove(store, "a");
    put(store, ["b", "1"]);
    store.compact(3);
    while (store.stepCompaction(100) !== "idle");
    expect(rows.get(revisionKey(2, 0, false))).toBeUndefined();
    expect(rows.get(revisionKey(3, 0, true))).toBeDefined();
    store.compact(4);
    while (store.stepCompaction(100) !== "idle");
    expect(rows.all.length).toBe(1);
    expect(store.index.records.size).toBe(1);
  });

  test("a compaction to revision 0 is accepted once, and one to a compacted or future revision is refused", () => {
    const store = fresh();
    put(store, ["a", "1"]);
    expect(store.compact(-1)).toEqual({ kind: "compacted", compactRevision: -1 });
    expect(store.compact(0)).toEqual({ kind: "ok" });
    expect(store.compact(0)).toEqual({ kind: "compacted", compactRevision: 0 });
    expect(store.compact(3)).toEqual({ kind: "future", revision: 2 });
    expect(store.compact(2)).toEqual({ kind: "ok" });
    expect(store.refusal(1)).toEqual({ kind: "compacted", compactRevision: 2 });
    expect([store.refusal(2), store.refusal(0)]).toEqual([undefined, undefined]);
    expect(store.refusal(-5)?.kind).toBe("compacted");
    expect(values(store, { ...all, revision: -5 })).toEqual(["a=1"]);
  });

  test("two scheduled compactions run one after the other, and report their progress", () => {
    const store = fresh();
    for (let i = 0; i < 50; i++) put(store, [`k${i % 5}`, `${i}`]);
    store.compact(20);
    store.compact(40);
    expect([store.compacting, store.finishedCompactRevision]).toEqual([true, -1]);
    const finished = new Set<number>();
    while (store.stepCompaction(3) !== "idle") finished.add(store.finishedCompactRevision);
    expect([...finished, store.finishedCompactRevision]).toEqual([-1, 20, 40]);
    expect(store.compacting).toBe(false);
  });

  test("if many compactions wait, the newest one includes some of the others", () => {
    const store = fresh();
    for (let i = 0; i < 500; i++) put(store, ["k", `${i}`]);
    for (let revision = 2; revision <= 501; revision++) store.compact(revision);
    const finished = new Set<number>();
    while (store.stepCompaction(100) !== "idle") finished.add(store.finishedCompactRevision);
    expect(finished.size).toBeLessThan(20);
    expect([store.finishedCompactRevision, store.compactedRows]).toEqual([501, 499]);
  });

  test("a range sorted by long values reads each row once, and orders them by unsigned bytes and then by key", () => {
    const store = fresh();
    const long = (...end: number[]): Uint8Array => Uint8Array.from([...new Uint8Array(1000).fill(7), ...end]);
    const values = { a: long(0x80), b: long(), c: long(0x7f, 1), dd: long(0x7f), e: new Uint8Array(0), f: long(0x7f) };
    const txn = store.begin();
    for (const [key, value] of Object.entries(values)) txn.put(bytes(key), value, key === "dd" ? 7n : noLease);
    txn.end();
    const before = store.reads.bytes;
    const { rows } = store.range({ ...all, sortTarget: SortTarget.value, sortOrder: SortOrder.ascend });
    expect(rows.map((row) => String.fromCharCode(...decodeKeyValue(row).key)).join()).toBe("e,b,dd,f,c,a");
    expect(store.reads.bytes - before).toBe(rows.reduce((sum, row) => sum + row.length, 0));
  });

  test("a list of keys reads only the rows that have a lease, also at an old revision and after a restart", () => {
    const [rows, meta] = [new MemoryRows(), new MemoryMeta()];
    const store = fresh(rows, meta);
    for (const leased of ["a", "b"]) {
      const txn = store.begin();
      for (const key of ["a", "b", "c"]) txn.put(bytes(key), bytes("v".repeat(1000)), key === leased ? 7n : noLease);
      txn.end();
    }
    for (const one of [store, fresh(rows, meta)]) {
      const leasesAt = (revision) =>
        one.range({ ...all, keysOnly: true, revision }).rows.map((row) => decodeKeyValue(row).lease);
      const before = one.reads.bytes;
      expect([leasesAt(2), leasesAt(3)]).toEqual([
        [7n, 0n, 0n],
        [0n, 7n, 0n],
      ]);
      expect(Math.floor((one.reads.bytes - before) / 1000)).toBe(2);
    }
  });

  test("a step of a cursor ends after the permitted bytes of stored rows, even if it returns only the keys", () => {
    const store = fresh();
    // Only the row of a key names its lease.
    const txn = store.begin();
    for (let i = 0; i < 9; i++) txn.put(bytes(`k${i}`), bytes("v".repeat(1000)), 7n);
    txn.end();
    for (const sortTarget of [SortTarget.key, SortTarget.mod, SortTarget.value]) {
      const cursor = cursorOf(store, { ...all, sortTarget, keysOnly: true }, false);
      const counts: number[] = [];
      for (let slice = cursor.step(100, 2500); slice.kind === "slice"; slice = cursor.step(100, 2500)) {
        counts.push(slice.rows.length);
        if (slice.done) break;
      }
      expect(counts.filter((count) => count > 0)).toEqual([3, 3, 3]);
    }
  });

  test("a compaction waits for a cursor that pins its revision, and ends one that does not", () => {
    const store = fresh();
    put(store, ["a", "1"], ["b", "1"]);
    const pinned = cursorOf(store, all, true);
    const unpinned = cursorOf(store, all, false);
    expect(pinned.step(1, 1000)).toMatchObject({ kind: "slice", done: false });
    unpinned.step(1, 1000);
    put(store, ["a", "2"], ["b", "2"]);
    store.compact(3);
    expect(store.stepCompaction(100)).toBe("held");
    expect(unpinned.step(1, 1000)).toEqual({ kind: "compacted", compactRevision: 3 });
    const slice = pinned.step(10, 1000);
    expect(slice.kind === "slice" && slice.done && slice.rows.map((row) => text(valueOf(row)))).toEqual(["1"]);
    expect(store.stepCompaction(100)).not.toBe("held");
    pinned.close();
  });

  test("a compaction does not wait for a closed cursor or a closed hash", () => {
    const store = fresh();
    put(store, ["a", "1"]);
    const cursor = cursorOf(store, all, true);
    const hash = store.hashByRev(0);
    put(store, ["a", "2"]);
    store.compact(3);
    cursor.close();
    cursor.close();
    expect(store.stepCompaction(100)).toBe("held");
    if ("step" in hash) hash.close();
    expect(store.stepCompaction(100)).not.toBe("held");
  });

  test("HashKV at exactly the compact revision returns the hash from before the compaction", () => {
    const store = fresh(new MemoryRows(), new MemoryMeta(), true);
    put(store, ["a", "1"]);
    put(store, ["a", "2"]);
    const before = store.hashByRev(3);
    const hash = "step" in before ? before.step(1000) : undefined;
    store.compact(3);
    while (store.stepCompaction(1) !== "idle");
    const cached = store.hashByRev(3);
    expect("step" in cached && cached.step(1)).toEqual(hash);
    const now = store.hashByRev(0);
    expect("step" in now && now.step(1000)).toMatchObject({ revision: 3, compactRevision: 3 });
    expect(store.compactionHashes).toEqual([hash]);
  });

  test("the hash of a compaction that deletes the last keys differs from the one before it, as in etcd", () => {
    const store = fresh(new MemoryRows(), new MemoryMeta(), true);
    put(store, ["a", "1"]);
    const compact = (): void => {
      store.compact(store.revision);
      while (store.stepCompaction(1) !== "idle");
    };
    compact();
    const txn = store.begin();
    txn.deleteRange(bytes("a"), new Uint8Array(0));
    txn.end();
    const before = store.hashByRev(3);
    const hash = "step" in before ? before.step(1000)?.hash : undefined;
    compact();
    const [stored] = store.compactionHashes;
    expect(stored).toMatchObject({ revision: 3, compactRevision: 2, hasNoKeys: true });
    expect(stored?.hash).not.toBe(hash);
  });

  test("a restored store without rows has the revision of its last compaction", () => {
    for (const name of ["finishedCompactRev", "scheduledCompactRev"]) {
      const meta = new MemoryMeta();
      meta.put(bytes(name), revisionKey(350, 0, false));
      expect(fresh(new MemoryRows(), meta).revision).toBe(350);
    }
  });

  test("an interrupted compaction continues after a restart", () => {
    const rows = new MemoryRows();
    const meta = new MemoryMeta();
    const store = fresh(rows, meta);
    for (let i = 0; i < 30; i++) put(store, ["a", `${i}`]);
    store.compact(31);
    store.stepCompaction(5);
    const again = fresh(rows, meta);
    expect([again.compactRevision, again.finishedCompactRevision, again.compacting]).toEqual([31, -1, true]);
    expect(values(again, { ...all, revision: 30 })).toEqual(["compacted"]);
    while (again.stepCompaction(5) !== "idle");
    expect(rows.all.length).toBe(1);
  });

  test("a compaction that a restart has interrupted stores no hash, because some rows were already deleted", () => {
    const rows = new MemoryRows();
    const meta = new MemoryMeta();
    const store = fresh(rows, meta, true);
    for (let i = 0; i < 30; i++) put(store, ["a", `${i}`]);
    store.compact(31);
    store.stepCompaction(5);
    const again = fresh(rows, meta, true);
    while (again.stepCompaction(5) !== "idle");
    expect(again.compactionHashes).toEqual([]);
    put(again, ["a", "new"]);
    again.compact(32);
    while (again.stepCompaction(5) !== "idle");
    expect(again.compactionHashes).toMatchObject([{ revision: 32, compactRevision: 31 }]);
  });

  test("a single key can be read at a pinned revision, although a compaction beyond it is scheduled", () => {
    const store = fresh();
    put(store, ["a", "1"]);
    const unpin = store.pinNewest();
    put(store, ["a", "2"]);
    store.compact(3);
    while (store.stepCompaction(10) === "working");
    const outcome = store.rangeAt({ key: bytes("a") }, 2);
    expect(outcome.kind === "ok" && outcome.rows.map((row) => text(valueOf(row)))).toEqual(["1"]);
    unpin();
  });
});

describe("ranges", () => {
  test("a range with a sort target but no order sorts all keys in ascending order before it applies the limit", () => {
    const store = fresh();
    put(store, ["a", "9"], ["b", "2"], ["c", "1"], ["d", "0"]);
    const byValue: RangeQuery = { ...all, sortTarget: 4, limit: 1 };
    expect(values(store, byValue)).toEqual(["d=0"]);
    expect(values(store, { ...byValue, sortOrder: 1 })).toEqual(["d=0"]);
  });

  test("a walk over states returns the existing keys of a range, even if the store changes meanwhile", () => {
    const store = fresh();
    put(store, ["a", "1"], ["b", "1"], ["c", "1"]);
    remove(store, "b");
    const walk = store.stateWalk(bytes("a"), bytes("\0"));
    expect(walk.next()?.modSub).toBe(0);
    walk.pause();
    remove(store, "c");
    expect(walk.next()?.modSub).toBe(2);
    expect(walk.next()).toBeUndefined();
    expect(store.stateWalk(bytes("a"), bytes("a")).next()).toBeUndefined();
  });

  test("walks over states and deletions pause after many deleted keys that they cannot skip", () => {
    const store = fresh();
    const keys = Array.from({ length: 1000 }, (_, i) => [`k${String(i).padStart(4, "0")}`, "v"] as const);
    put(store, ...keys);
    remove(store, "\0", "k0999");
    // Each leaf gets an existing key again.
    put(store, ...keys.filter((_, i) => i % 50 === 0));
    const walk = store.stateWalk(bytes("\0"), bytes("\0"), 3);
    const found: (number | undefined)[] = [];
    let visited = 0;
    while (found.push(walk.next()?.modSub) > 0 && !walk.ended) {
      visited += walk.visited;
      walk.pause();
    }
    expect([found, visited]).toEqual([[...Array.from({ length: 15 }), 999, undefined], 4000]);
    const txn = store.begin();
    const deleteSome = txn.deleteRangeInSteps(bytes("\0"), bytes("\0"));
    expect([deleteSome(600), txn.changes.length]).toEqual([{ isDone: false, work: 600 }, 12]);
    expect([deleteSome(600), txn.changes.length]).toEqual([{ isDone: true, work: 400 }, 21]);
    txn.end();
  });

  test("a step of a range visits no more keys than allowed, and keys that were written after its revision count too", () => {
    const store = fresh();
    for (let i = 0; i < 500; i++) put(store, [`k${String(i).padStart(4, "0")}`, "v"]);
    remove(store, "k0001", "k0499");
    const cursor = cursorOf(store, all, false);
    for (let i = 1; i < 499; i++) put(store, [`k${String(i).padStart(4, "0")}`, "v"]);
    let slices = 0;
    const rows: string[] = [];
    for (let done = false; !done; slices++) {
      const slice = cursor.step(50, 1 << 20);
      if (slice.kind !== "slice") throw new Error(slice.kind);
      rows.push(...slice.rows.map((row) => text(decodeKeyValue(row).key)));
      done = slice.done;
    }
    expect(rows).toEqual(["k0000", "k0499"]);
    expect(slices).toBeGreaterThanOrEqual(10);
  });
});

test("the revision table keeps all 53 bits of revisions and versions", () => {
  const records = new RevisionTable();
  const numbers = [1, 0xffffffff, 0x100000000, 0x7ff_ffffffff, 0x800_00000000, Number.MAX_SAFE_INTEGER];
  for (const main of numbers) {
    for (const create of numbers.filter((number) => number <= main)) {
      for (const version of numbers) {
        const id = records.add(main, 0x1fffffff, create, version);
        records.setListed(id, true);
        records.push(id);
        const older = records.older(id);
        for (const one of [id, older]) {
          expect([records.main(one), records.createRevision(one), records.version(one)]).toEqual([
            main,
            create,
            version,
          ]);
          expect([records.sub(one), records.isTombstone(one), records.isListed(one)]).toEqual([
            0x1fffffff,
            false,
            one === id,
          ]);
        }
        records.setTombstone(id, main, 3);
        expect([records.main(id), records.version(id), records.sub(id)]).toEqual([main, 0, 3]);
        expect([records.isTombstone(id), records.isListed(id), records.isTombstone(older)]).toEqual([
          true,
          true,
          false,
        ]);
      }
    }
  }
});
