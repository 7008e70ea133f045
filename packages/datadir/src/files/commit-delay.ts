/**
 * Decides how long the database may wait for its next commit.
 *
 * A commit writes several pages, and needs two fsyncs. Under a light load, it would follow almost each write, although
 * the WAL has that write already. So changes of keys and leases wait for others. All else is rare, and is committed as
 * soon as with etcd: tools and copies that have only the database must find the current members and users in it.
 */
import { type RaftRequest, RequestKind } from "@quorate/state";
import type { StorageOptions } from "../options.ts";

const keyKinds: ReadonlySet<number> = new Set([
  RequestKind.put,
  RequestKind.deleteRange,
  RequestKind.txn,
  RequestKind.leaseGrant,
  RequestKind.leaseRevoke,
  RequestKind.leaseCheckpoint,
  RequestKind.authenticate,
]);

/** The quota sees only committed pages. A batch of keys has at most this size. */
const quotaMarginBytes = 2 * 1024 * 1024;

/** Tells whether a request changes nothing in the database but keys and leases. */
export const changesOnlyKeys = ({ kind, extension }: Pick<RaftRequest, "kind" | "extension">): boolean =>
  extension === undefined && keyKinds.has(kind);

export interface BatchFacts {
  readonly ageMs: number;
  readonly hasOnlyKeys: boolean;
  readonly databaseBytes: number;
}

export const mayCommitLater = (
  { keyBatchMs = 0, quotaBytes }: Pick<StorageOptions, "keyBatchMs" | "quotaBytes">,
  { ageMs, hasOnlyKeys, databaseBytes }: BatchFacts,
): boolean => hasOnlyKeys && ageMs < keyBatchMs && (quotaBytes <= 0 || databaseBytes + quotaMarginBytes < quotaBytes);
