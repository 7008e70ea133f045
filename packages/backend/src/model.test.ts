import { compareBytes, SeededRandom } from "@quorate/base";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Backend } from "./backend.ts";
import { checkDatabase } from "./check.ts";
import { bytes, contentOf, newDisk, path, testOptions } from "./testing/harness.ts";
import { bboltCheck, haveBbolt } from "./testing/real.ts";
import type { DatabaseReader, ReadTx } from "./types.ts";

const names = [bytes("a"), bytes("key"), bytes("meta")];

/** The model: for each bucket, a map from the key in hexadecimal to the value. */
type Model = Map<string, Uint8Array>[];

const copyOf = (model: Model): Model => model.map((rows) => new Map(rows));

function expectSame(reader: DatabaseReader, model: Model): void {
  for (const [i, name] of names.entries()) {
    const expected = [...(model[i] as Map<string, Uint8Array>)].sort(([a], [b]) => (a < b ? -1 : 1));
    const bucket = reader.bucket(name);
    if (bucket === undefined) {
      expect(expected).toEqual([]);
      continue;
    }
    const found: [string, string][] = [];
    reader.range(bucket, new Uint8Array(0), undefined, (key, value) => void found.push([key.toHex(), value.toHex()]));
    expect(found).toEqual(expected.map(([key, value]) => [key, value.toHex()]));
    expect(reader.count(bucket)).toBe(expected.length);
  }
}

function someKey(random: SeededRandom): Uint8Array {
  const key = new Uint8Array(1 + random.below(random.below(20) === 0 ? 900 : 12));
  for (let i = 0; i < key.length; i++) key[i] = random.below(i === 0 ? 200 : 6);
  return key;
}

function someValue(random: SeededRandom): Uint8Array {
  const kind = random.below(40);
  const value = new Uint8Array(random.below(kind === 0 ? 9000 : kind < 5 ? 900 : 60));
  return value.fill(random.below(256));
}

/** Deletes random rows that follow a random key, together with some keys that do not exist. */
function removeSome(backend: Backend, name: Uint8Array, rows: Map<string, Uint8Array>, random: SeededRandom): void {
  const bucket = backend.bucket(name);
  const found: Uint8Array[] = [];
  const every = 1 + random.below(3);
  const from = random.below(2) === 0 ? new Uint8Array(0) : someKey(random);
  backend.batch.range(bucket, from, undefined, (key) => void found.push(key.slice()), random.below(400));
  const missingKeys = Array.from({ length: random.below(4) }, () => someKey(random)).filter(
    (key) => !rows.has(key.toHex()),
  );
  let keys = [...found.filter((_, i) => i % every === 0), ...missingKeys].sort(compareBytes);
  for (const key of keys) rows.delete(key.toHex());
  while (keys.length > 0) {
    const done = backend.batch.deleteSome(bucket, keys);
    expect(done).toBeGreaterThan(0);
    keys = keys.slice(done);
  }
}

/** Makes the same random changes to the batch and to the model. */
function change(backend: Backend, model: Model, random: SeededRandom, changes: number, deletes: number): void {
  for (let i = 0; i < changes; i++) {
    const at = random.below(names.length);
    const bucket = backend.bucket(names[at] as Uint8Array);
    const rows = model[at] as Map<string, Uint8Array>;
    if (random.below(300) < deletes / 20) {
      removeSome(backend, names[at] as Uint8Array, rows, random);
    } else if (random.below(100) < deletes && rows.size > 0) {
      const cursor = backend.batch.cursor(bucket);
      const found = cursor.seek(someKey(random)) || cursor.first();
      expect(found).toBe(true);
      const key = cursor.key;
      expect(backend.batch.delete(bucket, key)).toBe(true);
      rows.delete(key.toHex());
    } else {
      const key = someKey(random);
      const value = someValue(random);
      backend.batch.put(bucket, key, value);
      rows.set(key.toHex(), value);
    }
  }
}

