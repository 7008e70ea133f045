import { silentLogger } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { MemoryMeta, MemoryRows } from "./conformance/index.ts";
import { decodeKeyValue, MvccStore, noLease, type RangeQuery, revisionKey, SortOrder } from "./index.ts";
import { bytes, type NaiveOp, NaiveStore, text } from "./testing/naive-store.ts";

// These tests repeat compactions, run them while a reader is active, and use revisions above 2^32.

const all: RangeQuery = { key: bytes("\0"), rangeEnd: bytes("\0") };

function open(rows: MemoryRows, meta: MemoryMeta): MvccStore {
  const store = new MvccStore(rows, meta, { logger: silentLogger });
  const job = store.restore();
  while (!job.step(100));
  return store;
}

function apply(store: MvccStore, ...ops: readonly NaiveOp[]): void {
  const txn = store.begin();
  for (const op of ops) {
    if (op.kind === "put") txn.put(bytes(op.key), bytes(op.value), noLease);
    else txn.deleteRange(bytes(op.key), bytes(op.rangeEnd));
  }
  txn.end();
}

const put = (key: string, value: string): NaiveOp => ({ kind: "put", key, value, lease: 0n });
const remove = (key: string): NaiveOp => ({ kind: "delete", key, rangeEnd: "" });

/** Compacts to the newest revision. Fails if the compaction does not end. */
function compact(store: MvccStore): void {
  store.compact(store.revision);
  for (let steps = 0; store.compacting; steps++) {
    expect(store.stepCompaction(100)).not.toBe("held");
    expect(steps).toBeLessThan(1000);
  }
}

function keysOf(store: MvccStore, query: RangeQuery = all): string[] {
  const outcome = store.range(query);
  if (outcome.kind !== "ok") return [outcome.kind];
  return outcome.rows.map((row) => text(decodeKeyValue(row).key));
}

test("a range in steps misses no key when a compaction removes deleted keys between two steps", async () => {
  const key = fc.constantFrom("a", "b", "c", "d", "e", "f", "g", "h");
  const op: fc.Arbitrary<NaiveOp> = fc.oneof(
    key.map((name) => put(name, "v")),
    key.map(remove),
  );
  const order = fc.constantFrom(SortOrder.none, SortOrder.descend);
  const ops = fc.array(op, { minLength: 5, maxLength: 40 });
  await fc.assert(
    fc.property(
      ops,
      order,
      fc.integer({ min: 1, max: 4 }),
      fc.integer({ min: 1, max: 9 }),
      (changes, sortOrder, keys, rows) => {
        const store = open(new MemoryRows(), new MemoryMeta());
        const model = new NaiveStore();
        for (const change of changes) {
          apply(store, change);
          model.apply([change]);
        }
        const query = { ...all, sortOrder };
        const want = model.range(query);
        const cursor = store.rangeCursor(query, false);
        if (!("step" in cursor) || want.kind !== "ok") throw new Error("the range is refused");
        const found: string[] = [];
        for (let isDone = false; !isDone;) {
          const slice = cursor.step(keys, 1_000_000);
          if (slice.kind !== "slice") throw new Error("the revision is compacted");
          for (const row of slice.rows) found.push(text(decodeKeyValue(row).key));
          isDone = slice.done;
          store.compact(cursor.revision);
          store.stepCompaction(rows);
        }
        expect(found).toEqual(want.keys.map((one) => one.key));
      },
    ),
  );
});

test("a store has as many rows after the tenth compaction as after the first if the same keys change", () => {
  const rows = new MemoryRows();
  const store = open(rows, new MemoryMeta());
  const held: number[] = [];
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 5; i++) apply(store, put("a", `${i}`), put("b", `${i}`));
    apply(store, put("gone", "v"));
    apply(store, remove("gone"));
    apply(store, put("c", "v"));
    compact(store);
    held.push(rows.all.length);
  }
  expect(held).toEqual(held.map(() => 3));
});

test("a compaction continues when the hash that it waits for is complete and the range is closed", () => {
  const store = open(new MemoryRows(), new MemoryMeta());
  for (let round = 0; round < 3; round++) {
    apply(store, put("a", "1"), put("b", "1"));
    const hash = store.hashByRev(0);
    const range = store.rangeCursor(all, true);
    if (!("step" in hash) || !("step" in range)) throw new Error("a read is refused");
    apply(store, put("a", "2"));
    store.compact(store.revision);
    expect(store.stepCompaction(100)).toBe("held");
    while (hash.step(1) === undefined) continue;
    range.step(1, 1);
    range.close();
    expect(store.openReads).toBe(0);
    expect(store.stepCompaction(100)).not.toBe("held");
    while (store.compacting) store.stepCompaction(100);
  }
});

test("a compaction waits until the last of several ranges at one revision is closed", () => {
  const store = open(new MemoryRows(), new MemoryMeta());
  apply(store, put("a", "1"), put("b", "1"));
  const ranges = [1, 2, 3].map(() => store.rangeCursor(all, true));
  apply(store, put("a", "2"));
  store.compact(store.revision);
  for (const range of ranges) {
    expect(store.stepCompaction(100)).toBe("held");
    if ("close" in range) range.close();
  }
  expect(store.stepCompaction(100)).not.toBe("held");
});

test("the key index does not grow when new keys are written, deleted and compacted again and again", () => {
  const store = open(new MemoryRows(), new MemoryMeta());
  const round = (i: number): void => {
    const names = Array.from({ length: 200 }, (_, at) => `${i}/${at}/`.padEnd(500, "k"));
    for (const name of names) apply(store, put(name, "v"));
    for (const name of names) apply(store, remove(name));
    apply(store, put("last", "v"));
    compact(store);
  };
  for (let i = 0; i < 3; i++) round(i);
  const { byteSize } = store.index;
  for (let i = 3; i < 12; i++) round(i);
  expect(store.index.byteSize).toBeLessThan(byteSize * 1.5);
});

test.each([2 ** 32 - 3, 2 ** 40 - 3])(
  "a store reads the right revisions from revision %i on, also after a restart",
  (start) => {
    const rows = new MemoryRows();
    const meta = new MemoryMeta();
    for (const mark of ["scheduledCompactRev", "finishedCompactRev"])
      meta.put(bytes(mark), revisionKey(start, 0, false));
    let store = open(rows, meta);
    expect(store.revision).toBe(start);
    for (let i = 1; i <= 6; i++) apply(store, put(`k${i}`, "v"), put("each", `${i}`));
    for (let life = 0; life < 2; life++) {
      expect(store.revision).toBe(start + 6);
      for (let i = 1; i <= 6; i++) {
        const keys = Array.from({ length: i }, (_, at) => `k${at + 1}`);
        expect(keysOf(store, { ...all, revision: start + i })).toEqual(["each", ...keys]);
        expect(store.state(bytes(`k${i}`))).toMatchObject({ createRevision: start + i, modRevision: start + i });
      }
      store = open(rows, meta);
    }
    compact(store);
    expect(rows.all.length).toBe(7);
    expect(open(rows, meta).compactRevision).toBe(start + 6);
  },
);
