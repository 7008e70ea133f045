/** A defragmentation next to writers. */
import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { seeds } from "../../../tests/support/scale.ts";
import { Backend } from "./backend.ts";
import { checkDatabase } from "./check.ts";
import { NoSpaceError } from "./defragment.ts";
import { bytes, newDisk, path, settle, testOptions } from "./testing/harness.ts";

const key = bytes("key");
const rowKey = (number) => bytes(`k${1_000_000 + number}`);
const journalBytesMax = 64 * 1024;

async function filled(rows) {
  const disk = await newDisk();
  const backend = await Backend.open(disk, path, testOptions({ journalBytesMax, batchBytesMax: 2 ** 30 }));
  backend.batch.createBucket(key);
  let count = 0;
  const append = () => backend.batch.put(key, rowKey(count++), new Uint8Array(100));
  for (let i = 0; i < rows; i++) append();
  await backend.commit();
  return { disk, backend, append, count: () => count };
}

/** Calls `write` in each turn until the defragmentation has ended. */
async function defragmentWith(backend, write) {
  const state = { isDone: false };
  const done = backend.defragment().finally(() => (state.isDone = true));
  done.catch(() => undefined);
  for (let turn = 0; !state.isDone; turn++) {
    expect(turn).toBeLessThan(1000);
    write();
    backend.verify();
    await settle(1);
  }
  await done;
}

test("writers do not wait during a defragmentation, although they write many times the size of its journal", async () => {
  const { backend, append, count } = await filled(30_000);
  let deleted = 0;
  await defragmentWith(backend, () => {
    expect(backend.isOverfull).toBe(false);
    for (let i = 0; i < 80; i++) append();
    // A compaction deletes rows that the copy has passed.
    for (let i = 0; i < 40; i++) backend.batch.delete(key, rowKey(deleted++));
  });
  expect((count() - 30_000) * 100).toBeGreaterThan(3 * journalBytesMax);
  expect(backend.batch.count(key)).toBe(count() - deleted);
  await backend.close();
});

test("a defragmentation ends although writers could append faster than it copies, and wakes them in between", async () => {
  const { backend, append, count } = await filled(10_000);
  let mayWrite = true;
  backend.onWritable = () => (mayWrite = true);
  await defragmentWith(backend, () => {
    for (let i = 0; mayWrite && i < 3000 && !backend.isOverfull; i++) append();
    mayWrite &&= !backend.isOverfull;
  });
  expect(count()).toBeGreaterThan(12_000);
  expect(count()).toBeLessThan(22_000);
  expect(backend.batch.count(key)).toBe(count());
  await backend.close();
});

test("a defragmentation gives up when the disk has no space for its rest", async () => {
  const { disk, backend } = await filled(10_000);
  let freeBytes = 2e6;
  disk.freeBytes = () => freeBytes;
  await expect(defragmentWith(backend, () => (freeBytes -= 4e5))).rejects.toThrow(NoSpaceError);
  expect([disk.list("/data"), backend.batch.count(key)]).toEqual([["db"], 10_000]);
  await backend.close();
});

function contentOf(batch, parent) {
  const lines = [];
  batch.forEachBucket((name, bucket) => {
    lines.push(`bucket ${name.toHex()}`);
    batch.range(bucket, bytes(""), undefined, (row, value) => void lines.push(`${row.toHex()}=${value.toHex()}`));
    lines.push(contentOf(batch, bucket));
  }, parent);
  return lines.join();
}

test.each(seeds(4, 100))("a defragmentation keeps random changes of rows and nested buckets, seed %i", async (seed) => {
  const open = async (disk) => ({
    disk,
    random: new SeededRandom(seed),
    backend: await Backend.open(disk, path, testOptions()),
  });
  const [copied, control] = [await open(await newDisk()), await open(await newDisk())];
  const change = (count, dropsOneIn) => {
    for (const { random, backend } of [copied, control]) {
      const { batch } = backend;
      for (let i = 0; i < count; i++) {
        const outer = batch.createBucket(bytes("abc"[random.below(3)]));
        const bucket = random.below(2) === 0 ? outer : batch.createBucket(bytes("k1000700 inner"), outer);
        if (random.below(dropsOneIn) === 0) batch.deleteBucket(bucket.name, bucket.parent);
        else if (random.below(4) === 0) batch.delete(bucket, rowKey(random.below(1500)));
        else batch.put(bucket, rowKey(random.below(1500)), bytes(`${random.below(1000)}`));
      }
      backend.commit().catch(expect.unreachable);
    }
  };
  change(12_000, 1e9);
  await defragmentWith(copied.backend, () => change(600, 1500));
  await copied.backend.close();
  expect([...checkDatabase(copied.disk, path)]).toEqual([]);
  const { backend } = await open(copied.disk);
  expect(contentOf(backend.batch)).toBe(contentOf(control.backend.batch));
  await Promise.all([backend.close(), control.backend.close()]);
});
