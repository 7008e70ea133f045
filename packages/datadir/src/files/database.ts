import { Backend, type Bucket, type CheckedPages, type FirstReader } from "@quorate/backend";
import {
  budgets,
  type Clock,
  CorruptError,
  DiskError,
  invariant,
  InvariantError,
  type LogIndex,
  type Scheduler,
  type Term,
  utf8Encode,
} from "@quorate/base";
import { IndexBuilder, mainOf, MvccStore, type RowStore } from "@quorate/mvcc";
import type { ConfState } from "@quorate/raft";
import {
  type BucketName,
  bucketNames,
  decodeV2StoreInParts,
  type MachineOptions,
  StateMachine,
  type StateTable,
  type Tables,
  UnsupportedEntryError,
} from "@quorate/state";
import { CompactionRunner } from "./compaction-runner.ts";
import type { StorageOptions, StoragePorts } from "../options.ts";

/** Returns the tables of a database, one per bucket. Creates missing buckets. */
export function tablesOf(backend: Backend): Tables {
  const { batch } = backend;
  const tables: Partial<Record<BucketName, StateTable>> = {};
  for (const name of bucketNames) {
    const bucket: Bucket = batch.createBucket(utf8Encode(name));
    tables[name] = {
      get: (key) => batch.get(bucket, key),
      put: (key, value) => batch.put(bucket, key, value),
      delete: (key) => {
        batch.delete(bucket, key);
      },
      range: (from, to, visit) => {
        batch.range(bucket, from, to, visit);
      },
    };
  }
  return tables as Tables;
}

/** Returns the tables of a database that is open for reading only. Missing buckets are empty. */
export function readOnlyTablesOf({ batch }: Backend): Tables {
  const refuse = (): never => {
    throw new InvariantError("the database is open for reading only");
  };
  const tables: Partial<Record<BucketName, StateTable>> = {};
  for (const name of bucketNames) {
    const bucket = batch.bucket(utf8Encode(name));
    tables[name] = {
      get: (key) => (bucket === undefined ? undefined : batch.get(bucket, key)),
      put: refuse,
      delete: refuse,
      range: (from, to, visit) => {
        if (bucket !== undefined) batch.range(bucket, from, to, visit);
      },
    };
  }
  return tables as Tables;
}

/** Returns the rows of the key-value history, which are in the bucket `key`. */
export function rowsOf(backend: Backend): RowStore {
  const { batch } = backend;
  const bucket = backend.bucket(utf8Encode("key"));
  return {
    get overflowBytesRead() {
      return batch.overflowBytesRead;
    },
    put: (key, value) => batch.put(bucket, key, value),
    room: (keyBytes, valueBytes) => batch.allocateValue(keyBytes, valueBytes),
    delete: (key) => {
      batch.delete(bucket, key);
    },
    deleteSome: (keys) => batch.deleteSome(bucket, keys),
    get: (key) => batch.get(bucket, key),
    range: (from, to, visit, limit, borrows) => batch.range(bucket, from, to, visit, limit, borrows),
  };
}

export interface State {
  readonly backend: Backend;
  readonly stateMachine: StateMachine;
  readonly compaction: CompactionRunner;
}

/** Callbacks from the storage to its member. */
export interface StorageEvents {
  /** Tells whether an entry is partly applied. Commits of the database then wait if possible. */
  isInEntry?: () => boolean;
  /** Called before the database commits. The callee must finish a partly applied entry first. */
  onBeforeCommit?: () => void;
  onFailure?: (error: unknown) => void;
  /** The database has committed a batch, or accepts writes again after another delay. */
  onCommitted?: () => void;
  onQuotaExceeded?: () => void;
  onClusterVersion?: (version: string) => void;
}

export const machineOptionsOf = (options: StorageOptions, backend: Backend, clock: Clock): MachineOptions => ({
  auth: {
    tokenTtlMs: options.tokenTtlMs ?? 300_000,
    nowMs: () => clock.nowMs(),
    hashPassword: options.hashPassword ?? (() => ""),
  },
  learnersMax: options.learnersMax,
  leaseTtlSecondsMin: leaseTtlSecondsMin(options),
  leaseCheckpointStorage: options.leaseCheckpointStorage,
  quotaBytes: options.quotaBytes,
  txnResponseBytesMax: options.txnResponseBytesMax,
  ...(options.keysAtOnce === undefined ? {} : { keysAtOnce: options.keysAtOnce }),
  databaseSize: () => backend.sizeForQuota(),
});

/** What one pass over a database file has found. */
export interface Scan {
  readonly builder: IndexBuilder;
  readonly checked: CheckedPages | undefined;
}

