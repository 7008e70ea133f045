/** Finds the writes that this member has, and another timeline lacks. */
import { decodeCommitted, readDeleteRangeRequest, readPutRequest, readTxnRequest, type TxnRequest } from "@quorate/api";
import { crc32cUpdate, emptyBytes, type LogIndex, utf8Decode } from "@quorate/base";
import { decodeKeyValue, revisionBound } from "@quorate/mvcc";
import type { Entry } from "@quorate/raft";
import { isByOperator, parseRaftRequest, RequestKind } from "@quorate/state";
import { isWriteEntry, lastCommonRevision, readOnlyTablesOf, rowsOf } from "@quorate/datadir";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { DivergentWrites } from "../../peer-rpc/branch.ts";
import type { CoreContext } from "../../core-context.ts";
import { hasDivergentWrites, forkPointOf } from "../handshake/divergence.ts";

const shown = { keys: 10, keyBytes: 100, rows: 1000 } as const;

const keysOfTxn = ({ success, failure }: TxnRequest): Uint8Array[] =>
  [...success, ...failure].flatMap((one) => (one.requestPut ?? one.requestDeleteRange)?.key ?? []);

function keysOfEntry({ data }: Entry): Uint8Array[] {
  const { kind, body } = parseRaftRequest(data);
  if (kind === RequestKind.put) return [decodeCommitted(readPutRequest, body).key];
  if (kind === RequestKind.deleteRange) return [decodeCommitted(readDeleteRangeRequest, body).key];
  return kind === RequestKind.txn ? keysOfTxn(decodeCommitted(readTxnRequest, body)) : [];
}

/** Returns the first keys that were changed after `revision`, and then those of `unapplied`. */
export function keysAfter(
  { storage }: CoreContext,
  revision: number,
  unapplied: readonly Entry[],
): Omit<DivergentWrites, "count"> {
  const keys = new Set<string>();
  const add = (key: Uint8Array): boolean => {
    // The row of a revision jump has no key.
    if (key.length > 0) keys.add(utf8Decode(key.subarray(0, shown.keyBytes)));
    return keys.size <= shown.keys;
  };
  const from = revisionBound(revision + 1);
  const to = revisionBound(Number.MAX_SAFE_INTEGER);
  const rows = rowsOf(storage.backend).range(from, to, (_key, row) => add(decodeKeyValue(row).key), shown.rows);
  for (const key of unapplied.slice(0, shown.keys).flatMap(keysOfEntry)) add(key);
  const hasMoreKeys = keys.size > shown.keys || rows >= shown.rows || unapplied.length > shown.keys;
  return { keys: [...keys].slice(0, shown.keys), hasMoreKeys };
}

export const keysText = ({ keys, hasMoreKeys }: Omit<DivergentWrites, "count">): string =>
  keys.length === 0
    ? ""
    : ` (keys ${keys.map((key) => JSON.stringify(key)).join(", ")}${hasMoreKeys ? " and more" : ""})`;

export function writesText({ count, isOnlyOfKeys }: DivergentWrites): string {
  const writes = count === 1 ? "1 write" : `${count || "no"} writes`;
  return isOnlyOfKeys === true
    ? `an unknown number of changes to users, roles or leases, and ${writes} of keys`
    : writes;
}

/** Counts the applied revisions after `common`, without those that a jump has left out. */
function revisionsAfter({ spans, applied, revision }: Handshake, common: number): number {
  const appliedSpans = spans.filter(({ from }) => from <= applied);
  let count = 0;
  let before = Math.max(1, common);
  for (const [at, span] of appliedSpans.entries()) {
    const after = Math.max(before, appliedSpans[at + 1]?.revision ?? revision);
    if (!isByOperator(span)) count += after - before;
    before = after;
  }
  return count;
}

/** Returns the last revision that `old` shares with the backup from which `restored` comes, if that is of its cluster. */
function sharedWithBackup({ branch: { ancestor } }: Handshake, old: Handshake): number | undefined {
  if (ancestor?.clusterId !== old.clusterId) return undefined;
  const missed = ancestor.recoveries.filter(({ mark }) => !old.spans.some((span) => span.mark === mark));
  const further = old.spans.filter(
    (span) => span.term > 1 && isByOperator(span) && !ancestor.recoveries.some(({ mark }) => mark === span.mark),
  );
  return Math.min(ancestor.revision, old.revision, ...[...missed, ...further].map(({ revision }) => revision));
}

function commonRevision(own: Handshake, other: Handshake, at: LogIndex): number {
  if (own.clusterId === other.clusterId) return at <= 1 ? 0 : lastCommonRevision(own, other, at);
  return sharedWithBackup(own, other) ?? sharedWithBackup(other, own) ?? 0;
}

function accessSum({ storage }: CoreContext): number {
  const { authUsers, authRoles } = readOnlyTablesOf(storage.backend);
  let sum = Number(storage.stateMachine.auth.isEnabled);
  for (const table of [authUsers, authRoles])
    table.range(emptyBytes, undefined, (_name, row) => void (sum = crc32cUpdate(sum, row)));
  return sum >>> 0;
}

/**
 * Returns the writes that `own` has and `other` lacks. It counts revisions, and writes that are not applied yet.
 * Changes of leases and users have no revision, so within one cluster any divergent write makes the count at least 1.
 */
export function divergentWritesOf(context: CoreContext, own: Handshake, other: Handshake): DivergentWrites {
  const access = accessSum(context);
  if (!hasDivergentWrites(own, other)) return { count: 0, keys: [], hasMoreKeys: false, isOnlyOfKeys: false, access };
  const { node } = context;
  const at = forkPointOf(own, other);
  const common = commonRevision(own, other, at);
  const unapplied = node.entriesAfter(Math.max(own.applied, node.firstIndex - 1, at - 1)).filter(isWriteEntry);
  const listed = keysAfter(context, common, unapplied);
  const isOnlyOfKeys = own.clusterId !== other.clusterId;
  // `revisionsAfter` misses the writes that were restored from a backup, because they have no entries in this log. So
  // between two clusters, the count is at least the number of listed keys.
  const least = isOnlyOfKeys ? listed.keys.length : 1;
  return { ...listed, isOnlyOfKeys, access, count: Math.max(least, revisionsAfter(own, common) + unapplied.length) };
}
