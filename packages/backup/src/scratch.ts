/** Temporary files for databases, in the system's folder for such files. Only their user can read them. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskError, errorText } from "@quorate/base";
import { isProcessGone } from "@quorate/platform/part-files";
import { BackupError } from "./errors.ts";

let cleaning: Promise<void> | undefined;

/** In a container, each start has the same ID. */
const hasEnded = (pid: number): boolean => pid === process.pid || isProcessGone(pid);

/** A killed command leaves a whole database. */
async function removeLeftovers(): Promise<void> {
  for (const name of await readdir(tmpdir()).catch(() => [])) {
    const pid = /^quorate-scratch-(\d+)-\w{6}$/.exec(name)?.[1];
    if (pid === undefined || !hasEnded(Number(pid))) continue;
    await rm(join(tmpdir(), name), { recursive: true }).catch(() => undefined);
  }
}

const unusable = (error: unknown): BackupError =>
  new BackupError(
    `cannot write a temporary file: ${errorText(error)}`,
    "Set TMPDIR to a folder with space for a copy of the database.",
  );

/** Calls `use` with a path that does not exist yet, and removes the file afterwards. */
export async function withScratchFile<Result>(use: (path: string) => Promise<Result>): Promise<Result> {
  await (cleaning ??= removeLeftovers());
  const folder = await mkdtemp(join(tmpdir(), `quorate-scratch-${process.pid}-`)).catch((error: unknown) => {
    throw unusable(error);
  });
  try {
    return await use(join(folder, "snapshot.db"));
  } catch (error) {
    throw error instanceof DiskError && error.path.startsWith(folder) ? unusable(error) : error;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
