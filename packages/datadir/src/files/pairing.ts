/** Gathers the facts for `foreign-log.ts`, and acts on its verdict. It reads before a start changes the files. */
import { decodeMetadata } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import {
  type Disk,
  InvariantError,
  type LogIndex,
  parentDirectory,
  runAtOnce,
  silentLogger,
  utf8Encode,
} from "@quorate/base";
import { checkRevisionKey, storedCompactRevision } from "@quorate/mvcc";
import { decodeEntry, decodeHardState, type Entry, EntryType } from "@quorate/raft";
import {
  AppliedState,
  ClusterMembership,
  ExtensionState,
  markOfEntry,
  parseRaftRequest,
  RequestKind,
  type Span,
  storedStamp,
} from "@quorate/state";
import { decodeSnapshotRecord, recordsIn, RecordType, Snapshotter } from "@quorate/wal";
import { isClientEntry } from "./client-entries.ts";
import { newestRevision, readOnlyTablesOf, type State } from "./database.ts";
import { extensionTableOf } from "./extension-bucket.ts";
import { firstMissingWrite } from "./first-missing-write.ts";
import {
  type DatabasePast,
  fitsHead,
  type Foreignness,
  foreignnessOf,
  headEntries,
  type LogPast,
} from "./foreign-log.ts";
import type { OpenedLog } from "./log-opening.ts";
import { type OfflinePorts, openOffline } from "./offline.ts";
import { isJumpEntry } from "./revision-jump.ts";

/** Tells whether a database has keys, leases, users or roles. */
export const hasWrittenRows = ({ batch }: Backend): boolean =>
  ["key", "lease", "authUsers", "authRoles"]
    .map((name) => utf8Encode(name))
    .some((name) => batch.bucket(name) !== undefined && batch.cursor(name).last());

/** A damaged row would look like the revision of another cluster. @throws CorruptError */
function checkNewestRow({ batch }: Backend): void {
  const name = utf8Encode("key");
  const cursor = batch.bucket(name) === undefined ? undefined : batch.cursor(name);
  if (cursor?.last() === true) checkRevisionKey(cursor.key);
}

function pastOf(backend: Backend, modifiedMs: number): DatabasePast {
  const tables = readOnlyTablesOf(backend);
  const membership = new ClusterMembership(tables, Number.POSITIVE_INFINITY);
  runAtOnce(membership.load());
  const members = membership.list();
  const { index, term } = new AppliedState(tables.meta);
  checkNewestRow(backend);
  const revision = Math.max(1, newestRevision(backend), storedCompactRevision(tables.meta));
  const table = extensionTableOf(backend);
  const stamp = storedStamp(table);
  const extension = new ExtensionState(() => false);
  const isCurrent = stamp !== undefined && extension.open(table, stamp.clusterId, { index, term, revision });
  return {
    index,
    term,
    revision,
    hasContent: membership.clusterVersion !== "" || hasWrittenRows(backend),
    memberIds: members.map(({ id }) => id),
    isUnpublished: members.length > 0 && members.every(({ clientUrls }) => clientUrls.length === 0),
    stamp: stamp && { ...stamp, spans: isCurrent ? extension.lineage.spans : undefined },
    modifiedMs,
  };
}

/** Takes no lock. Undefined if the reading fails: the caller then opens the database, and says why. */
async function maybeRead<T>(
  path: string,
  { disk, clock }: OfflinePorts,
  read: (backend: Backend) => T,
): Promise<T | undefined> {
  try {
    await using backend = await openOffline(path, true, { disk, clock, logger: silentLogger });
    return read(backend);
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    return undefined;
  }
}

/** Reads a few rows. Undefined if that fails. */
export const readDatabasePast = (path: string, ports: OfflinePorts): Promise<DatabasePast | undefined> =>
  maybeRead(path, ports, (backend) => pastOf(backend, ports.disk.info(path)?.modifiedMs ?? 0));

/** Collects `LogPast` from the records, and keeps no entry. */
class LogScan {
  ids: ReturnType<typeof decodeMetadata> | undefined;
  readonly found = {
    bootstrapEnd: 0,
    restoredAt: 0,
    isBound: false,
    snapshotIndex: 0,
    hasJump: false,
    commit: 0,
    lastIndex: 0,
    firstClientIndex: Number.POSITIVE_INFINITY,
    firstPutIndex: Number.POSITIVE_INFINITY,
    head: new Map<LogIndex, Pick<Span, "term" | "mark">>(),
  };
  #uncommitted: (Pick<Span, "term" | "mark"> & { readonly index: LogIndex })[] = [];

  add(type: RecordType, data: Uint8Array): void {
    if (type === RecordType.metadata) this.ids ??= decodeMetadata(data);
    else if (type === RecordType.entry) this.#onEntry(decodeEntry(data));
    else if (type === RecordType.state) this.#onCommit(decodeHardState(data).commit);
    else if (type === RecordType.snapshot) this.#onSnapshot(decodeSnapshotRecord(data));
  }

