import { describe, expect, test } from "vitest";
import { describeDisk } from "../conformance/disk.ts";
import { DiskError } from "./index.ts";
import { MemoryDisk } from "./memory-disk.ts";

describeDisk("MemoryDisk", () => {
  const disk = new MemoryDisk();
  disk.makeDirectory("/data/d", 0o700);
  return { disk, directory: "/data/d", remove: () => undefined };
});

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

function contentOf(disk: MemoryDisk, path: string): number[] {
  const file = disk.open(path, "read");
  const target = new Uint8Array(file.size());
  file.readAt(target, 0);
  return [...target];
}

describe("a crash of MemoryDisk", () => {
  test("a crash of the memory disk loses only unsynced writes", async () => {
    const disk = new MemoryDisk();
    const file = disk.open("/f", "create");
    file.writeAt(bytes(1, 1), 0);
    await file.sync();
    await disk.syncDirectory("/");
    file.writeAt(bytes(2), 1);
    disk.crash();
    expect(contentOf(disk, "/f")).toEqual([1, 1]);
  });

  test("a crash loses a fsynced file if its directory was not fsynced", async () => {
    const disk = new MemoryDisk();
    const file = disk.open("/f", "create");
    file.writeAt(bytes(1), 0);
    await file.sync();
    disk.crash();
    expect(disk.info("/f")).toBeUndefined();
  });

  test("a crash undoes a rename completely or not at all", async () => {
    const disk = new MemoryDisk();
    disk.makeDirectory("/a");
    disk.makeDirectory("/b");
    disk.open("/a/f", "create");
    await disk.syncDirectory("/");
    await disk.syncDirectory("/a");
    disk.rename("/a/f", "/b/g");
    disk.crash();
    expect(disk.list("/a")).toEqual(["f"]);
    expect(disk.list("/b")).toEqual([]);
    disk.rename("/a/f", "/b/g");
    await disk.syncDirectory("/b");
    disk.crash();
    expect(disk.list("/a")).toEqual([]);
    expect(disk.list("/b")).toEqual(["g"]);
  });

  test("a crash keeps the unsynced operations that the test chooses, also a part of a write", async () => {
    const disk = new MemoryDisk();
    const file = disk.open("/f", "create");
    await disk.syncDirectory("/");
    file.writeAt(bytes(1, 1, 1), 0);
    file.writeAt(bytes(2, 2, 2), 3);
    file.writeAt(bytes(3), 6);
    disk.crash((o) => (o.kind === "write" && o.position === 3 ? 2 : o.kind === "write" && o.position === 0));
    expect(contentOf(disk, "/f")).toEqual([1, 1, 1, 2, 2]);
  });

  test("a crash ends open files and locks", async () => {
    const disk = new MemoryDisk();
    const file = disk.open("/f", "create");
    await disk.lock(file);
    await file.sync();
    await disk.syncDirectory("/");
    disk.crash();
    expect(() => file.writeAt(bytes(1), 0)).toThrow(DiskError);
    expect(await disk.lock(disk.open("/f", "write"))).toBeDefined();
  });

  test("an fsync fails and makes nothing durable if the disk crashes meanwhile", async () => {
    let finish = (): void => undefined;
    const disk = new MemoryDisk({
      syncDelay: () =>
        new Promise<void>((resolve) => {
          finish = resolve;
        }),
    });
    const file = disk.open("/f", "create");
    file.writeAt(bytes(1), 0);
    const pending = file.sync();
    disk.crash((o) => o.kind === "names");
    finish();
    await expect(pending).rejects.toThrow("EIO");
    expect(contentOf(disk, "/f")).toEqual([]);
  });

  test("an fsync makes only writes durable that came before it", async () => {
    let finish = (): void => undefined;
    const disk = new MemoryDisk({
      syncDelay: () =>
        new Promise<void>((resolve) => {
          finish = resolve;
        }),
    });
    const file = disk.open("/f", "create");
    file.writeAt(bytes(1), 0);
    const pending = file.sync();
    file.writeAt(bytes(2), 1);
    finish();
    await pending;
    disk.crash((o) => o.kind === "names");
    expect(contentOf(disk, "/f")).toEqual([1]);
  });
});

describe("the hook of MemoryDisk", () => {
  test("the hook of the memory disk sees each operation, and can let it fail", async () => {
    const steps: string[] = [];
    const disk = new MemoryDisk({
      before: ({ operation, path }) => {
        steps.push(`${operation} ${path}`);
        if (operation === "sync") throw new DiskError("sync", path, "EIO");
      },
    });
    const file = disk.open("/f", "create");
    file.writeAt(bytes(1), 0);
    await expect(file.sync()).rejects.toThrow("sync /f: EIO");
    expect(steps).toEqual(["create /f", "write /f", "sync /f"]);
  });
});
