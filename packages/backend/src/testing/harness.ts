import { checksumBytes, checksumMark } from "../page-checksum.ts";
import { type Disk, silentLogger, utf8Encode } from "@quorate/base";
import { MemoryDisk, type MemoryDiskOptions, VirtualClock } from "@quorate/base/testing";
import type { BackendOptions } from "../types.ts";

/** Lets pending promises and turns run. */
export async function settle(turns = 5): Promise<void> {
  for (let i = 0; i < turns; i++) await new Promise<void>((resolve) => setImmediate(resolve));
}

export function testOptions(overrides: Partial<BackendOptions> = {}): BackendOptions {
  return {
    clock: new VirtualClock({ scheduleTurn: setImmediate }),
    logger: silentLogger,
    pageCacheBytesMax: 64 * 1024,
    batchIntervalMs: 100,
    batchLimit: 1_000_000,
    growBytes: 0,
    ...overrides,
  };
}

export const bytes = (text: string): Uint8Array => utf8Encode(text);

/** Path of the database in tests. */
export const path = "/data/db";

/** Creates a disk with a durable directory for the database. With `content`, the database file exists. */
export async function newDisk(content?: Uint8Array, options: MemoryDiskOptions = {}): Promise<MemoryDisk> {
  const disk = new MemoryDisk(options);
  disk.makeDirectory("/data");
  await disk.syncDirectory("/");
  if (content !== undefined) {
    const file = disk.open(path, "createNew");
    file.writeAt(content, 0);
    await file.sync();
    file.close();
    await disk.syncDirectory("/data");
  }
  return disk;
}

/** Reads a whole file. */
export function contentOf(disk: Disk, name: string = path): Uint8Array {
  const file = disk.open(name, "read");
  const content = new Uint8Array(file.size());
  file.readAt(content, 0);
  file.close();
  return content;
}

/** Overwrites a part of the database file. */
export function damage(disk: Disk, position: number, ...values: number[]): void {
  const file = disk.open(path, "write");
  file.writeAt(Uint8Array.from(values), position);
  file.close();
}

/** Removes all checksums and their mark in the meta pages, so that the file looks as if bbolt had written it. */
export function withoutChecksums(image: Uint8Array, pageSize: number): Uint8Array {
  const words = new Uint32Array(image.buffer, image.byteOffset, image.length >>> 2);
  for (const meta of [0, 1]) words[(meta * pageSize + 80) >>> 2] = 0;
  for (let page = 2; page < image.length / pageSize; page++) {
    const at = (page * pageSize) >>> 2;
    const end = at + ((((words[at + 3] as number) + 1) * pageSize - checksumBytes) >>> 2);
    if (words[at] === page && words[end] === (page ^ checksumMark) >>> 0) words.fill(0, end, end + 2);
  }
  return image;
}
