export { bumpRevision } from "./bump-revision.ts";
export { ChangeFeed, type ChangeListener } from "./change-feed.ts";
export { copyCompacted } from "./compacted-copy.ts";
export { type ExportMark, exportMarkOf, putExportMark } from "./export-mark.ts";
export type { CompactionProgress, CompactOutcome, MvccOptions } from "./mvcc-store.ts";
export { MvccStore } from "./mvcc-store.ts";
export type { HashJob, KvHash } from "./hash-kv.ts";
export type { ChangeVisitor, HistoryReader } from "./history-reader.ts";
export {
  decodeKeyValue,
  encodeKeyValue,
  type KeyValue,
  leaseOf,
  noLease,
  RowReader,
  valueOf,
  varintSize,
  withoutValue,
  writeVarint,
} from "./key-value.ts";
export { keyWork } from "./key-arena.ts";
export { storedCompactRevision } from "./meta-keys.ts";
export type { MetaStore, RowStore, BorrowedRowVisitor } from "./ports.ts";
export type { RangeCompacted, RangeCursor, RangeSlice } from "./range-cursor.ts";
export {
  type RangeOutcome,
  type RangeQuery,
  type RangeResult,
  type RevisionRefusal,
  SortOrder,
  SortTarget,
} from "./range-query.ts";
export { IndexBuilder, type RestoreJob } from "./restore.ts";
export type { WantedChanges } from "./row-list.ts";
export type { LeasedSlot } from "./slot-leases.ts";
export { checkRevisionKey, isTombstoneKey, mainOf, revisionBound, revisionKey, subOf } from "./revision.ts";
export { RowCopies } from "./row-slab.ts";
export { SortedRuns } from "./sorted-runs.ts";
export type { KeyChange, KeyRevisions, WriteTxn } from "./write-txn.ts";
