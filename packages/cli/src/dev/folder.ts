import { mkdirSync, writeFileSync } from "node:fs";

/** Creates the folder of a cluster, and hides it from git. An existing folder may have the user's files, so it stays visible. */
export function createDevFolder(folder: string): void {
  const isNew = mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined;
  if (isNew) writeFileSync(`${folder}/.gitignore`, "# Created by quorate dev.\n*\n");
}
