/** Work on the database of a stopped member: hash, defragmentation, and migration to another storage version. */
import { Backend, type BackendOptions } from "@quorate/backend";
import {
  type Clock,
  type Disk,
  InvariantError,
  type Logger,
  ProgressLog,
  silentLogger,
  utf8Encode,
} from "@quorate/base";
import { type KvHash, MvccStore } from "@quorate/mvcc";
import { type Entry, EntryType } from "@quorate/raft";
import {
  AppliedState,
  clusterVersionText,
  compareMinor,
  newestClusterVersion,
  parseRaftRequest,
  parseVersion,
  RequestKind,
  type SemanticVersion,
} from "@quorate/state";
import { logStart, readWal, skipAll, validSnapshots } from "@quorate/wal";
import { newestRevision, rowsOf, tablesOf } from "./database.ts";
import { defragmentAndLog } from "./defragmentation.ts";

const pageCacheBytesMax = 64 * 1024 * 1024;
const rowsPerStep = 100_000;

export interface OfflinePorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** How long to wait for another process that uses the database. Undefined: a reader takes no lock. */
  readonly lockWaitMs?: number;
}

/**
 * Opens a database that no member uses. All changes are committed together when it is closed.
 *
 * @param checks see `BackendOptions`.
 */
export function openOffline(
  path: string,
  readOnly: boolean,
  ports: OfflinePorts,
  checks: Pick<BackendOptions, "isFlat" | "firstReader"> = {},
): Promise<Backend> {
  const { disk, clock, logger, lockWaitMs } = ports;
  return Backend.open(disk, path, {
    clock,
    logger,
    pageCacheBytesMax,
    batchIntervalMs: 1_000_000,
    batchLimit: Number.POSITIVE_INFINITY,
    growBytes: 0,
    readOnly,
    ...checks,
    ...(lockWaitMs !== undefined && { lockWaitMs }),
  });
}

/**
 * Computes the hash of all keys up to `revision` in a database or a backup. 0 means the newest revision. Does not change
 * the file.
 *
 * @returns the hash, or why there is none at this revision.
 * @throws CorruptError, DiskError, BackendLockedError.
 */
export async function hashOfFile(
  path: string,
  revision: number,
  ports: OfflinePorts,
): Promise<KvHash | "compacted" | "future"> {
  const backend = await openOffline(path, true, ports);
  const progress = new ProgressLog(ports.clock, ports.logger, "hashing the keys", "revisions");
  try {
    const meta = utf8Encode("meta");
    const readOnlyMeta = {
      get: (name: Uint8Array) => backend.batch.get(meta, name),
      put: () => {
        throw new InvariantError("the database is open for reading only");
      },
    };
    const store = new MvccStore(rowsOf(backend), readOnlyMeta, { logger: silentLogger });
    const restoring = store.restore();
    const newest = newestRevision(backend);
    while (!restoring.step(rowsPerStep)) progress.progress(restoring.revision, newest);
    const job = store.hashByRev(revision);
    if ("kind" in job) return job.kind;
    for (;;) {
      const hash = job.step(rowsPerStep);
      if (hash !== undefined) return hash;
      progress.progress(newest, newest);
    }
  } finally {
    progress.end();
    await backend.close();
  }
}

/**
 * Defragments the database of a stopped member.
 *
 * @throws CorruptError, DiskError, NoSpaceError, BackendLockedError.
 */
export async function defragmentFile(path: string, ports: OfflinePorts): Promise<void> {
  const backend = await openOffline(path, false, ports);
  try {
    await defragmentAndLog(backend, ports);
  } finally {
    await backend.close();
  }
}

/** The data directory cannot get the storage version that was asked for. Nothing was changed. */
export class MigrationError extends Error {
  override readonly name = "MigrationError";
}

/** Returns the oldest version that understands all entries since the last snapshot. */
function versionOfLog(disk: Disk, walDir: string): SemanticVersion {
  const from = validSnapshots(disk, walDir).at(-1) ?? logStart;
  const isLandmark = ({ type, data }: Entry): boolean =>
    type === EntryType.normal && parseRaftRequest(data).kind === RequestKind.downgradeVersionTest;
  const { entries, skipped } = readWal(disk, walDir, from, { ...skipAll, isLandmark });
  const isNew = [...(skipped?.landmarks ?? []), ...entries].some(isLandmark);
  return { major: 3, minor: isNew ? 6 : 5, patch: 0 };
}

function checkMigration(
  current: SemanticVersion | undefined,
  target: SemanticVersion,
  dataDir: string,
  disk: Disk,
): void {
  if (current === undefined) throw new MigrationError("missing term information");
  for (const version of [target, current]) {
    if (compareMinor(version, newestClusterVersion) <= 0) continue;
    const text = clusterVersionText(version);
    throw new MigrationError(`cannot create migration plan: version ${JSON.stringify(text)} is not supported`);
  }
  if (compareMinor(target, current) >= 0) return;
  const log = versionOfLog(disk, `${dataDir}/member/wal`);
  if (compareMinor(target, log) >= 0) return;
  throw new MigrationError(
    `cannot downgrade storage, WAL contains newer entries, as the target version (${clusterVersionText(target)}) is ` +
      `lower than the version (${clusterVersionText(log)}) detected from WAL logs`,
  );
}

/**
 * Converts the database of a stopped member to the storage version of `target`, at least 3.5.
 *
 * @param force changes the version although the check fails.
 * @returns whether it was changed.
 * @throws MigrationError, CorruptError, DiskError, BackendLockedError.
 */
export async function migrateStorage(
  dataDir: string,
  target: SemanticVersion,
  force: boolean,
  ports: OfflinePorts,
): Promise<boolean> {
  const { disk, logger } = ports;
  const backend = await openOffline(`${dataDir}/member/snap/db`, false, ports);
  try {
    const applied = new AppliedState(tablesOf(backend).meta);
    // A database of etcd 3.4 has no known storage version.
    const current = parseVersion(applied.knownStorageVersion);
    if (current !== undefined && compareMinor(current, target) === 0) return false;
    try {
      checkMigration(current, target, dataDir, disk);
    } catch (error) {
      if (!force || !(error instanceof MigrationError)) throw error;
      logger.log("warn", "the storage version is changed although a check failed", { error: error.message });
    }
    const text = clusterVersionText(target);
    applied.setStorageVersion(text);
    applied.write();
    await backend.commit();
    logger.log("info", "updated storage version", { "new-storage-version": text });
    return true;
  } finally {
    await backend.close();
  }
}
