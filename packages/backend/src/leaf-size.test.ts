/** The space that rows need, and reads of leaves with several pages. */
import { equalBytes, SeededRandom } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { Backend } from "./backend.ts";
import { checkDatabase } from "./check.ts";
import { checkQuota, FileBuilder, NoSpaceError } from "./defragment.ts";
import { isLeafComplete } from "./leaf-size.ts";
import { bytes, newDisk, path, testOptions } from "./testing/harness.ts";

const key = bytes("key");
const rowKey = (number) => bytes(`${10 ** 16 + 2 * number}`);
const valueOf = (number, size) => new Uint8Array(size).fill(number);

async function filled(count, size, options = {}) {
  const disk = await newDisk();
  const backend = await Backend.open(disk, path, testOptions(options));
  backend.batch.createBucket(key);
  for (let at = 0; at < count; at++) backend.batch.put(key, rowKey(at), valueOf(at, size));
  await backend.commit();
  return { disk, backend };
}

test.each([
  ["small rows fill one page", 30, 4000, 130, true],
  ["a row that fits takes no further page", 3, 3900, 100, false],
  ["a row of 4.5 kB takes another one", 1, 4600, 4600, false],
  ["four rows of 4.5 kB are enough", 4, 18_400, 4600, true],
  ["a leaf stops at eight pages", 3, 24_700, 8230, true],
  ["two rows of 17 kB share a page", 1, 17_000, 17_000, false],
  ["two rows of 20 kB would save nothing", 1, 20_000, 20_000, true],
  ["a large value stays alone", 1, 300, 1_000_000, true],
  ["a small row stays out of the last page of a large value", 1, 1_000_000, 100, true],
  ["a small row fills the last page of a value of 40 kB", 1, 40_000, 100, false],
])("the end of a leaf: %s", (_, rows, size, nextBytes, isComplete) => {
  expect(isLeafComplete(rows, size, nextBytes, 4096)).toBe(isComplete);
});

test.each([1100, 1400, 2100, 3000, 4100, 4500, 6200, 8300, 12_400, 17_000, 33_000])(
  "values of %i bytes need at most 1.25 bytes each: when written, after a compaction and after a defragmentation",
  async (size) => {
    const count = Math.round(4e6 / size);
    const { disk, backend } = await filled(count, size);
    const used = [backend.sizeInUse() / (count * size)];
    const random = new SeededRandom(size);
    const old = Array.from({ length: count }, (_, at) => rowKey(at)).filter(() => random.below(2) === 0);
    for (let done = 0; done < old.length;) done += backend.batch.deleteSome(key, old.slice(done));
    await backend.commit();
    used.push(backend.sizeOfTree() / ((count - old.length) * size));
    await backend.defragment();
    used.push(backend.size() / ((count - old.length) * size));
    expect(Math.max(...used), String(used)).toBeLessThanOrEqual(1.25);
    await backend.close();
    expect([...checkDatabase(disk, path)]).toEqual([]);
  },
);

test.each([0, 64 * 1024, 1024 * 1024])(
  "values that were read from leaves with several pages stay unchanged by later reads, with a cache of %i bytes",
  async (pageCacheBytesMax) => {
    const { backend } = await filled(250, 4500, { pageCacheBytesMax });
    const order = Array.from({ length: 750 }, (_, at) => (at * 37) % 250);
    const values = order.map((at) => backend.batch.get(key, rowKey(at)));
    expect(order.filter((number, at) => !Buffer.from(valueOf(number, 4500)).equals(values[at]))).toEqual([]);
    await backend.close();
  },
);

test("a read does not return the old content of a page that was used again", async () => {
  const { backend } = await filled(40, 4500, { pageCacheBytesMax: 0 });
  for (let round = 1; round < 8; round++) {
    backend.batch.get(key, rowKey(5));
    for (const version of [100 + round, 200 + round, round]) {
      backend.batch.put(key, rowKey(5), valueOf(version, 4500));
      await backend.commit();
    }
    expect(backend.batch.get(key, rowKey(5))[0]).toBe(round);
  }
  await backend.close();
});

test.each([
  [110, 84, 100, true],
  [99, 84, 100, false],
  [110, 120, 100, false],
  [110, 84, 0, false],
])("a copy of %i bytes for a file of %i with a quota of %i is refused: %s", (copy, file, quota, isRefused) => {
  const check = expect(() => checkQuota(path, copy, file, quota));
  if (isRefused) check.toThrow(NoSpaceError);
  else check.not.toThrow();
});

test("a range gives the same rows if it borrows them, and otherwise its rows outlast later reads", async () => {
  const { backend } = await filled(250, 4500, { pageCacheBytesMax: 0 });
  const [kept, copied] = [[], []];
  backend.batch.range(key, rowKey(0), undefined, (_, value) => void kept.push(value));
  backend.batch.range(key, rowKey(0), undefined, (_, value) => void copied.push(value.slice()), 250, true);
  const wrong = (values) => values.filter((value, at) => !equalBytes(value, valueOf(at, 4500))).length;
  expect([kept.length, copied.length, wrong(kept), wrong(copied)]).toEqual([250, 250, 0, 0]);
  await backend.close();
});

test("values that are read during a compaction or a defragmentation stay unchanged when these reuse their memory", async () => {
  const count = 12_000;
  const { disk, backend } = await filled(count, 4500, { pageCacheBytesMax: 64 * 1024 * 1024 });
  const held = [];
  const read = (number) => held.push([number, backend.batch.get(key, rowKey(number))]);
  for (let from = 0; from < count; from += 1000) {
    const old = Array.from({ length: 500 }, (_, at) => rowKey(from + 2 * at));
    for (let done = 0; done < old.length;) done += backend.batch.deleteSome(key, old.slice(done));
    read(from + 1);
    const committed = backend.commit();
    read(from + 101);
    await committed;
  }
  const readAll = () => Array.from({ length: count / 2 }, (_, at) => read(2 * at + 1));
  const sync = vi.spyOn(FileBuilder.prototype, "sync");
  sync.mockImplementation(async () => void readAll());
  await backend.defragment().finally(() => sync.mockRestore());
  readAll();
  expect(held.length).toBeGreaterThan(2 * count);
  expect(held.filter(([number, value]) => !equalBytes(value, valueOf(number, 4500)))).toEqual([]);
  await backend.close();
  expect([...checkDatabase(disk, path)]).toEqual([]);
});
