/** Judges the room that a member would have: below its quota, and on its disks. */
import { dirname, resolve } from "node:path";
import { fullDiskAdvice } from "@quorate/api";
import { type Disk, diskReserveBytesMin } from "@quorate/base";
import type { DatabaseSize } from "@quorate/datadir";
import { hasFreeInodes } from "@quorate/platform";
import { ownerOf } from "@quorate/platform/other-processes";
import type { CheckFinding } from "./finding.ts";

const mib = 2 ** 20;
/** Some file systems refuse writes while they still report a few free blocks. */
const fullBelowBytes = mib;

const mibText = (bytes: number): string => `${Number((bytes / mib).toFixed(2))} MiB`;

/** A member whose database exceeds its own quota raises the alarm NOSPACE, which stops the writes of all members. */
export function judgeQuota(quotaBytes: number, { bytes, countedBytes, hasSpaceAlarm }: DatabaseSize): CheckFinding[] {
  if (bytes < quotaBytes) return [];
  const title = "the quota is below the size of the database";
  const sizes = `--quota-backend-bytes is ${mibText(quotaBytes)}, and the database has ${mibText(bytes)}`;
  // The restart may be a step of the repair, and stops no further write.
  if (hasSpaceAlarm) return [{ level: "warn", title, text: `${sizes}, so the alarm NOSPACE stays` }];
  if (countedBytes < quotaBytes)
    return [{ level: "warn", title, text: `${sizes}, of which ${mibText(countedBytes)} are in use; defragment it` }];
  const advice = "Raise the quota, or first compact and defragment the database";
  return [{ level: "error", title, text: `${sizes}, so this member would stop all writes of the cluster. ${advice}` }];
}

export interface DiskRoom {
  /** Undefined if the file system does not tell. */
  readonly freeBytes: number | undefined;
  readonly hasInodes: boolean;
}

/** Returns the room on the file system that has this path, or would get it. @throws DiskError */
export function diskRoomAt(disk: Disk, path: string): DiskRoom {
  if (ownerOf(path) === undefined && dirname(resolve(path)) !== path) return diskRoomAt(disk, dirname(resolve(path)));
  return { freeBytes: disk.freeBytes?.(path), hasInodes: hasFreeInodes(path) };
}

/** @param setting the flag and its path. */
export function judgeDisk(
  setting: string,
  { freeBytes = Number.POSITIVE_INFINITY, hasInodes }: DiskRoom,
): CheckFinding[] {
  if (hasInodes && freeBytes >= diskReserveBytesMin) return [];
  const text = `the disk of ${setting} has ${hasInodes ? `${mibText(freeBytes)} free` : "no free inode"}. ${fullDiskAdvice}`;
  return hasInodes && freeBytes >= fullBelowBytes
    ? [{ level: "warn", title: "a disk is nearly full", text }]
    : [{ level: "error", title: "a disk is full", text }];
}
