import { DiskError } from "@quorate/base";
import { expect, test } from "vitest";
import { Backend } from "./backend.ts";
import type { BackendSnapshot } from "./snapshot.ts";
import { bytes, newDisk, path, settle, testOptions } from "./testing/harness.ts";
import type { DatabaseReader } from "./types.ts";

// These tests repeat an operation, because some bugs appear only in the second round or after a failure.

const key = bytes("key");

async function opened(disk: Awaited<ReturnType<typeof newDisk>>): Promise<Backend> {
  const backend = await Backend.open(disk, path, testOptions());
  backend.batch.createBucket(key);
  await backend.commit();
  return backend;
}

function rowsOf(reader: DatabaseReader): Map<string, string> {
  const rows = new Map<string, string>();
  reader.range(key, new Uint8Array(0), undefined, (k, v) => {
    rows.set(k.toHex(), v.toHex());
  });
  return rows;
}

test("a database file does not grow when large values of many sizes are overwritten again and again", async () => {
  const backend = await opened(await newDisk());
  const overwrite = async (rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      backend.batch.put(key, bytes(`k${round % 7}`), new Uint8Array(5000 + ((round * 7919) % 40_000)));
      await backend.commit();
    }
  };
  await overwrite(100);
  const size = backend.size();
  await overwrite(400);
  expect(backend.size()).toBeLessThan(size * 1.5);
  await backend.close();
});

test("a database file does not grow when a snapshot is taken, read and closed in each round", async () => {
  const backend = await opened(await newDisk());
  const round = async (i: number): Promise<void> => {
    const snapshot = backend.snapshot();
    for (let k = 0; k < 10; k++) backend.batch.put(key, bytes(`k${k}`), new Uint8Array(1000).fill(i));
    await backend.commit();
    for (const chunk of snapshot.chunks(1 << 20)) expect(chunk.length).toBeGreaterThan(0);
    snapshot.close();
  };
  for (let i = 0; i < 10; i++) await round(i);
  const size = backend.size();
  for (let i = 0; i < 40; i++) await round(i);
  expect(backend.size()).toBe(size);
  await backend.close();
});

test("a snapshot taken during a commit has the state before it, also after more commits", async () => {
  let finish = (): void => undefined;
  let isSlow = false;
  const disk = await newDisk(undefined, {
    syncDelay: () =>
      isSlow
        ? new Promise<void>((resolve) => {
            finish = resolve;
          })
        : Promise.resolve(),
  });
  const backend = await opened(disk);
  const overwrite = (value: number): Promise<void> => {
    for (let k = 0; k < 200; k++) backend.batch.put(key, bytes(`k${k}`), new Uint8Array(100).fill(value));
    return backend.commit();
  };
  for (let value = 0; value < 5; value++) await overwrite(value);
  const expected = rowsOf(backend.batch);
  isSlow = true;
  const committed = overwrite(5);
  const snapshot = backend.snapshot();
  isSlow = false;
  finish();
  await committed;
  for (let value = 6; value < 12; value++) await overwrite(value);
  const copy = Buffer.concat([...snapshot.chunks(4096)]);
  snapshot.close();
  const other = await Backend.open(await newDisk(copy), path, testOptions());
  expect(rowsOf(other.batch)).toEqual(expected);
  await other.close();
  await backend.close();
});

test("a defragmented database has all changes that were made meanwhile, and closes the old file", async () => {
  const disk = await newDisk(undefined, { syncDelay: () => settle(3) });
  const backend = await opened(disk);
  const expected = new Map<string, string>();
  const put = (name: string, value: string): void => {
    backend.batch.put(key, bytes(name), bytes(value));
    expected.set(bytes(name).toHex(), bytes(value).toHex());
  };
  for (let i = 0; i < 3000; i++) put(`k${i}`, "before");
  await backend.commit();
  // The owner writes the applied index like this, also just before the last step of a defragmentation.
  let lastWrites = 0;
  backend.onBeforeCommit = () => put(`last ${lastWrites++}`, "v");
  for (let round = 0; round < 2; round++) {
    let isOver = false;
    const commits: Promise<void>[] = [];
    const done = backend.defragment().finally(() => {
      isOver = true;
    });
    for (let i = 0; !isOver; i++) {
      put(`round ${round} turn ${i}`, "v");
      put(`k${i}`, `round ${round}`);
      backend.batch.delete(key, bytes(`k${2999 - i - round * 100}`));
      expected.delete(bytes(`k${2999 - i - round * 100}`).toHex());
      // Also make changes while the last step waits for a commit.
      commits.push(backend.commit());
      await settle(1);
    }
    await Promise.all([done, ...commits]);
    backend.verify();
    expect(rowsOf(backend.batch)).toEqual(expected);
  }
  await backend.close();
  const again = await Backend.open(disk, path, testOptions());
  expect(rowsOf(again.batch)).toEqual(expected);
  await again.close();
});

test("at most two files that defragmentations have replaced stay open for their readers", async () => {
  const backend = await opened(await newDisk());
  const snapshots: BackendSnapshot[] = [];
  for (let i = 0; i < 5; i++) {
    backend.batch.put(key, bytes("k"), bytes(`${i}`));
    await backend.commit();
    snapshots.push(backend.snapshot());
    await backend.defragment();
    backend.verify();
  }
  const isReadable = snapshots.map((snapshot) => {
    try {
      return [...snapshot.chunks(4096)].length > 0;
    } catch (error) {
      expect(String(error)).toContain("was defragmented several times");
      return false;
    }
  });
  expect(isReadable).toEqual([false, false, false, true, true]);
  for (const snapshot of snapshots) snapshot.close();
  expect(backend.openReads()).toBe(0);
  await backend.close();
});

test("commits continue after a defragmentation that failed to rename the new file", async () => {
  let isBroken = true;
  const disk = await newDisk(undefined, {
    before: ({ operation, path: name }) => {
      if (isBroken && operation === "rename" && name === `${path}.tmp.defragment`)
        throw new DiskError(operation, name, "EIO");
    },
  });
  const backend = await opened(disk);
  await expect(backend.defragment()).rejects.toThrow("EIO");
  backend.batch.put(key, bytes("k"), bytes("v"));
  const committed = backend.commit().then(() => "durable");
  expect(await Promise.race([committed, settle(20)])).toBe("durable");
  isBroken = false;
  await backend.defragment();
  expect(rowsOf(backend.batch).size).toBe(1);
  await backend.close();
});

test("after a full batch was committed, the next full batch is committed too", async () => {
  const backend = await Backend.open(await newDisk(), path, testOptions({ batchLimit: 100 }));
  backend.batch.createBucket(key);
  await backend.commit();
  let commits = 0;
  backend.onCommitted = () => {
    commits += 1;
  };
  for (let round = 1; round <= 3; round++) {
    expect(backend.isFull).toBe(false);
    for (let i = 0; i < 100; i++) backend.batch.put(key, bytes(`k${i}`), bytes(`${round}`));
    expect(backend.isFull).toBe(true);
    await settle(10);
    expect(commits).toBe(round);
  }
  await backend.close();
});
