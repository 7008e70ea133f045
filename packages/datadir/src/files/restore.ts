/**
 * Makes the data directory of a member from a backup.
 *
 * ```
 * <data-dir>/member.restoring/   built here, then renamed to `member`
 *   snap/db                      the backup without its checksum, with the members of the new cluster
 *   snap/<term>-<index>.snap     Raft's snapshot at the last entry
 *   wal/                         one entry for each member of the new cluster
 * ```
 *
 * The rename is the last step, so the directory contains a complete member or none.
 */
import { type AlarmMember, AlarmType, decodeAlarmMember, encodeMetadata } from "@quorate/api";
import {
  type Clock,
  type Disk,
  emptyBytes,
  equalBytes,
  type Logger,
  type MemberId,
  runAtOnce,
  utf8Encode,
} from "@quorate/base";
import { bumpRevision } from "@quorate/mvcc";
import type { Snapshot } from "@quorate/raft";
import {
  Alarms,
  AppliedState,
  dropStoredCheckpoints,
  encodeV2Store,
  ClusterMembership,
  type ExtensionRow,
  newestVersionText,
  parseVersion,
  storedExtensionRows,
  type Tables,
  understands,
  usesAuthentication,
} from "@quorate/state";
import { Snapshotter, Wal } from "@quorate/wal";
import type { Sha256 } from "../options.ts";
import { restoredSettingRows } from "../records/settings.ts";
import { newestRevision, readOnlyTablesOf, rowsOf, tablesOf } from "./database.ts";
import { extensionTableOf, markRisen } from "./extension-bucket.ts";
import { initialLog, type NewCluster } from "./first-log.ts";
import { makeDurableDirectory } from "./log-opening.ts";
import { openOffline } from "./offline.ts";
import { finishOwn, removeFailedRestore, removeOwn, unfinishedRestore } from "./removing.ts";

/** Length of the SHA-256 at the end of a backup. */
const checksumBytes = 32;
/** Sizes of databases are multiples of this number, so the remainder shows whether a backup has a checksum. */
const sectorBytes = 512;
const chunkBytes = 1024 * 1024;
/** A copy is fsynced each time it has grown by this much. */
const syncedBytes = 32 * chunkBytes;

export interface RestorePorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  sha256(): Sha256;
  /** Receives the number of bytes of the backup that were read. */
  onRead?(doneBytes: number, allBytes: number): void;
}

export interface RestoreOptions {
  /** The backup: a database, usually with a SHA-256 at its end. */
  readonly backupPath: string;
  /** Must be empty or not exist. */
  readonly dataDir: string;
  /** Must not exist. Undefined: `<dataDir>/member/wal`. */
  readonly walDir: string | undefined;
  readonly cluster: NewCluster;
  /** The member of `cluster` that gets the directory. */
  readonly memberId: MemberId;
  /** Accepts a backup without a SHA-256, or with a wrong one. */
  readonly skipChecksum: boolean;
  /** Raises the revision by this number and marks all older ones as compacted. 0: changes nothing. */
  readonly bumpRevision: number;
  /** The raised revision itself counts as compacted too, as with etcd's `--mark-compacted`. */
  readonly marksCompacted?: boolean;
  /** The raised revision follows from the clock, so no earlier restore has reached it. */
  readonly isByClock?: boolean;
  /** Removes NOSPACE alarms. Members raise them again if their database is still too large. */
  readonly dropsSpaceAlarms: boolean;
  /** Size of the log's first file. Undefined: `segmentBytesDefault`. */
  readonly walSegmentBytes?: number;
}

/** What an operator should know about a backup before a cluster continues with it. */
export interface BackupContent {
  /** The newest revision. */
  readonly revision: number;
  readonly leases: number;
  readonly alarms: readonly AlarmMember[];
  /**
   * Whether authentication is enabled in the backup. The restored cluster keeps it, with the same users and passwords.
   */
  readonly usesAuthentication: boolean;
  /** The rows of `quoratectl cluster set`, which the restored cluster keeps. */
  readonly settingRows: readonly ExtensionRow[];
}

/** The backup or the target is unsuitable. Nothing was changed. */
export class RestoreError extends Error {
  override readonly name = "RestoreError";
  /** Set if the checksum at the end of the backup is the cause. */
  readonly checksum: "missing" | "wrong" | undefined;

  constructor(message: string, options: ErrorOptions & { readonly checksum?: "missing" | "wrong" } = {}) {
    super(message, options);
    this.checksum = options.checksum;
  }
}

/**
 * Restores a backup to the directory of one member. If it fails, it removes its unfinished work.
 *
 * @throws RestoreError, CorruptError for a damaged database, DiskError.
 */
export async function restoreBackup(options: RestoreOptions, ports: RestorePorts): Promise<void> {
  const { dataDir } = options;
  const { disk } = ports;
  checkTarget(options, disk);
  const isNew = disk.info(dataDir) === undefined;
  try {
    await createMember(options, options, ports);
  } catch (error) {
    removeFailedRestore(disk, options, isNew);
    throw error;
  }
}