export const readerFor = (builder: IndexBuilder): FirstReader => ({
  bucket: utf8Encode("key"),
  visit: (key, row) => builder.add(key, row),
});

/** Checks the pages and builds the key index in one pass, unless `scan` has its results. Call `restore` next. */
export async function openState(
  options: StorageOptions,
  ports: StoragePorts,
  path: string,
  events: () => StorageEvents,
  scan?: Scan,
): Promise<State> {
  const builder = scan?.builder ?? new IndexBuilder();
  const { clock, logger, disk } = ports;
  const startedMs = clock.nowMs();
  const backend = await Backend.open(disk, path, {
    clock,
    logger,
    pageCacheBytesMax: options.memory.pageCache,
    journalBytesMax: options.memory.journal,
    batchIntervalMs: options.backendBatchMs,
    batchLimit: options.backendBatchLimit,
    noSync: options.unsafeNoFsync,
    ...(scan === undefined ? { firstReader: readerFor(builder) } : { checked: scan.checked }),
  });
  logger.log("info", "opened backend db", { path, took: `${(clock.nowMs() - startedMs).toFixed(3)}ms` });
  const machineOptions: MachineOptions = {
    ...machineOptionsOf(options, backend, clock),
    onClusterVersion: (version) => events().onClusterVersion?.(version),
    onQuotaExceeded: () => events().onQuotaExceeded?.(),
  };
  try {
    const tables = tablesOf(backend);
    const store = new MvccStore(rowsOf(backend), tables.meta, { logger, builder, hashCompactions: true });
    const stateMachine = new StateMachine(tables, store, machineOptions);
    await ports.scheduler.restore.run(stateMachine.load(), budgets.restore);
    return { backend, stateMachine, compaction: new CompactionRunner(store, clock, options, () => backend.isFull) };
  } catch (error) {
    await backend.close();
    const known = error instanceof UnsupportedEntryError || error instanceof CorruptError || error instanceof DiskError;
    // Only the content of the file can cause other errors here.
    throw known ? error : new CorruptError(path, `a row cannot be read: ${String(error)}`, { cause: error });
  }
}

/** One and a half election timeouts in whole seconds, so that no lease ends during an election. */
function leaseTtlSecondsMin({ electionMs, heartbeatMs }: StorageOptions): number {
  const ticks = Math.floor((3 * Math.floor(electionMs / heartbeatMs)) / 2);
  return Math.ceil((ticks * heartbeatMs) / 1000);
}

/** Returns the newest revision in the database, or 0 if it has no rows. */
export function newestRevision({ batch }: Backend): number {
  // A first start that was interrupted leaves a database without buckets.
  if (batch.bucket(utf8Encode("key")) === undefined) return 0;
  const cursor = batch.cursor(utf8Encode("key"));
  return cursor.last() ? mainOf(cursor.key) : 0;
}

/** Makes the store of `openState` ready, and attaches its keys to their leases. */
export async function restore(
  { stateMachine }: Pick<State, "stateMachine">,
  { scheduler, logger }: StoragePorts,
  check: () => void = () => undefined,
): Promise<void> {
  const job = stateMachine.store.restore();
  invariant(job.step(1), "the opening of the database has left rows out of the index");
  const orphans = await scheduler.restore.run(stateMachine.leases.attachAll(job.leasedKeys()), budgets.restore);
  check();
  if (orphans > 0) logger.log("warn", "failed to attach keys to leases that do not exist", { keys: orphans });
}

/** Calls `restore`, and closes the database if it fails. */
export async function restoreOrClose(state: State, ports: StoragePorts, check: () => void): Promise<State> {
  try {
    check();
    await restore(state, ports, check);
    return state;
  } catch (error) {
    await state.backend.close();
    throw error;
  }
}

/**
 * Completes the state of a database that was received with a snapshot. etcd 3.4 and 3.5 send the members in the v2
 * store of the snapshot.
 */
export async function adoptSnapshot(
  stateMachine: StateMachine,
  scheduler: Scheduler,
  data: Uint8Array,
  index: LogIndex,
  term: Term,
  confState: ConfState,
): Promise<void> {
  const v2 = await scheduler.peers.run(decodeV2StoreInParts(data));
  if (v2 !== undefined) stateMachine.membership.replaceUnlessEqual(v2.members, v2.removed, v2.clusterVersion);
  if (stateMachine.appliedState.index < index) stateMachine.appliedState.advance(index, term);
  stateMachine.membership.adoptConfState(confState);
  stateMachine.appliedState.setConfState(confState);
}
