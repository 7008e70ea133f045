/** Connects the extension state, which etcd does not have, to its bucket. */
import type { Backend } from "@quorate/backend";
import { type ClusterId, crc32cUpdate, emptyBytes, type LogIndex, utf8Decode, utf8Encode } from "@quorate/base";
import type { MvccStore } from "@quorate/mvcc";
import type { InitialState } from "@quorate/raft";
import {
  Lineage,
  extensionBucketName,
  type ExtensionTable,
  type RestoreOrigin,
  type Span,
  storedExtensionRows,
  userRecords,
  usesAuthentication,
} from "@quorate/state";
import { repeatedRevisionsRow } from "../records/repeated-revisions.ts";
import { restoredSettingRows } from "../records/settings.ts";
import { readOnlyTablesOf, type State } from "./database.ts";

/** What is known about the entries that a database contains. Its own row `term` is not enough: etcd 3.4 leaves it old. */
export interface KnownLog extends Pick<InitialState, "snapshotIndex" | "snapshotTerm" | "entries"> {
  /** The lineage of the database that a received one replaces. */
  readonly earlier?: readonly Span[];
}

type BoundState = Pick<State, "backend" | "stateMachine">;
type StoreRevisions = Pick<MvccStore, "revision" | "compactRevision">;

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

/** Returns a checksum of the keys and leases, and 0 if there are none. */
function keysChecksum(backend: Backend, { revision, compactRevision }: StoreRevisions): number {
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
 * Leaves out the passwords, because each member of etcd 3.4 stores another hash for the same one. A new password raises
 * the revision of the users.
 */
function setupChecksum(backend: Backend): number {
  const tables = readOnlyTablesOf(backend);
  let sum = 0;
  const add = (bytes: Uint8Array): undefined => void (sum = crc32cUpdate(sum, bytes));
  // etcd stores the first revision of the users, and Quorate only later ones.
  add(tables.auth.get(utf8Encode("authRevision")) ?? Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1));
  add(Uint8Array.of(Number(usesAuthentication(tables))));
  for (const { name, roles } of userRecords(tables.authUsers).all()) add(utf8Encode(JSON.stringify([name, roles])));
  tables.authRoles.range(emptyBytes, undefined, (_name, row) => add(row));
  tables.alarm.range(emptyBytes, undefined, add);
  return sum;
}

/** Returns the checksums of a restored backup. They come from the database, because etcd's tools restore backups too. */
export const originOf = (backend: Backend, store: StoreRevisions): RestoreOrigin => ({
  mark: keysChecksum(backend, store),
  setup: setupChecksum(backend),
});

const risenKey = utf8Encode("risen");

/** Notes for the first start that a restore has taken this revision from the clock, so no client has seen it. */
export function markRisen(backend: Backend, revision: number): void {
  extensionTableOf(backend).put(risenKey, utf8Encode(String(revision)));
}

/** Begins the lineage and the rows of a restored cluster. The start does that, because etcd's tools restore backups too. */
function beginRestored({ backend, stateMachine: { extension, store } }: BoundState, index: LogIndex): void {
  const table = extensionTableOf(backend);
  extension.lineage.beginRestored(index, originOf(backend, store));
  const rows = restoredSettingRows(storedExtensionRows(table));
  for (const { key, value, rank } of rows) extension.put(key, value, rank);
  if (utf8Decode(table.get(risenKey) ?? emptyBytes) === String(store.revision)) table.put(risenKey, emptyBytes);
  else {
    const { key, value } = repeatedRevisionsRow(store.compactRevision);
    extension.put(key, value, 0);
  }
}

/**
 * Reads the bucket. If it is missing or stale, the lineage is rebuilt from the log, as far as the log reaches back.
 */
export function openExtensionState(state: BoundState, clusterId: ClusterId, log: KnownLog): void {
  const { stateMachine, backend } = state;
  const { extension, appliedState } = stateMachine;
  if (extension.open(extensionTableOf(backend), clusterId, stateMachine.stamp)) return;
  const { snapshotIndex, snapshotTerm, entries, earlier = [] } = log;
  extension.lineage = new Lineage(earlier);
  extension.lineage.isChanged = true;
  const applied = entries.filter(({ index }) => index <= appliedState.index);
  if (snapshotTerm === 1 && applied.length === 0 && earlier.length === 0) beginRestored(state, snapshotIndex);
  else extension.lineage.skipTo(snapshotIndex, snapshotTerm);
  for (const entry of applied) {
    // The entries may have gaps, but include the first one of each term.
    const last = extension.lineage.spans.at(-1);
    if (last !== undefined) last.to = entry.index - 1;
    extension.lineage.add(entry, 0);
  }
}