describe("random changes", () => {
  test("after random changes, commits and restarts, the database has the same rows as a map", async () => {
    await fc.assert(
      fc.asyncProperty(fc.integer(), fc.constantFrom(1024, 4096), async (seed, initialPageSize) => {
        const random = new SeededRandom(seed);
        const disk = await newDisk();
        const options = testOptions({ initialPageSize });
        let backend = await Backend.open(disk, path, options);
        let model: Model = names.map(() => new Map());
        for (const name of names) backend.batch.createBucket(name);
        const commits: Promise<void>[] = [];
        const readers: { readonly tx: ReadTx; readonly model: Model }[] = [];
        for (let round = 0; round < 12; round++) {
          change(backend, model, random, random.below(300), round % 6 < 3 ? 20 : 80);
          const step = random.below(10);
          if (step < 3) readers.push({ tx: backend.read(), model: copyOf(model) });
          else if (step < 7) {
            await backend.commit();
            expect([...checkDatabase(disk, path)]).toEqual([]);
          } else if (step < 8) commits.push(backend.commit());
          else if (step < 9 && readers.length > 0) readers.splice(random.below(readers.length), 1)[0]?.tx.close();
          expectSame(backend.batch, model);
          for (const reader of readers) expectSame(reader.tx, reader.model);
        }
        await Promise.all(commits);
        for (const { tx } of readers) tx.close();
        expect(backend.openReads()).toBe(0);
        await backend.close();
        expect([...checkDatabase(disk, path)]).toEqual([]);
        // Starting bbolt takes longer than a whole run, so check only every fourth result.
        if (haveBbolt && seed % 4 === 0) expect(bboltCheck(contentOf(disk))).toContain("OK");
        backend = await Backend.open(disk, path, options);
        expectSame(backend.batch, model);
        for (const name of names) {
          const bucket = backend.bucket(name);
          const all: Uint8Array[] = [];
          backend.batch.range(bucket, new Uint8Array(0), undefined, (key) => void all.push(key));
          for (const key of all) backend.batch.delete(bucket, key);
        }
        model = names.map(() => new Map());
        expectSame(backend.batch, model);
        await backend.close();
        expect([...checkDatabase(disk, path)]).toEqual([]);
      }),
      { numRuns: 40 },
    );
  });

  test("ranges, counts and cursors find the same rows as in a sorted array", async () => {
    const disk = await newDisk();
    const backend = await Backend.open(disk, path, testOptions({ initialPageSize: 1024 }));
    const bucket = backend.batch.createBucket(bytes("key"));
    const random = new SeededRandom(7);
    const keys: Uint8Array[] = [];
    for (let i = 0; i < 2000; i++) {
      const key = someKey(random);
      backend.batch.put(bucket, key, key);
      keys.push(key);
      if (i === 1000) await backend.commit();
    }
    const sorted = [...new Map(keys.map((key) => [key.toHex(), key])).values()].sort(compareBytes);
    const bound = fc.oneof(fc.uint8Array({ maxLength: 4, max: 8 }), fc.constantFrom(...keys));
    await fc.assert(
      fc.property(bound, fc.option(bound, { nil: undefined }), fc.integer({ min: 1, max: 300 }), (from, to, limit) => {
        const inside = sorted.filter(
          (key) => compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0),
        );
        const found: Uint8Array[] = [];
        const visited = backend.batch.range(bucket, from, to, (key) => void found.push(key), limit);
        expect(found.map((bytes) => bytes.toHex())).toEqual(inside.slice(0, limit).map((bytes) => bytes.toHex()));
        expect(visited).toBe(Math.min(limit, inside.length));
        expect(backend.batch.count(bucket, from, to)).toBe(inside.length);
        const cursor = backend.batch.cursor(bucket);
        const next = sorted.findIndex((key) => compareBytes(key, from) >= 0);
        expect(cursor.seek(from)).toBe(next >= 0);
        if (next < 0) return;
        expect(cursor.key.toHex()).toBe((sorted[next] as Uint8Array).toHex());
        expect(cursor.prev()).toBe(next > 0);
        if (next > 0) expect(cursor.key.toHex()).toBe((sorted[next - 1] as Uint8Array).toHex());
      }),
      { numRuns: 500 },
    );
    await backend.close();
  });
});
