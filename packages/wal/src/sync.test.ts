import { DiskError } from "@quorate/base";
import { type DiskStep, MemoryDisk } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { logStart, readWal, Wal } from "./index.ts";
import { bare, directory, entryAt, metadata, settle, small, stateAt } from "./testing/log.ts";

describe("sync", () => {
  /** Returns a disk whose fsyncs wait until the test calls `end`. */
  function slowDisk(): { slow: MemoryDisk; syncs: (() => void)[]; end: () => Promise<void> } {
    const syncs: (() => void)[] = [];
    let waiting = false;
    const slow = new MemoryDisk({
      syncDelay: () => (waiting ? new Promise<void>((resolve) => syncs.push(resolve)) : Promise.resolve()),
    });
    slow.makeDirectory("/member");
    queueMicrotask(() => undefined);
    const end = async (): Promise<void> => {
      waiting = true;
      for (const resolve of syncs.splice(0)) resolve();
      await settle();
    };
    return { slow, syncs, end };
  }

  test("one fsync covers everything that was appended before, and calls during an fsync share the next one", async () => {
    const { slow, syncs, end } = slowDisk();
    const wal = await Wal.create(slow, directory, metadata, small);
    await end();
    const order: string[] = [];
    wal.append(stateAt(1, 0), [entryAt(1, 1, 10)]);
    const first = wal.sync().then(() => order.push("first"));
    const same = wal.sync().then(() => order.push("same"));
    wal.append(undefined, [entryAt(2, 1, 10)]);
    const second = wal.sync().then(() => order.push("second"));
    wal.append(undefined, [entryAt(3, 1, 10)]);
    const third = wal.sync().then(() => order.push("third"));
    expect(syncs.length).toBe(1);
    await end();
    expect(order).toEqual(["first", "same"]);
    expect(syncs.length).toBe(1);
    await end();
    expect(order).toEqual(["first", "same", "second", "third"]);
    await Promise.all([first, same, second, third]);
    const closing = wal.close();
    expect(syncs.length).toBe(0);
    await closing;
  });

  test.each(["close", "kill"])(
    "after a failed fsync and a %s, the next start writes the WAL again, because the disk may lack pages that the cache has",
    async (end) => {
      const steps: string[] = [];
      let isFailing = false;
      const disk = new MemoryDisk({
        before: ({ operation, path }) => {
          steps.push(`${operation} ${path.replace(/^.*\//, "")}`);
          if (isFailing && operation === "sync") throw new DiskError(operation, path, "EIO");
        },
      });
      disk.makeDirectory("/member");
      const wal = await Wal.create(disk, directory, metadata, small);
      wal.append(stateAt(1, 0), [entryAt(1, 1, 10)]);
      isFailing = true;
      await expect(wal.sync()).rejects.toThrow("EIO");
      if (end === "close") await wal.close();
      else disk.crash(() => true);
      // A start that fails too leaves the marker for the next one.
      await expect(Wal.open(disk, directory, logStart, small)).rejects.toThrow("EIO");
      isFailing = false;
      steps.length = 0;
      const { wal: next, entries } = await Wal.open(disk, directory, logStart, small);
      expect(entries.map(({ index }) => index)).toEqual([1]);
      const [segment = ""] = disk.list(directory).filter((name) => name.endsWith(".wal"));
      const onSegment = steps.filter((step) => step.endsWith(segment));
      expect(onSegment.slice(0, 2)).toEqual([`write ${segment}`, `sync ${segment}`]);
      await next.close();
      expect(disk.list(directory)).toEqual([segment]);
    },
  );

  test("a WAL that was closed is not written again", async () => {
    const writes: string[] = [];
    const disk = new MemoryDisk({
      before: ({ operation, path }) => {
        if (operation === "write") writes.push(path);
      },
    });
    disk.makeDirectory("/member");
    const wal = await Wal.create(disk, directory, metadata, small);
    wal.append(stateAt(1, 0), [entryAt(1, 1, 10)]);
    await wal.close();
    writes.length = 0;
    const { wal: next } = await Wal.open(disk, directory, logStart, small);
    expect(writes).toEqual([]);
    await next.close();
  });

  test("with noSync, the disk is never fsynced, and new segments still get their final names", async () => {
    let syncs = 0;
    const counting = new MemoryDisk({
      before: ({ operation }) => {
        if (operation === "sync") syncs += 1;
      },
    });
    counting.makeDirectory("/member");
    const wal = await Wal.create(counting, directory, metadata, { ...small, noSync: true });
    syncs = 0;
    for (let index = 1; index <= 40; index++) {
      wal.append(stateAt(1, index - 1), [entryAt(index, 1, 100)]);
      await wal.sync();
      await settle();
    }
    await wal.close();
    expect(syncs).toBe(0);
    expect(counting.list(directory).filter((name) => name.endsWith(".wal")).length).toBeGreaterThan(1);
    expect(readWal(counting, directory, logStart).entries.length).toBe(40);
  });

  test("an fsync without new data does nothing", async () => {
    let syncs = 0;
    const counting = new MemoryDisk({
      before: ({ operation }) => {
        if (operation === "sync") syncs += 1;
      },
    });
    counting.makeDirectory("/member");
    const wal = await Wal.create(counting, directory, metadata, small);
    syncs = 0;
    await wal.sync();
    expect(syncs).toBe(0);
    wal.append(stateAt(1, 0), []);
    await wal.sync();
    await wal.sync();
    expect(syncs).toBe(1);
    await wal.close();
  });

  test("after a failed fsync, all later calls fail with the same error", async () => {
    let broken = false;
    let syncs = 0;
    const failing = new MemoryDisk({
      before: ({ operation, path }) => {
        if (operation !== "sync" || !broken) return;
        syncs += 1;
        throw new DiskError(operation, path, "EIO");
      },
    });
    failing.makeDirectory("/member");
    const wal = await Wal.create(failing, directory, metadata, small);
    wal.append(stateAt(1, 0), [entryAt(1, 1, 10)]);
    broken = true;
    const first = wal.sync();
    wal.append(undefined, [entryAt(2, 1, 10)]);
    const second = wal.sync();
    await expect(first).rejects.toThrow("EIO");
    await expect(second).rejects.toThrow("EIO");
    broken = false;
    await expect(wal.sync()).rejects.toThrow("EIO");
    expect(() => wal.append(undefined, [entryAt(3, 1, 10)])).toThrow("EIO");
    await wal.close();
    expect(syncs).toBeLessThanOrEqual(2);
  });

  test("after a failed write, all later calls fail with the same error", async () => {
    let broken = false;
    const failing = new MemoryDisk({
      before: ({ operation, path }) => {
        if (operation === "write" && broken) throw new DiskError(operation, path, "ENOSPC");
      },
    });
    failing.makeDirectory("/member");
    const wal = await Wal.create(failing, directory, metadata, small);
    broken = true;
    expect(() => wal.append(stateAt(1, 0), [entryAt(1, 1, 10)])).toThrow("ENOSPC");
    broken = false;
    await expect(wal.sync()).rejects.toThrow("ENOSPC");
    await wal.close();
    expect(readWal(failing, directory, logStart).entries).toEqual([]);
  });
});

