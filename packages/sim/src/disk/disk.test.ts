import { describeDisk } from "@quorate/base/conformance";
import { describe, expect, test } from "vitest";
import { RandomStream } from "../time/random-stream.ts";
import { corruptDisk } from "./corruption.ts";
import { SimDisk } from "./disk.ts";
import type { Directory } from "./directory-tree.ts";
import { DiskPort } from "./disk-port.ts";
import { drive } from "../time/drive.ts";
import { FilePages } from "./file-pages.ts";
import { EventScheduler, SimProcess } from "../time/scheduler.ts";

const fast = { syncUs: 1, syncJitterUs: 0 };

/** Runs the events of a scheduler as soon as they are added. */
function runAlways(scheduler: EventScheduler): () => void {
  const timer = setInterval(() => {
    while (scheduler.step());
  }, 1);
  return () => clearInterval(timer);
}

describeDisk("the simulated disk", () => {
  const scheduler = new EventScheduler();
  const stop = runAlways(scheduler);
  const disk = new DiskPort(new SimDisk(scheduler, new RandomStream(1, "disk"), fast), new SimProcess(0), () => 0);
  disk.makeDirectory("/under/test");
  return { disk, directory: "/under/test", remove: stop };
});

/** Returns a disk after `write` has used it and its process has ended. */
async function withFile(write: (port: DiskPort, disk: SimDisk) => Promise<void>): Promise<SimDisk> {
  const scheduler = new EventScheduler();
  const disk = new SimDisk(scheduler, new RandomStream(7, "disk"), fast);
  const process = new SimProcess(0);
  let done = false;
  const written = write(new DiskPort(disk, process, () => 0), disk).then(() => {
    done = true;
  });
  await drive({ step: () => !done && scheduler.step(), settle: () => undefined });
  await written;
  process.alive = false;
  return disk;
}

const read = (disk: SimDisk, path: string): number[] => {
  const file = new DiskPort(disk, new SimProcess(0), () => 0).open(path, "read");
  const bytes = new Uint8Array(file.size());
  file.readAt(bytes, 0);
  return [...bytes];
};

const fill = (length: number, byte: number): Uint8Array => new Uint8Array(length).fill(byte);

describe("a power cut", () => {
  test("keeps synced data and names, and loses the rest", async () => {
    const disk = await withFile(async (port) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(3, 1), 0);
      await file.sync();
      await port.syncDirectory("/");
      file.writeAt(fill(3, 2), 1);
    });
    expect(read(disk, "/f")).toEqual([1, 2, 2, 2]);
    disk.crash("oldest");
    expect(read(disk, "/f")).toEqual([1, 1, 1]);
  });

  test("loses the name of a file when its directory was not synced", async () => {
    const disk = await withFile(async (port) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(3, 1), 0);
      await file.sync();
    });
    disk.crash("oldest");
    expect(disk.names.find("/f")).toBeUndefined();
  });

  test("can keep some sectors of a write and lose others", async () => {
    const disk = await withFile(async (port) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(64 * 512, 1), 0);
      await file.sync();
      await port.syncDirectory("/");
      file.writeAt(fill(64 * 512, 2), 0);
    });
    disk.crash("sectors");
    const bytes = read(disk, "/f");
    const sectors = Array.from({ length: 64 }, (_, i) => bytes.slice(i * 512, (i + 1) * 512));
    for (const sector of sectors) expect(new Set(sector).size).toBe(1);
    expect(new Set(sectors.map((sector) => sector[0])).size).toBe(2);
  });

  test("loses data after a failed sync, even if a later sync succeeds", async () => {
    const disk = await withFile(async (port, disk) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(2, 1), 0);
      await file.sync();
      await port.syncDirectory("/");
      file.writeAt(fill(2, 2), 0);
      disk.faults.syncFailures = 1;
      await expect(file.sync()).rejects.toThrow("EIO");
      await file.sync();
    });
    expect(read(disk, "/f")).toEqual([2, 2]);
    disk.crash("oldest");
    expect(read(disk, "/f")).toEqual([1, 1]);
  });

  test("keeps data that was written during a failed sync, after the next sync has written the whole page", async () => {
    const disk = await withFile(async (port, disk) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(2, 1), 0);
      await file.sync();
      await port.syncDirectory("/");
      file.writeAt(fill(1, 2), 0);
      disk.faults.syncFailures = 1;
      const failing = file.sync();
      file.writeAt(fill(1, 3), 1);
      await expect(failing).rejects.toThrow("EIO");
      await file.sync();
    });
    disk.crash("oldest");
    expect(read(disk, "/f")).toEqual([2, 3]);
  });

  test("loses data that a dropped sync reported as durable, until another sync writes it", async () => {
    const write = async (port: DiskPort, disk: SimDisk, honest: boolean): Promise<void> => {
      const file = port.open("/f", "create");
      await file.sync();
      await port.syncDirectory("/");
      file.writeAt(fill(2, 2), 0);
      disk.faults.dropsSyncs = true;
      await file.sync();
      disk.faults.dropsSyncs = false;
      if (honest) await file.sync();
    };
    const lied = await withFile((port, disk) => write(port, disk, false));
    lied.crash("oldest");
    expect(read(lied, "/f")).toEqual([]);
    const synced = await withFile((port, disk) => write(port, disk, true));
    synced.crash("oldest");
    expect(read(synced, "/f")).toEqual([2, 2]);
  });

  test("keeps writes from before a sync started, and loses writes from during the sync", async () => {
    const disk = await withFile(async (port) => {
      const file = port.open("/f", "create");
      await port.syncDirectory("/");
      file.writeAt(fill(2, 1), 0);
      const syncing = file.sync();
      file.writeAt(fill(2, 2), 0);
      await syncing;
    });
    expect(read(disk, "/f")).toEqual([2, 2]);
    disk.crash("oldest");
    expect(read(disk, "/f")).toEqual([1, 1]);
  });
});

