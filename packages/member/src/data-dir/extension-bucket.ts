/** Connects the extension state, which etcd does not have, to its bucket. */
import type { Backend } from "@quorate/backend";
import { type ClusterId, crc32cUpdate, emptyBytes, utf8Encode } from "@quorate/base";
import type { MvccStore } from "@quorate/mvcc";
import type { InitialState } from "@quorate/raft";
import { Lineage, extensionBucketName, type ExtensionTable, type Span } from "@quorate/state";
import type { State } from "./database.ts";

/** What is known about the entries that a database contains. Its own row `term` is not enough: etcd 3.4 leaves it old. */
interface KnownLog extends Pick<InitialState, "snapshotIndex" | "snapshotTerm" | "entries"> {
  /** The lineage of the database that a received one replaces. */
  readonly earlier?: readonly Span[];
}

/** How many of the newest rows `originOf` hashes, to distinguish two backups with the same revision. */
const comparedRows = 100;

/** Returns the table of the extension state. The first write creates its bucket. */
export function extensionTableOf({ batch }: Backend): ExtensionTable {
  const name = utf8Encode(extensionBucketName);
  return {
    get: (key) => {
      const bucket = batch.bucket(name);
      return bucket === undefined ? undefined : batch.get(bucket, key);
    },
    put: (key, value) => batch.put(batch.createBucket(name), key, value),
  };
}

/**
 * Returns a checksum of a restored backup, and 0 if it has no content. It is computed from the database, because etcd's
 * tools restore backups too.
 */
export function originOf(
  backend: Backend,
  { revision, compactRevision }: Pick<MvccStore, "revision" | "compactRevision">,
): number {
  const cursor = backend.batch.cursor(utf8Encode("key"));
  // Tools differ in whether they compact the revision to which they jump. Their restores still have the same data.
  const isJump = compactRevision === revision - 1 && cursor.last() && cursor.value.length === 0;
  let sum = revision > 1 ? crc32cUpdate(0, utf8Encode(`${revision} ${isJump ? revision : compactRevision}`)) : 0;
  for (let rows = 0, found = cursor.last(); found && rows < comparedRows; rows++, found = cursor.prev()) {
    sum = crc32cUpdate(sum, cursor.value);
  }
  const leases = backend.batch.bucket(utf8Encode("lease"));
  if (leases === undefined) return sum;
  backend.batch.range(leases, emptyBytes, undefined, (key) => {
    sum = crc32cUpdate(sum, key);
  });
  return sum;
}

/**
 * Reads the bucket. If it is missing or stale, the lineage is rebuilt from the log, as far as the log reaches back.
 */
export function openExtensionState(state: State, clusterId: ClusterId, log: KnownLog): void {
  const { stateMachine, backend } = state;
  const { extension, appliedState } = stateMachine;
  if (extension.open(extensionTableOf(backend), clusterId, stateMachine.stamp)) return;
  const { snapshotIndex, snapshotTerm, entries, earlier = [] } = log;
  extension.lineage = new Lineage(earlier);
  extension.lineage.isChanged = true;
  const applied = entries.filter(({ index }) => index <= appliedState.index);
  if (snapshotTerm === 1 && applied.length === 0 && earlier.length === 0)
    extension.lineage.beginRestored(snapshotIndex, originOf(backend, stateMachine.store));
  else extension.lineage.skipTo(snapshotIndex, snapshotTerm);
  for (const entry of applied) extension.lineage.add(entry, 0);
}
