import type { MemberContext } from "../../context.ts";

/** What changes have added to a resource, and what a compaction past them frees. */
export interface RevisionSizes {
  readonly writtenBytes: number;
  readonly freedBytes: number;
}

/** Something that old revisions fill. */
export interface SpaceResource {
  /** For the log. */
  readonly shortage: string;
  /** 0 or less: no limit. */
  readonly bytesMax: number;
  usedBytes(): number;
  costOf(key: Uint8Array, revision: number, rowBytes: number): RevisionSizes;
}

/** Returns the database file, and the key index in memory. */
export const resourcesOf = ({ options, storage }: MemberContext): SpaceResource[] => [
  {
    shortage: "the database is near its quota",
    bytesMax: options.quotaBytes,
    // No compaction frees the pages that an open snapshot holds.
    usedBytes: () => storage.backend.sizeOfTree(),
    costOf: (key, revision, rowBytes) => ({
      writtenBytes: rowBytes,
      freedBytes: storage.stateMachine.store.previousRow(key, revision)?.length ?? 0,
    }),
  },
  {
    shortage: "the key index is near its memory budget",
    bytesMax: options.indexBytesMax ?? 0,
    usedBytes: () => storage.stateMachine.store.index.usedBytes,
    costOf: (key, revision) => storage.stateMachine.store.index.costOf(key, revision),
  },
];