describe("large writes in a thread", () => {
  const large = { ...small, segmentBytes: 1_000_000, threadBytesMin: 10_000 };

  interface PausableDisk {
    readonly disk: MemoryDisk;
    /** All writes and fsyncs, in order. */
    readonly writes: string[];
    readonly pause: () => void;
    readonly resume: () => void;
  }

  /** Returns a disk whose threads wait between `pause` and `resume`. */
  function pausableDisk(before?: (step: DiskStep) => void): PausableDisk {
    const writes: string[] = [];
    let resume = (): void => undefined;
    let paused: Promise<void> | undefined;
    const disk = new MemoryDisk({
      before: (step) => {
        if (step.operation === "write" || step.operation === "sync") writes.push(step.operation);
        before?.(step);
      },
      syncDelay: () => paused ?? Promise.resolve(),
    });
    disk.makeDirectory("/member");
    const pause = (): void => {
      paused = new Promise((resolve) => {
        resume = () => {
          paused = undefined;
          resolve();
        };
      });
    };
    return { disk, writes, pause, resume: () => resume() };
  }

  test("writes after a large write wait for it, and an fsync waits for both", async () => {
    const { disk, writes, pause, resume } = pausableDisk();
    const wal = await Wal.create(disk, directory, metadata, large);
    writes.length = 0;
    pause();
    wal.append(stateAt(1, 0), [entryAt(1, 1, 20_000)]);
    wal.append(undefined, [entryAt(2, 1, 10)]);
    let synced = false;
    const sync = wal.sync().then(() => {
      synced = true;
    });
    await settle();
    expect({ writes: [...writes], synced }).toEqual({ writes: [], synced: false });
    resume();
    await sync;
    expect(writes).toEqual(["write", "write", "sync"]);
    // No write is running any more, so a short one is synchronous.
    wal.append(undefined, [entryAt(3, 1, 10)]);
    expect(writes).toEqual(["write", "write", "sync", "write"]);
    await wal.close();
    expect(readWal(disk, directory, logStart).entries.map((entry) => entry.index)).toEqual([1, 2, 3]);
  });

  test("all writes that wait for a large write share one write, and later ones do not join it after its start", async () => {
    const { disk, pause, resume } = pausableDisk();
    const kilobytes: number[] = [];
    const writeObserver = { nowMs: () => 0, onWrite: (bytes: number) => kilobytes.push(Math.floor(bytes / 1000)) };
    const wal = await Wal.create(disk, directory, metadata, { ...large, writeObserver });
    const entries = [50_000, 1000, 50_000, 20_000, 2000, 3000].map((size, i) => entryAt(i + 1, 1, size));
    pause();
    for (const entry of entries.slice(0, 4)) wal.append(stateAt(1, entry.index - 1), [entry]);
    resume();
    pause();
    await settle();
    expect(kilobytes).toEqual([50]);
    for (const entry of entries.slice(4)) wal.append(undefined, [entry]);
    resume();
    await wal.close();
    expect(kilobytes).toEqual([50, 71, 5]);
    expect(readWal(disk, directory, logStart).entries.map(bare)).toEqual(entries.map(bare));
  });

  test("waiting writes go to their own segments if the WAL changes its segment among them", async () => {
    const { disk, writes, pause, resume } = pausableDisk();
    await disk.syncDirectory("/");
    const wal = await Wal.create(disk, directory, metadata, { ...large, segmentBytes: 40_000 });
    const entries = [21_000, 12_000, 10, 12_000, 10, 10].map((size, i) => entryAt(i + 1, 1, size));
    wal.append(stateAt(1, 0), entries.slice(0, 1));
    await wal.sync();
    await settle();
    pause();
    writes.length = 0;
    for (const entry of entries.slice(1)) wal.append(undefined, [entry]);
    expect(writes, "the start of the new segment waits for the end of the old one").toEqual([]);
    resume();
    await wal.sync();
    expect(wal.openPaths).toHaveLength(2);
    disk.crash();
    expect(readWal(disk, directory, logStart).entries.map(bare)).toEqual(entries.map(bare));
  });

  test("an fsync covers a large write also if the WAL changes to the next segment meanwhile", async () => {
    const { disk, pause, resume } = pausableDisk();
    await disk.syncDirectory("/");
    const wal = await Wal.create(disk, directory, metadata, { ...large, segmentBytes: 40_000 });
    await settle();
    wal.append(stateAt(1, 0), [entryAt(1, 1, 25_000)]);
    await wal.sync();
    await settle();
    pause();
    wal.append(undefined, [entryAt(2, 1, 12_000)]);
    const sync = wal.sync();
    wal.append(undefined, [entryAt(3, 1, 12_000)]);
    wal.append(undefined, [entryAt(4, 1, 10)]);
    resume();
    await sync;
    disk.crash();
    expect(readWal(disk, directory, logStart).entries.map((entry) => entry.index)).toEqual([1, 2]);
  });

  test("after a failed large write, later entries are not written, and all calls fail", async () => {
    let broken = false;
    const { disk, writes } = pausableDisk(({ operation, path }) => {
      if (operation === "write" && broken) throw new DiskError(operation, path, "ENOSPC");
    });
    const wal = await Wal.create(disk, directory, metadata, large);
    broken = true;
    writes.length = 0;
    wal.append(stateAt(1, 0), [entryAt(1, 1, 20_000)]);
    wal.append(undefined, [entryAt(2, 1, 10)]);
    await expect(wal.sync()).rejects.toThrow("ENOSPC");
    broken = false;
    expect(writes).toEqual(["write"]);
    expect(() => wal.append(undefined, [entryAt(3, 1, 10)])).toThrow("ENOSPC");
    await wal.close();
    expect(readWal(disk, directory, logStart).entries).toEqual([]);
  });

  test("close waits for a large write, so that no thread writes to a closed file", async () => {
    const { disk, pause, resume } = pausableDisk();
    const wal = await Wal.create(disk, directory, metadata, { ...large, noSync: true });
    pause();
    wal.append(stateAt(1, 0), [entryAt(1, 1, 20_000)]);
    let closed = false;
    const closing = wal.close().then(() => {
      closed = true;
    });
    await settle();
    expect(closed).toBe(false);
    resume();
    await closing;
    expect(readWal(disk, directory, logStart).entries.length).toBe(1);
  });

  test("entries of all sizes are written correctly, synchronously and in threads", async () => {
    const sizes = [
      10, 32_700, 1, 32_767, 32_768, 33_000, 5, 300_000, 0, 65_536, 20_000, 20_000, 20_000, 20_000, 20_000,
    ];
    for (const threadBytesMin of [0, 100_000, 10_000_000]) {
      const { disk } = pausableDisk();
      const wal = await Wal.create(disk, directory, metadata, { ...large, segmentBytes: 100_000_000, threadBytesMin });
      let index = 0;
      const written: number[] = [];
      for (let batch = 1; batch <= sizes.length; batch++) {
        const some = sizes.slice(0, batch);
        wal.append(
          stateAt(1, index),
          some.map((size) => entryAt(++index, 1, size)),
        );
        written.push(...some);
      }
      await wal.close();
      const { entries } = readWal(disk, directory, logStart);
      expect(entries.map((entry) => entry.data.length)).toEqual(written);
      expect(entries.map(bare)).toEqual(written.map((size, i) => bare(entryAt(i + 1, 1, size))));
    }
  });
});
