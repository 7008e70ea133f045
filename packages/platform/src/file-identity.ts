/** Tells a file from its copies. */
import { statfsSync, statSync } from "node:fs";

/** File systems of Linux whose inode numbers can change with each mount, by their magic numbers. */
const unstableTypes: ReadonlySet<number> = new Set([
  0x65735546, // FUSE
  0xff534d42, // CIFS
  0xfe534d42, // SMB2
  0x4d44, // FAT
  0x2011bab0, // exFAT
  0x01021997, // 9P
  0x786f4256, // VirtualBox
]);

export const overlayType = 0x794c7630;

/**
 * Without the system call `statx`, Node reports the time of the last change as the time of birth. `/proc` has no times of
 * birth, so it shows which one this is.
 */
const hasBirthTimes = (): boolean => statSync("/proc/version", { throwIfNoEntry: false })?.birthtimeMs === 0;

/**
 * See `Disk.fileIdentity`. Linux reuses inode numbers at once, so the time of birth is needed too. Windows and macOS do not
 * reuse them, but can change the time of birth. The number of the device is left out, because it can change with a boot.
 */
export function fileIdentityOf(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (found === undefined || found.ino === 0n) return undefined;
  if (process.platform !== "linux") return String(found.ino);
  const type = statfsSync(path).type >>> 0;
  if (unstableTypes.has(type)) return undefined;
  // An overlay across two file systems numbers its directories again with each mount. Only their birth time stays.
  if (type === overlayType && found.isDirectory() && !(hasBirthTimes() && found.birthtimeNs > 0n)) return undefined;
  return hasBirthTimes() ? `${found.ino} ${found.birthtimeNs}` : String(found.ino);
}
