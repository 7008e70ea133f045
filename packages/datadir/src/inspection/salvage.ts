/** Makes a backup from what is left of a member: a database, a log, or both. It changes neither of them. */
import { type ClusterId, type LogIndex, syncParent, toClusterId } from "@quorate/base";
import type { Entry } from "@quorate/raft";
import { AppliedState, storedExtensionRows } from "@quorate/state";
import { WalSalvage, salvageWal } from "@quorate/wal";
import { isWriteEntry } from "../files/client-entries.ts";
import { readOnlyTablesOf, rowsOf, tablesOf } from "../files/database.ts";
import { extensionTableOf, openExtensionState } from "../files/extension-bucket.ts";
import type { Foreignness } from "../files/foreign-log.ts";
import { applyOffline, loadOffline } from "../files/offline-apply.ts";
import { type OfflinePorts, openOffline } from "../files/offline.ts";
import { judgeLogFor, readDatabasePast } from "../files/pairing.ts";
import { finishOwn, removeOwn } from "../files/removing.ts";
import { appendChecksum, copyDatabase, RestoreError, type RestorePorts } from "../files/restore.ts";
import { isJumpEntry, raiseRevision } from "../files/revision-jump.ts";
import { restoredSettingRows } from "../records/settings.ts";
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
  /** The database and the log come from two restores, which must have had the same backup and the same revision. */
  readonly isRestoredAgain: boolean;
}

/**
 * Applies entries to the database at `path`, and returns its revision.
 *
 * @param clusterId of the log. With it, the backup gets the settings that the entries change.
 * @param jumps the last entry raises the revision.
 */
async function replay(
  { path, clusterId }: { readonly path: string; readonly clusterId: ClusterId | undefined },
  entries: Iterable<Entry>,
  jumps: boolean,
  ports: RestorePorts,
): Promise<number> {
  const backend = await openOffline(path, false, ports);
  try {
    const stateMachine = loadOffline(tablesOf(backend), rowsOf(backend), ports.logger);
    if (clusterId !== undefined) {
      const settings = restoredSettingRows(storedExtensionRows(extensionTableOf(backend)));
      const { index, term } = stateMachine.appliedState;
      openExtensionState({ backend, stateMachine }, clusterId, {
        snapshotIndex: index,
        snapshotTerm: term,
        entries: [],
      });
      // The bucket is stale if etcd has written last. A restore of the database alone would keep its settings too.
      for (const { key, value, rank } of settings) stateMachine.extension.put(key, value, rank);
    }
    await applyOffline(backend, stateMachine, entries);
    return jumps ? await raiseRevision(backend, stateMachine) : stateMachine.store.revision;
  } finally {
    await backend.close();
  }
}

async function foreignnessOfFiles(
  databasePath: string,
  walDir: string,
  ports: OfflinePorts,
): Promise<Foreignness | undefined> {
  const database = await readDatabasePast(databasePath, ports);
  return await judgeLogFor(database, { walDir, databasePath }, ports);
}

/** Counts the writes of clients that a WAL has after its own database. @throws CorruptError, DiskError, WalError. */
export async function countLaterWrites(databasePath: string, walDir: string, ports: OfflinePorts): Promise<number> {
  await using backend = await openOffline(databasePath, true, ports);
  const applied = new AppliedState(readOnlyTablesOf(backend).meta);
  const remains = salvageWal(ports.disk, walDir);
  const { index } = reachOf(logContentOf(remains), applied);
  let count = 0;
  for (const entry of remains.entriesIn(ports.disk, applied.index, index)) if (isWriteEntry(entry)) count += 1;
  return count > 0 && (await foreignnessOfFiles(databasePath, walDir, ports)) !== undefined ? 0 : count;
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
  const replayed = index - applied.index;
  if (replayed > 0 && database?.exported !== undefined && database.exported.revision === database.revision) {
    throw new RestoreError(
      `${databasePath} is an export with revisions that the log would apply a second time; ` +
        `export the backup again with --to-revision ${database.exported.snapshotRevision}`,
    );
  }
  const foreignness =
    replayed > 0 && databasePath !== undefined && walDir !== undefined
      ? await foreignnessOfFiles(databasePath, walDir, ports)
      : undefined;
  if (foreignness === "foreign")
    throw new RestoreError(
      `${databasePath} comes from a restore or from another cluster, and the log in ${walDir} was not written with it`,
    );
  const jumps = [...new Set(remains.snapshots.map((snapshot) => snapshot.index))].filter(
    (at) => applied.index < at && at <= index && remains.entriesIn(disk, at - 1, at).some(isJumpEntry),
  );
  try {
    if (databasePath !== undefined)
      await copyDatabase({ backupPath: databasePath, skipChecksum: true }, partial, ports);
    // Later transactions compare with the raised revisions.
    const target = {
      path: partial,
      clusterId: replayed > 0 && log.clusterId !== undefined ? toClusterId(log.clusterId) : undefined,
    };
    let done = applied.index;
    for (const jump of jumps) {
      await replay(target, remains.entriesIn(disk, done, jump), true, ports);
      done = jump;
    }
    const revision = await replay(target, remains.entriesIn(disk, done, index), false, ports);
    await appendChecksum(partial, ports);
    finishOwn(disk, partial, backupPath);
    await syncParent(disk, backupPath);
    const stranded = remains.terms.countAfter(index);
    return { revision, index, replayed, stranded, isRestoredAgain: foreignness === "restored-again" };
  } finally {
    removeOwn(disk, partial);
  }
}
