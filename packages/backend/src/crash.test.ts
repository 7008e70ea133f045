import { SeededRandom } from "@quorate/base";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Backend } from "./backend.ts";
import { checkDatabase } from "./check.ts";
import { bytes, contentOf, damage, newDisk, path, testOptions } from "./testing/harness.ts";
import type { DatabaseReader } from "./types.ts";

const name = bytes("key");

function stateOf(reader: DatabaseReader): string {
  let text = "";
  if (reader.bucket(name) === undefined) return text;
  reader.range(name, new Uint8Array(0), undefined, (key, value) => {
    text += `${key.toHex()}=${value.length}:${value[0] ?? 0} `;
  });
  return text;
}

describe("crashes", () => {
  test("after a power cut, the database has all acknowledged batches and no part of a batch", async () => {
    await fc.assert(
      fc.asyncProperty(fc.integer(), async (seed) => {
        const random = new SeededRandom(seed);
        const disk = await newDisk();
        const options = testOptions({ initialPageSize: 1024, growBytes: random.below(2) * 32 * 1024 });
        // The content of each batch whose commit has started, and the number of the last durable one.
        let states: string[] = [""];
        let acknowledged = 0;
        for (let restart = 0; restart < 4; restart++) {
          const backend = await Backend.open(disk, path, options);
          expect(states.slice(acknowledged)).toContain(stateOf(backend.batch));
          states = [stateOf(backend.batch)];
          acknowledged = 0;
          backend.batch.createBucket(name);
          backend.onBeforeCommit = (tx) => void states.push(stateOf(tx));
          const batches = random.below(6);
          for (let i = 0; i < batches; i++) {
            for (let rows = random.below(80); rows >= 0; rows--) {
              const key = bytes(`key ${random.below(150)}`);
              if (random.below(3) > 0)
                backend.batch.put(name, key, new Uint8Array(random.below(300)).fill(random.below(256)));
              else backend.batch.delete(name, key);
            }
            const number = states.length;
            const committed = backend.commit().then(
              () => {
                acknowledged = Math.max(acknowledged, number);
              },
              () => undefined,
            );
            if (random.below(2) === 0) await committed;
            else for (let turns = random.below(8); turns > 0; turns--) await Promise.resolve();
          }
          const odds = random.below(4);
          disk.crash((operation) => {
            if (random.below(4) < odds) return true;
            return operation.kind === "write" && random.below(2) === 0 ? random.below(operation.length) : false;
          });
          expect([...checkDatabase(disk, path)]).toEqual([]);
        }
      }),
      { numRuns: 150 },
    );
  });

  test("with a damaged newest meta page, the database opens with the complete previous state", async () => {
    await fc.assert(
      fc.asyncProperty(fc.integer(), async (seed) => {
        const random = new SeededRandom(seed);
        const disk = await newDisk();
        const backend = await Backend.open(disk, path, testOptions({ initialPageSize: 1024 }));
        backend.batch.createBucket(name);
        const states: string[] = [];
        for (let i = 2; i < 12; i++) {
          for (let rows = 0; rows < 60; rows++) {
            const key = bytes(`key ${random.below(150)}`);
            if (random.below(3) > 0) backend.batch.put(name, key, new Uint8Array(random.below(300)).fill(i));
            else backend.batch.delete(name, key);
          }
          states.push(stateOf(backend.batch));
          await backend.commit();
          if (i < 3) continue;
          const copy = await newDisk(contentOf(disk));
          damage(copy, (i % 2) * 1024 + 60, 0xff);
          expect([...checkDatabase(copy, path)]).toEqual([]);
          const older = await Backend.open(copy, path, testOptions());
          expect(stateOf(older.batch)).toBe(states[i - 3]);
          await older.close();
        }
        await backend.close();
      }),
      { numRuns: 20 },
    );
  });

  test("with a meta page that was damaged during a commit, the database opens with the state before it", async () => {
    const gates: (() => void)[] = [];
    let gated = false;
    const disk = await newDisk(undefined, {
      syncDelay: () => (gated ? new Promise<void>((resolve) => gates.push(resolve)) : Promise.resolve()),
    });
    const backend = await Backend.open(disk, path, testOptions({ initialPageSize: 1024 }));
    backend.batch.createBucket(name);
    const states: string[] = [];
    const overwrite = (value: number): void => {
      for (let i = 0; i < 50; i++) backend.batch.put(name, bytes(`key ${i}`), new Uint8Array(200).fill(value));
      states.push(stateOf(backend.batch));
    };
    for (let txid = 2; txid < 9; txid++) {
      overwrite(txid);
      await backend.commit();
    }
    gated = true;
    overwrite(9);
    const committed = backend.commit();
    // Transaction 9 has written its pages, but no meta page. The file has the meta pages of 8 and 7.
    const copy = await newDisk(contentOf(disk));
    damage(copy, 60, 0xff);
    expect([...checkDatabase(copy, path)]).toEqual([]);
    const older = await Backend.open(copy, path, testOptions());
    expect(stateOf(older.batch)).toBe(states[5]);
    await older.close();
    gated = false;
    for (const open of gates) open();
    await committed;
    await backend.close();
  });

  test("a database is complete after its process was killed between writing a meta page and its fsync", async () => {
    await fc.assert(
      fc.asyncProperty(fc.integer(), async (seed) => {
        const random = new SeededRandom(seed);
        let stuckAt = Number.POSITIVE_INFINITY;
        const memory = await newDisk(undefined, {
          syncDelay: () => (--stuckAt < 0 ? new Promise<void>(() => undefined) : Promise.resolve()),
        });
        // A killed process loses its lock, but the operating system keeps what it wrote.
        const disk = new Proxy(memory, {
          get: (target, property) => {
            if (property === "lock") return async () => ({ release: () => undefined });
            const value = Reflect.get(target, property, target) as unknown;
            return typeof value === "function" ? value.bind(target) : value;
          },
        });
        const options = testOptions({ initialPageSize: 1024 });
        const states: string[] = [];
        const overwrite = (backend: Backend, value: number): void => {
          for (let i = 0; i < 50; i++) backend.batch.put(name, bytes(`key ${i}`), new Uint8Array(200).fill(value));
          states.push(stateOf(backend.batch));
        };
        const killed = await Backend.open(disk, path, options);
        killed.batch.createBucket(name);
        for (let value = 0; value < 4; value++) {
          overwrite(killed, value);
          // The last commit stops at its second fsync.
          if (value === 3) stuckAt = 1;
          const committed = killed.commit();
          if (value < 3) await committed;
          else for (let turns = 0; turns < 20; turns++) await Promise.resolve();
        }
        stuckAt = Number.POSITIVE_INFINITY;
        const next = await Backend.open(disk, path, options);
        expect(stateOf(next.batch)).toBe(states[3]);
        overwrite(next, 4);
        stuckAt = random.below(2);
        next.commit().catch(() => undefined);
        for (let turns = 0; turns < 20; turns++) await Promise.resolve();
        stuckAt = Number.POSITIVE_INFINITY;
        memory.crash(() => random.below(2) === 0);
        expect([...checkDatabase(disk, path)]).toEqual([]);
        const last = await Backend.open(disk, path, options);
        expect(states.slice(3)).toContain(stateOf(last.batch));
        await last.close();
      }),
      { numRuns: 40 },
    );
  });
});