describe("a disk fault", () => {
  test("fails the requested number of reads, with an error that names the path", async () => {
    await withFile(async (port, disk) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(3, 1), 0);
      disk.faults.readFailures = 2;
      const bytes = new Uint8Array(3);
      expect(() => file.readAt(bytes, 0)).toThrow("read /f: EIO");
      expect(() => file.readAt(bytes, 0)).toThrow("read /f: EIO");
      expect(file.readAt(bytes, 0)).toBe(3);
    });
  });

  test("can drop only the syncs in one directory", async () => {
    const disk = await withFile(async (port, disk) => {
      port.makeDirectory("/a");
      port.makeDirectory("/b");
      Object.assign(disk.faults, { dropsSyncs: true, dropsSyncsUnder: "/a/" });
      for (const path of ["/a/f", "/b/f"]) {
        const file = port.open(path, "create");
        file.writeAt(fill(2, 1), 0);
        await file.sync();
      }
      for (const path of ["/", "/a", "/b"]) await port.syncDirectory(path);
    });
    disk.crash("oldest");
    expect(read(disk, "/a/f")).toEqual([]);
    expect(read(disk, "/b/f")).toEqual([1, 1]);
  });

  test("can write the data of dropped syncs later", async () => {
    const disk = await withFile(async (port, disk) => {
      const file = port.open("/f", "create");
      await port.syncDirectory("/");
      file.writeAt(fill(2, 1), 0);
      disk.faults.dropsSyncs = true;
      await file.sync();
    });
    disk.writeDroppedSyncs();
    disk.crash("oldest");
    expect(read(disk, "/f")).toEqual([1, 1]);
  });

  test.each([
    [1, "before a sync is done takes what it was to write", []],
    [2, "before a sync is told leaves what it wrote", [1, 1]],
  ] as const)("strikes at step %i: a crash just %s", async (steps, _what, left) => {
    const disk = await withFile(async (port, disk) => {
      const file = port.open("/f", "create");
      await file.sync();
      await port.syncDirectory("/");
      file.writeAt(fill(2, 1), 0);
      disk.onStep = () => disk.crash("oldest");
      disk.faults.syncStepsLeft = steps;
      await file.sync();
      disk.onStep = undefined;
    });
    expect(read(disk, "/f")).toEqual(left);
  });

  test("can restore a copy of the disk, with everything durable", async () => {
    let image: Directory | undefined;
    const disk = await withFile(async (port, disk) => {
      const file = port.open("/f", "create");
      file.writeAt(fill(2, 1), 0);
      image = disk.image();
      file.writeAt(fill(2, 2), 0);
      port.open("/g", "create");
    });
    disk.restore(image as Directory);
    disk.crash("oldest");
    expect(read(disk, "/f")).toEqual([1, 1]);
    expect(disk.names.find("/g")).toBeUndefined();
  });

  test("flips one bit, only in files with checksums", async () => {
    const disk = await withFile(async (port) => {
      port.open("/a.wal", "create").writeAt(fill(4096, 0), 0);
      port.open("/other", "create").writeAt(fill(4096, 0), 0);
    });
    expect(corruptDisk(disk, new RandomStream(3, "damage"), "bit")).toMatch(/^\/a.wal, bit \d of byte \d+$/);
    const ones = read(disk, "/a.wal").filter((byte) => byte !== 0);
    expect(ones).toHaveLength(1);
    expect(Math.log2(ones[0] as number) % 1).toBe(0);
    expect(read(disk, "/other").every((byte) => byte === 0)).toBe(true);
  });

  test("copies a sector over another one", async () => {
    const disk = await withFile(async (port) => {
      const file = port.open("/a.wal", "create");
      for (let sector = 0; sector < 8; sector++) file.writeAt(fill(512, sector + 1), sector * 512);
    });
    const random = new RandomStream(4, "damage");
    expect(corruptDisk(disk, random, "sector")).toContain("of /a.wal lies at");
    const bytes = read(disk, "/a.wal");
    const sectors = Array.from({ length: 8 }, (_, i) => bytes[i * 512]);
    expect(new Set(sectors).size).toBe(7);
  });
});

test("data in the page cache survives the end of its process, which cannot write any more", async () => {
  let late: (() => void) | undefined;
  const disk = await withFile(async (port) => {
    const file = port.open("/f", "create");
    file.writeAt(fill(2, 1), 0);
    late = () => file.writeAt(fill(2, 2), 0);
  });
  expect(() => late?.()).toThrow("after the end");
  expect(read(disk, "/f")).toEqual([1, 1]);
});

test("no bit flips after the end of a file, because the file would contain it after it grows", () => {
  const pages = new FilePages();
  pages.write(fill(100, 1), 0);
  expect(pages.flipBit(100, 3)).toBe(false);
  expect(pages.flipBit(99, 3)).toBe(true);
  pages.resize(200);
  const seen = new Uint8Array(200);
  pages.read(seen, 0);
  expect([...seen.subarray(99, 102)]).toEqual([9, 0, 0]);
});
