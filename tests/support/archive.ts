/** Reads the archives of data directories without the command `tar`. They have only files and folders with short names. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";

/** Returns the content of each file of a `.tar.gz` by its path. */
export function filesOfArchive(archive: string): Map<string, Buffer> {
  const tar = gunzipSync(readFileSync(archive));
  const files = new Map<string, Buffer>();
  for (let at = 0; at + 512 <= tar.length && tar[at] !== 0;) {
    const text = (from: number, length: number): string =>
      tar.toString("latin1", at + from, at + from + length).replace(/\0.*$/s, "");
    const size = Number.parseInt(text(124, 12), 8);
    if (text(156, 1) === "0") files.set(text(0, 100), tar.subarray(at + 512, at + 512 + size));
    at += 512 + Math.ceil(size / 512) * 512;
  }
  return files;
}

export function databaseOfArchive(archive: string): Buffer {
  const database = filesOfArchive(archive).get("member/snap/db");
  if (database === undefined) throw new Error(`${archive} has no database`);
  return database;
}

/** Creates `folder` with the files of an archive, and with the modes that etcd gives them. */
export function unpackArchive(archive: string, folder: string): void {
  for (const [path, content] of filesOfArchive(archive)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, path), content, { mode: 0o600 });
  }
}
