/** Reads what a quota counts of a database. It takes no lock, so its member may run. */
import { CorruptError, runAtOnce } from "@quorate/base";
import { Alarms } from "@quorate/state";
import { readOnlyTablesOf } from "../files/database.ts";
import { type OfflinePorts, openOffline } from "../files/offline.ts";

export interface DatabaseSize {
  readonly bytes: number;
  /** Without the free pages, if the database reaches the quota. A start then leaves them out too. */
  readonly countedBytes: number;
  readonly hasSpaceAlarm: boolean;
}

/** Returns undefined if the pages do not fit together, as when a running member reuses them during the read. */
async function unlessCorrupt<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}

/** Visits all pages only if the database reaches the quota. @returns undefined for a damaged file. @throws DiskError */
export async function readDatabaseSize(
  path: string,
  quotaBytes: number,
  ports: OfflinePorts,
): Promise<DatabaseSize | undefined> {
  return await unlessCorrupt(async () => {
    await using backend = await openOffline(path, true, ports);
    const bytes = backend.size();
    if (bytes < quotaBytes) return { bytes, countedBytes: bytes, hasSpaceAlarm: false };
    const hasSpaceAlarm = await unlessCorrupt(async () => {
      const alarms = new Alarms(readOnlyTablesOf(backend).alarm);
      runAtOnce(alarms.load());
      return alarms.noSpace;
    });
    const treeBytes = await unlessCorrupt(async () => {
      await using visited = await openOffline(path, true, ports, { isFlat: true });
      return visited.sizeOfTree();
    });
    return { bytes, countedBytes: treeBytes ?? bytes, hasSpaceAlarm: hasSpaceAlarm === true };
  });
}
