import { type Disk, DiskError } from "./ports.ts";

/**
 * The free space that belongs to the WAL, because a member stops if its WAL cannot grow. With less, the member keeps its
 * WAL short, retains none of it for other members, and aborts snapshots that make its database grow.
 */
export const diskReserveBytes: number = 512 * 1024 * 1024;

/**
 * The part of the reserve that a temporary copy of the database leaves: two segments of the WAL. Such a copy may borrow
 * the rest, or a member on a small disk could never be defragmented or restored.
 */
export const diskReserveBytesMin: number = 128_000_000;

/** The free bytes on the file system of a directory. */
export interface FreeSpace {
  readonly path: string;
  readonly bytes: number;
}

/** Returns the free space for each of these directories. It leaves out one that is missing or cannot be read. */
export function freeSpaceOf(disk: Disk, paths: readonly string[]): FreeSpace[] {
  return [...new Set(paths)].flatMap((path) => {
    try {
      const bytes = disk.freeBytes?.(path);
      return bytes === undefined ? [] : { path, bytes };
    } catch (error) {
      if (error instanceof DiskError) return [];
      throw error;
    }
  });
}
