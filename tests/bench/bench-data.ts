import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot, type Scope } from "../support/index.ts";

/** Raises the quota. etcd's default is too small for a million keys. */
export const quotaFlag: string = `--quota-backend-bytes=${8 * 2 ** 30}`;

/**
 * Creates an empty directory on the disk of the repository, because /tmp may be a RAM disk. It is removed with the
 * scope.
 */
export function newDataDir(scope: Scope): string {
  const dir = join(repositoryRoot, "node_modules/.cache/bench-data");
  rmSync(dir, { recursive: true, force: true });
  mkdirSync(dir, { recursive: true });
  scope.defer(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
