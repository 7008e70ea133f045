import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { unpackArchive } from "./archive.ts";
import { repositoryRoot } from "./binaries.ts";
import type { Scope } from "./scope.ts";

/** The version of etcd that wrote the data. */
export type GoldenVersion = "etcd-3.4" | "etcd-3.5" | "etcd-3.6" | "etcd-3.7";

const goldenRoot = join(repositoryRoot, "tests/golden");

/** Returns the path of a file, for example `cluster/m1.data.tar.gz`. Tests must not change the file. */
export function goldenPath(version: GoldenVersion, file: string): string {
  return join(goldenRoot, version, file);
}

/** Tells whether this version has the data directory. Some exist only for some versions. */
export function hasGoldenSet(version: GoldenVersion, set: string): boolean {
  return existsSync(goldenPath(version, `${set}.data.tar.gz`));
}

/** Returns a parsed manifest, for example `single` or `cluster/cluster`. */
export function goldenManifest<T>(version: GoldenVersion, name: string): T {
  return JSON.parse(readFileSync(goldenPath(version, `${name}.manifest.json`), "utf8")) as T;
}

/**
 * Unpacks a data directory, for example `single`, `crash` or `cluster/m4`.
 *
 * @returns a writable copy of the data directory. The scope removes it.
 */
export async function unpackGolden(scope: Scope, version: GoldenVersion, set: string): Promise<string> {
  const dir = join(scope.dir("golden"), basename(set));
  unpackArchive(goldenPath(version, `${set}.data.tar.gz`), dir);
  return dir;
}

/** Copies a `*.snapshot.db` file, for example `final`, and returns the path of the copy. Unpacks it if necessary. */
export function copyGoldenSnapshot(scope: Scope, version: GoldenVersion, name: string): string {
  const plain = goldenPath(version, `${name}.snapshot.db`);
  const bytes = existsSync(plain) ? readFileSync(plain) : gunzipSync(readFileSync(`${plain}.gz`));
  const copy = join(scope.dir("golden"), `${name}.snapshot.db`);
  writeFileSync(copy, bytes);
  return copy;
}
