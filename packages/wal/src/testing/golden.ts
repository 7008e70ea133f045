/** Data directories that real etcd has written, unpacked into memory. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { MemoryDisk } from "@quorate/base/testing";
import { filesOfArchive } from "../../../../tests/support/archive.ts";

const root = join(dirname(fileURLToPath(import.meta.url)), "../../../../tests/golden");

/** Returns the archives of data directories, for example `etcd-3.4/single.data.tar.gz`. */
export function goldenArchives(): string[] {
  return readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".data.tar.gz"))
    .map((path) => path.replaceAll(sep, "/"))
    .sort();
}

export function goldenJson(path: string): unknown {
  return JSON.parse(readFileSync(join(root, path), "utf8"));
}

/** Unpacks an archive to a disk in memory. */
export function goldenDisk(archive: string): MemoryDisk {
  const disk = new MemoryDisk();
  for (const [path, content] of filesOfArchive(join(root, archive))) putFile(disk, `/${path}`, content);
  return disk;
}

const fixtures = join(dirname(fileURLToPath(import.meta.url)), "../../fixtures");

/**
 * Reads a file that real etcd has written: `etcd-X.wal` has the first 60 records of the WAL of the set `single`, and
 * `etcd-X.snap` is its Raft snapshot at term 2 and index 401.
 */
export function fixtureFile(name: string): Buffer {
  return readFileSync(join(fixtures, name));
}

/** Creates a file and its directory. Long runs of zeros need no memory. */
export function putFile(disk: MemoryDisk, path: string, content: Uint8Array): void {
  disk.makeDirectory(path.slice(0, path.lastIndexOf("/")));
  const file = disk.open(path, "create");
  const zeros = Buffer.alloc(65536);
  for (let at = 0; at < content.length; at += zeros.length) {
    const part = content.subarray(at, at + zeros.length);
    if (zeros.compare(part, 0, part.length, 0, part.length) !== 0) file.writeAt(part, at);
  }
  file.truncate(content.length);
  file.close();
}

/** Reads a whole file. */
export function fileBytes(disk: MemoryDisk, path: string): Uint8Array {
  const file = disk.open(path, "read");
  const bytes = new Uint8Array(file.size());
  file.readAt(bytes, 0);
  file.close();
  return bytes;
}
