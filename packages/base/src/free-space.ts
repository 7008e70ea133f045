import { type Disk, DiskError } from "./ports.ts";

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