  #onEntry(entry: Entry): void {
    const { found } = this;
    const { index, term, type, data } = entry;
    found.lastIndex = index;
    if (term === 1) found.bootstrapEnd = index;
    if (index <= headEntries) {
      this.#uncommitted = this.#uncommitted.filter((earlier) => earlier.index < index);
      this.#uncommitted.push({ index, term, mark: markOfEntry(entry) });
    }
    if (type !== EntryType.normal) return;
    found.hasJump ||= isJumpEntry(entry);
    if (index >= found.firstPutIndex || !isClientEntry(entry)) return;
    found.firstClientIndex = Math.min(found.firstClientIndex, index);
    const { kind } = parseRaftRequest(data);
    if (kind === RequestKind.put || kind === RequestKind.txn) found.firstPutIndex = index;
  }

  #onCommit(commit: LogIndex): void {
    this.found.commit = commit;
    if (this.#uncommitted.length === 0) return;
    for (const entry of this.#uncommitted) if (entry.index <= commit) this.found.head.set(entry.index, entry);
    this.#uncommitted = this.#uncommitted.filter(({ index }) => index > commit);
  }

  #onSnapshot({ index, term }: Pick<Entry, "index" | "term">): void {
    const { found } = this;
    if (term > 1) {
      found.snapshotIndex = Math.max(found.snapshotIndex, index);
      // A received snapshot replaces them.
      this.#uncommitted = [];
    } else if (term === 1) {
      found.isBound ||= found.restoredAt === index;
      found.restoredAt = index;
      found.bootstrapEnd = Math.max(found.bootstrapEnd, index);
    }
  }
}

/** Reads the log until `lastIndex` is committed. Undefined if it is missing or damaged, which the caller then finds. */
function readLogPast(disk: Disk, walDir: string, snapDir: string, lastIndex: LogIndex): LogPast | undefined {
  try {
    const scan = new LogScan();
    for (const { type, data } of recordsIn(disk, walDir)) {
      scan.add(type, data);
      if (scan.found.commit >= lastIndex) break;
    }
    const { ids, found } = scan;
    const names = disk.list(walDir);
    const newest = names.findLast((name) => name.endsWith(".wal"));
    return (
      ids && {
        ...found,
        memberId: ids.nodeId,
        clusterId: ids.clusterId,
        hasReceived: new Snapshotter(disk, snapDir).findDb(found.snapshotIndex) !== undefined,
        // etcd leaves the next segment, and Quorate its marker.
        wasInterrupted: names.some((name) => name.endsWith(".tmp")),
        modifiedMs: disk.info(`${walDir}/${newest}`)?.modifiedMs ?? 0,
      }
    );
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    return undefined;
  }
}

/** Returns undefined unless the log was written with another database than this one. */
export async function judgeLogFor(
  database: DatabasePast | undefined,
  { walDir, databasePath }: { readonly walDir: string; readonly databasePath: string },
  ports: OfflinePorts,
): Promise<Foreignness | undefined> {
  if (database === undefined || database.index === 0) return undefined;
  const { disk } = ports;
  const snapDir = parentDirectory(databasePath);
  const head = readLogPast(disk, walDir, snapDir, headEntries);
  if (head === undefined || fitsHead(database, head)) return undefined;
  const log = readLogPast(disk, walDir, snapDir, Number.POSITIVE_INFINITY);
  if (log === undefined) return undefined;
  const verdictWith = (firstPutIndex: LogIndex): Foreignness | undefined =>
    foreignnessOf(database, { ...log, firstPutIndex });
  const verdict = foreignnessOf(database, log);
  // The dry run reads all keys, so it runs only if the verdict depends on it.
  if (verdict === verdictWith(Number.POSITIVE_INFINITY)) return verdict;
  const missing = await maybeRead(databasePath, ports, (backend) => firstMissingWrite(backend, disk, walDir));
  return verdictWith(Math.max(log.firstPutIndex, missing ?? 0));
}

/** Tells whether a restore has written the log in `walDir`, and no leader has added to it. */
export function isUnusedRestoredLog(disk: Disk, walDir: string, snapDir: string): boolean {
  const log = readLogPast(disk, walDir, snapDir, headEntries);
  return log !== undefined && log.restoredAt > 0 && log.commit === log.restoredAt;
}

/** Commits the database of a restore with its stamp, and then binds the log to it. Call this before the member runs. */
export async function bindLog(
  { wal, snapshot, isUnbound }: OpenedLog,
  { backend, stateMachine }: State,
): Promise<void> {
  if (isUnbound !== true || snapshot === undefined) return;
  stateMachine.appliedState.write();
  stateMachine.extension.write(stateMachine.stamp);
  await backend.commit();
  await wal.saveSnapshot(snapshot.metadata);
}
