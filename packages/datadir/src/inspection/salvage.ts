/** Makes a backup from what is left of a member: a database, a log, or both. It changes neither of them. */
import { type LogIndex, runAtOnce, syncParent } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import type { Entry } from "@quorate/raft";
import { AppliedState, StateMachine } from "@quorate/state";
import { WalSalvage, salvageWal } from "@quorate/wal";
import { isWriteEntry } from "../files/client-entries.ts";
import { readOnlyTablesOf, rowsOf, tablesOf } from "../files/database.ts";
import { applyOffline } from "../files/offline-apply.ts";
import { type OfflinePorts, openOffline } from "../files/offline.ts";
import { finishOwn, removeOwn } from "../files/removing.ts";
import { appendChecksum, copyDatabase, RestoreError, type RestorePorts } from "../files/restore.ts";
import { isJumpEntry, raiseRevision } from "../files/revision-jump.ts";
import { readDatabaseFacts } from "./database-facts.ts";
import { forkOf } from "./forks.ts";
import { logContentOf, reachOf } from "./log-facts.ts";

export interface SalvageOptions {
  /** The database of a member, or a backup. Undefined: the log must begin with the first start of its cluster. */
  readonly databasePath: string | undefined;
  readonly walDir: string | undefined;
  /** The new backup. It must not exist. */
  readonly backupPath: string;
}

export interface Salvaged {
  readonly revision: number;
  /** The last entry in the backup. */
  readonly index: LogIndex;
  /** The number of entries that came from the log. */
  readonly replayed: number;
  /** The number of entries in the log that cannot be applied, because earlier ones are missing. */
  readonly stranded: number;
}

const rowsPerStep = 100_000;

/** Applies entries to the database at `path`, and returns its revision. @param jumps the last entry raises the revision. */
async function replay(path: string, entries: readonly Entry[], jumps: boolean, ports: RestorePorts): Promise<number> {
  const backend = await openOffline(path, false, ports);
  try {
    const tables = tablesOf(backend);
    const store = new MvccStore(rowsOf(backend), tables.meta, { logger: ports.logger });
    // A restore replaces the members, and the quota decides only about responses.
    const options = {
      learnersMax: Number.POSITIVE_INFINITY,
      leaseTtlSecondsMin: 2,
      quotaBytes: 0,
      databaseSize: () => 0,
    };
    const stateMachine = new StateMachine(tables, store, options);
    runAtOnce(stateMachine.load());
    const job = store.restore();
    while (!job.step(rowsPerStep));
    runAtOnce(stateMachine.leases.attachAll(job.leasedKeys()));
    await applyOffline(backend, stateMachine, entries);
    return jumps ? await raiseRevision(backend, stateMachine) : store.revision;
  } finally {
    await backend.close();
  }
}

/** Counts the writes of clients that `salvageBackup` would take from a WAL. @throws CorruptError, DiskError. */
export async function countLaterWrites(databasePath: string, walDir: string, ports: OfflinePorts): Promise<number> {
  const backend = await openOffline(databasePath, true, ports);
  try {
    const applied = new AppliedState(readOnlyTablesOf(backend).meta);
    const remains = salvageWal(ports.disk, walDir);
    const { index } = reachOf(logContentOf(remains), applied);
    return remains.entries.filter((entry) => applied.index < entry.index && entry.index <= index && isWriteEntry(entry))
      .length;
  } finally {
    await backend.close();
  }
}

/**
 * Applies all entries that follow the database without a gap, also uncommitted ones, because they may be acknowledged.
 *
 * @throws RestoreError if the parts do not fit together. CorruptError, DiskError, BackendLockedError.
 */
export async function salvageBackup(
  { databasePath, walDir, backupPath }: SalvageOptions,
  ports: RestorePorts,
): Promise<Salvaged> {
  const { disk } = ports;
  const partial = `${backupPath}.part`;
  const taken = [backupPath, partial].find((path) => disk.info(path) !== undefined);
  if (taken !== undefined) throw new RestoreError(`${taken} exists; choose another name`);
  const database = databasePath === undefined ? undefined : await readDatabaseFacts(ports, databasePath);
  const remains = walDir === undefined ? new WalSalvage() : salvageWal(disk, walDir);
  if (walDir !== undefined && remains.last.index === 0) throw new RestoreError(`${walDir} has no entry of a log`);
  const log = logContentOf(remains);
  if (forkOf({ log, database: undefined }, { log: undefined, database }) !== undefined)
    throw new RestoreError(`the log in ${walDir} belongs to another cluster or timeline than ${databasePath}`);
  const applied = database ?? { term: 0, index: 0 };
  const { index } = reachOf(log, applied);
  if (index === 0)
    throw new RestoreError("no log reaches back to an empty store; give a database or a backup that the log continues");
  const entries = remains.entries.filter((entry) => applied.index < entry.index && entry.index <= index);
  if (entries.length > 0 && database?.exported !== undefined && database.exported.revision === database.revision) {
    throw new RestoreError(
      `${databasePath} is an export with revisions that the log would apply a second time; ` +
        `export the backup again with --to-revision ${database.exported.snapshotRevision}`,
    );
  }
  const snapshots = new Set(remains.snapshots.map((snapshot) => snapshot.index));
  try {
    if (databasePath !== undefined)
      await copyDatabase({ backupPath: databasePath, skipChecksum: true }, partial, ports);
    // Later transactions compare with the raised revisions.
    for (const jump of entries.filter((entry) => snapshots.has(entry.index) && isJumpEntry(entry))) {
      await replay(partial, entries.slice(0, entries.indexOf(jump) + 1), true, ports);
    }
    const revision = await replay(partial, entries, false, ports);
    await appendChecksum(partial, ports);
    finishOwn(disk, partial, backupPath);
    await syncParent(disk, backupPath);
    const stranded = remains.entries.filter((entry) => entry.index > index).length;
    return { revision, index, replayed: entries.length, stranded };
  } finally {
    removeOwn(disk, partial);
  }
}
