/** Explains a failed file operation to an operator. */
import { fullDiskAdvice } from "@quorate/api";
import { DiskError } from "@quorate/base";

const freeSpace = `free some space, and start again; no acknowledged write is lost. ${fullDiskAdvice}`;

/** The meaning and the remedy, by the code of the operating system. */
const advice: Readonly<Record<string, string>> = {
  EACCES: " (permission denied); the user of this process must own all files; change their owner with 'chown -R'",
  ENOSPC: ` (no space left on device); ${freeSpace}`,
  EDQUOT: ` (the disk quota of this user is used up); ${freeSpace}`,
  EFBIG: " (file too large); raise the limit of this process for the size of files, and start again",
  EBUSY: " (a disk is mounted there); use a directory below it",
  EROFS: " (read-only file system); mount it for writing, and start again",
  EIO: " (input/output error); check the disk, and examine the directory with `quorateutl doctor` before the next start",
};

/** Returns undefined unless a `DiskError` is the error or one of its causes. */
export function diskErrorText(error: unknown): string | undefined {
  if (!(error instanceof DiskError)) return error instanceof Error ? diskErrorText(error.cause) : undefined;
  const { operation, path, code } = error;
  return `cannot ${operation} ${path}: ${code}${advice[code] ?? ""}`;
}
