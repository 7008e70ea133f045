import { Backend } from "@quorate/backend";
import { emptyBytes, SeededRandom, silentLogger, utf8Encode as bytes } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test } from "vitest";
import { writeCompacted } from "./compaction.ts";
import { compactedAt, databaseTail, keyBucket } from "./database.ts";

const limits = { pageCacheBytesMax: 65_536, batchIntervalMs: 100, batchLimit: 100, growBytes: 0 };
const newDatabase = () =>
  Backend.open(new MemoryDisk(), "/db", { ...limits, clock: new VirtualClock(), logger: silentLogger });

function rowsIn({ batch }, bucket) {
  const rows = [];
  batch.range(bucket, emptyBytes, undefined, (key, value) => void rows.push([key, value].map((one) => one.toHex())));
  return rows;
}

test.each([0, 1, 25_000])(
  "the agent's copy of a snapshot with %i writes has the rows that a member's compaction leaves",
  async (writes) => {
    const random = new SeededRandom(writes);
    const rows = new MemoryRows();
    const store = new MvccStore(rows, new MemoryMeta(), { logger: silentLogger });
    store.restore().step(1);
    for (let i = 1; i <= writes; i++) {
      const txn = store.begin();
      const key = bytes(`k${random.below(1 + (i % 500))}`);
      if (i % 4 === 0) txn.deleteRange(key, i === writes ? bytes("k2") : undefined);
      else txn.put(key, bytes(`${i}`), BigInt(i % 3));
      txn.end();
    }
    const [source, copy] = [await newDatabase(), await newDatabase()];
    const others = ["authUsers", "lease", "quorate"].map(bytes);
    for (const name of ["alarm", "meta"]) source.batch.createBucket(bytes(name));
    for (const name of others) source.batch.put(source.batch.createBucket(name), name, name);
    const keys = source.batch.createBucket(keyBucket);
    for (const { key, value } of rows.all) source.batch.put(keys, key, value);

    await writeCompacted(source, copy, new AbortController().signal);
    store.compact(store.revision);
    while (store.stepCompaction(1000) !== "idle");
    expect(rowsIn(copy, keyBucket)).toEqual(rows.all.map(({ key, value }) => [key.toHex(), value.toHex()]));
    expect([compactedAt(copy), databaseTail(copy).last]).toEqual([store.revision, store.revision]);
    for (const name of [...others, bytes("alarm")]) expect(rowsIn(copy, name)).toEqual(rowsIn(source, name));
  },
);