function checkTarget({ dataDir, walDir }: RestoreOptions, disk: Disk): void {
  const info = disk.info(dataDir);
  // A restore that was killed leaves an unfinished directory, which nobody needs. A new volume has `lost+found`.
  const isHarmless = (name: string): boolean => name === unfinishedRestore || name === "lost+found";
  const isFree = info === undefined || (info.kind === "directory" && disk.list(dataDir).every(isHarmless));
  if (!isFree) throw new RestoreError(`data-dir "${dataDir}" not empty or could not be read`);
  if (walDir !== undefined && disk.info(walDir) !== undefined) throw new RestoreError(`wal-dir "${walDir}" exists`);
}

/**
 * Reads a whole backup and verifies its SHA-256.
 *
 * @throws RestoreError, DiskError.
 */
export function verifyBackup(backupPath: string, ports: RestorePorts): void {
  const chunks = readDatabase({ backupPath, skipChecksum: false }, ports);
  while (chunks.next().done !== true);
}

/** Returns the end of a sentence about a database that no member of this release could serve. */
export function whyTooNew(tables: Tables): string | undefined {
  for (const text of [new ClusterMembership(tables, 0).clusterVersion, new AppliedState(tables.meta).storageVersion]) {
    const version = parseVersion(text);
    if (version !== undefined && !understands(version))
      return `has the version ${text}, which is too new: ${newestVersionText}`;
  }
  return undefined;
}

/** @throws RestoreError if no member of this release could serve the database. */
function checkVersion(tables: Tables): void {
  const why = whyTooNew(tables);
  if (why !== undefined)
    throw new RestoreError(`the backup ${why}; restore it with etcd, or downgrade its cluster and save another backup`);
}

/**
 * Reads what a backup contains, without its keys.
 *
 * @throws RestoreError if its version is too new, CorruptError for a damaged database, DiskError.
 */
export async function inspectBackup(backupPath: string, ports: RestorePorts): Promise<BackupContent> {
  const backend = await openOffline(backupPath, true, ports);
  const tx = backend.read();
  try {
    const tables = readOnlyTablesOf(backend);
    checkVersion(tables);
    const alarms: AlarmMember[] = [];
    tables.alarm.range(emptyBytes, undefined, (key) => void alarms.push(decodeAlarmMember(key.slice())));
    return {
      revision: newestRevision(backend),
      leases: tx.bucket(utf8Encode("lease")) === undefined ? 0 : tx.count(utf8Encode("lease")),
      alarms,
      usesAuthentication: usesAuthentication(tables),
      settingRows: restoredSettingRows(storedExtensionRows(extensionTableOf(backend))),
    };
  } finally {
    tx.close();
    await backend.close();
  }
}

type Source = Pick<
  RestoreOptions,
  "backupPath" | "skipChecksum" | "bumpRevision" | "marksCompacted" | "isByClock" | "dropsSpaceAlarms"
>;

/** Writes the database, and Raft's snapshot at the last of the first entries. */
async function restoreDatabase(
  snapDir: string,
  cluster: NewCluster,
  source: Source,
  ports: RestorePorts,
): Promise<Snapshot["metadata"]> {
  const { disk, logger } = ports;
  await copyDatabase(source, `${snapDir}/db`, ports);
  const { entries, hardState } = initialLog(cluster.members);
  await rewriteDatabase(`${snapDir}/db`, entries.length, { ...source, cluster }, ports);
  const voters = cluster.members.map((member) => member.id);
  const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const metadata = { index: entries.length, term: hardState.term, confState };
  // Etcd 3.4 and 3.5 read the members from this file. They learn names and versions later.
  const unnamed = cluster.members.map((member) => ({ ...member, name: "" }));
  const data = encodeV2Store({ list: () => unnamed, removed: () => [], clusterVersion: "" });
  await new Snapshotter(disk, snapDir, logger).save({ data, metadata });
  return metadata;
}

/** Creates the folder `member` for one of the first members of a cluster. Without a backup, its store is empty. */
export async function createMember(
  options: Omit<RestoreOptions, keyof Source>,
  source: Source | undefined,
  ports: RestorePorts,
): Promise<void> {
  const { dataDir, cluster, memberId } = options;
  const { disk, logger } = ports;
  const directory = `${dataDir}/${unfinishedRestore}`;
  removeOwn(disk, directory);
  await makeDurableDirectory(disk, dataDir, `${directory}/snap`);
  const metadata = source && (await restoreDatabase(`${directory}/snap`, cluster, source, ports));
  const { entries, hardState } = initialLog(cluster.members);
  const walDir = options.walDir ?? `${directory}/wal`;
  const identity = encodeMetadata({ nodeId: memberId, clusterId: cluster.clusterId });
  const { walSegmentBytes: segmentBytes } = options;
  const wal = await Wal.create(disk, walDir, identity, {
    logger,
    ...(segmentBytes !== undefined && { segmentBytes }),
  });
  try {
    wal.append(hardState, entries);
    await (metadata === undefined ? wal.sync() : wal.saveSnapshot(metadata));
  } finally {
    await wal.close();
  }
  finishOwn(disk, directory, `${dataDir}/member`);
  await disk.syncDirectory(dataDir);
}

