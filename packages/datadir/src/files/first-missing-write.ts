/**
 * Finds the first write that a log has and a database lacks, by a dry run that changes no file.
 *
 * Suppose that m1 runs etcd 3.4, and has had only a transaction whose comparison failed. etcd 3.4 raises the index of its
 * database only when a key changes, so that database seems to lack the entry. Only the state shows whether an entry
 * writes: a put can be refused too, for its lease, its user or an alarm. The price is one pass over all keys.
 */
import type { Backend } from "@quorate/backend";
import { copyBytes, type Disk, type LogIndex, silentLogger } from "@quorate/base";
import { decodeEntry, decodeHardState, type Entry, EntryType } from "@quorate/raft";
import { parseRaftRequest, RequestKind, type StateMachine } from "@quorate/state";
import { recordsIn, RecordType } from "@quorate/wal";
import { isWriteEntry } from "./client-entries.ts";
import { readOnlyTablesOf, rowsOf } from "./database.ts";
import { loadOffline } from "./offline-apply.ts";

/** Ends the dry run. */
class WriteFound extends Error {}

/** Yields the entries of a log in order, without those that a later leader has replaced. */
function* entriesIn(disk: Disk, walDir: string): Generator<Entry, void> {
  const uncommitted: Entry[] = [];
  for (const { type, data } of recordsIn(disk, walDir)) {
    if (type === RecordType.entry) {
      const entry = decodeEntry(copyBytes(data));
      while ((uncommitted.at(-1)?.index ?? 0) >= entry.index) uncommitted.pop();
      uncommitted.push(entry);
    } else if (type === RecordType.state) {
      const { commit } = decodeHardState(data);
      yield* uncommitted.splice(0, uncommitted.findLastIndex(({ index }) => index <= commit) + 1);
    }
  }
  yield* uncommitted;
}

/** Leases and alarms change only in memory. A change of a key, a user or a role throws `WriteFound`. */
function dryStateOf(backend: Backend): StateMachine {
  const found = (): never => {
    throw new WriteFound();
  };
  const ignored = { put: () => undefined, delete: () => undefined };
  const watched = { put: found, delete: found };
  const stored = readOnlyTablesOf(backend);
  const tables = {
    ...stored,
    alarm: { ...stored.alarm, ...ignored },
    lease: { ...stored.lease, ...ignored },
    meta: { ...stored.meta, ...ignored },
    auth: { ...stored.auth, ...watched },
    authRoles: { ...stored.authRoles, ...watched },
    authUsers: { ...stored.authUsers, ...watched },
  };
  return loadOffline(tables, { ...rowsOf(backend), ...watched, room: found }, silentLogger);
}

/** Returns Infinity if the database has all writes of the log. @throws CorruptError, DiskError, WalError. */
export function firstMissingWrite(backend: Backend, disk: Disk, walDir: string): LogIndex {
  const stateMachine = dryStateOf(backend);
  for (const entry of entriesIn(disk, walDir)) {
    if (entry.type !== EntryType.normal) continue;
    const request = parseRaftRequest(entry.data);
    const { kind } = request;
    if (!isWriteEntry(entry) && kind !== RequestKind.alarm && kind !== RequestKind.leaseRevoke) continue;
    try {
      // The entry may be older than the index of the database.
      stateMachine.apply(stateMachine.appliedState.index + 1, stateMachine.appliedState.term, request, false);
    } catch (error) {
      if (error instanceof WriteFound) return entry.index;
      throw error;
    }
  }
  return Number.POSITIVE_INFINITY;
}