/** Turns the database at `path` into a durable backup. */
export async function appendChecksum(path: string, ports: RestorePorts): Promise<void> {
  const hash = ports.sha256();
  for (const chunk of readDatabase({ backupPath: path, skipChecksum: true }, ports)) hash.update(chunk);
  using file = ports.disk.open(path, "write");
  file.writeAt(hash.digest(), file.size());
  await file.sync();
}

/** Copies a backup without its checksum. */
export async function copyDatabase(
  options: Pick<RestoreOptions, "backupPath" | "skipChecksum">,
  target: string,
  ports: RestorePorts,
): Promise<void> {
  const file = ports.disk.open(target, "createNew", 0o600);
  // The disk works while the next part is read and hashed.
  let syncing = Promise.resolve();
  try {
    let end = 0;
    for (const chunk of readDatabase(options, ports)) {
      file.writeAt(chunk, end);
      end += chunk.length;
      if (end % syncedBytes !== 0) continue;
      await syncing;
      syncing = file.sync();
    }
    await syncing;
  } finally {
    await Promise.allSettled([syncing]);
    file.close();
  }
}

/**
 * Reads the database in a backup in chunks, and then verifies the checksum after it. A chunk is valid until the next
 * one is read.
 */
function* readDatabase(
  { backupPath, skipChecksum }: Pick<RestoreOptions, "backupPath" | "skipChecksum">,
  ports: RestorePorts,
): Generator<Uint8Array, void> {
  using backup = ports.disk.open(backupPath, "read");
  const size = backup.size();
  const hasChecksum = size % sectorBytes === checksumBytes;
  if (!hasChecksum && !skipChecksum)
    throw new RestoreError("snapshot missing hash but --skip-hash-check=false", { checksum: "missing" });
  const databaseBytes = hasChecksum ? size - checksumBytes : size;
  const hash = skipChecksum ? undefined : ports.sha256();
  const buffer = new Uint8Array(Math.min(databaseBytes, chunkBytes));
  for (let at = 0; at < databaseBytes;) {
    const chunk = buffer.subarray(0, Math.min(buffer.length, databaseBytes - at));
    if (backup.readAt(chunk, at) < chunk.length) {
      throw new RestoreError(`${backupPath} became shorter while it was read`);
    }
    hash?.update(chunk);
    yield chunk;
    at += chunk.length;
    ports.onRead?.(at, databaseBytes);
  }
  if (hash === undefined) return;
  const found = hash.digest();
  const expected = new Uint8Array(checksumBytes);
  backup.readAt(expected, databaseBytes);
  if (!equalBytes(expected, found)) {
    throw new RestoreError(`expected sha256 [${expected.join(" ")}], got [${found.join(" ")}]`, {
      checksum: "wrong",
    });
  }
}

/** Puts the members of the new cluster into the copy, and makes it durable. */
async function rewriteDatabase(
  path: string,
  index: number,
  {
    cluster,
    bumpRevision: bump,
    marksCompacted,
    isByClock,
    dropsSpaceAlarms,
  }: Source & Pick<RestoreOptions, "cluster">,
  ports: RestorePorts,
): Promise<void> {
  const backend = await openOffline(path, false, ports);
  try {
    const tables = tablesOf(backend);
    checkVersion(tables);
    const membership = new ClusterMembership(tables, 0);
    runAtOnce(membership.load());
    membership.startOver(cluster.members);
    const applied = new AppliedState(tables.meta);
    applied.startOver(index, 1, membership.confState());
    applied.write();
    // Clients may have renewed their leases after the backup.
    runAtOnce(dropStoredCheckpoints(tables.lease));
    if (bump > 0) {
      const latest = newestRevision(backend);
      const { revision, compactRevision } = bumpRevision(rowsOf(backend), tables.meta, latest, bump, marksCompacted);
      if (isByClock === true) markRisen(backend, revision);
      ports.logger.log("info", "bumping latest revision", {
        "latest-revision": latest,
        "bump-amount": bump,
        "new-latest-revision": revision,
      });
      ports.logger.log("info", "marking revision compacted", { revision: compactRevision });
    }
    const alarms = new Alarms(tables.alarm);
    runAtOnce(alarms.load());
    if (dropsSpaceAlarms) {
      for (const { memberId, alarm } of alarms.list(AlarmType.NOSPACE)) alarms.deactivate(memberId, alarm);
    }
  } finally {
    await backend.close();
  }
}
