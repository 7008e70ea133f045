import { decodeMetadata, encodeMetadata } from "@quorate/api";
import {
  type ClusterId,
  type Disk,
  hexId,
  type LogIndex,
  ProgressLog,
  type MemberId,
  parentDirectory,
  syncParent,
} from "@quorate/base";
import type { Entry, HardState, Snapshot } from "@quorate/raft";
import { logStart, type SkippedEntries, Snapshotter, validSnapshots, Wal, type WalOptions } from "@quorate/wal";
import type { StorageOptions, RemoteMember, StoragePorts } from "../options.ts";
import { type FirstLogPlan, initialLog } from "./first-log.ts";
import { loggedSnapshot } from "./logged-snapshot.ts";
import { isAboutMembers } from "./older-members.ts";

/** A start keeps at most this much of the applied entries. A member that lacks older ones gets a snapshot. */
const appliedBytesMax = 32 * 1024 * 1024;

/** An open log with its content. */
export interface OpenedLog {
  readonly wal: Wal;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  /** Applied entries between `snapshot` and `entries`. Their landmarks include all that are about members. */
  readonly skipped?: SkippedEntries | undefined;
  readonly snapshot: Snapshot | undefined;
  readonly remotes: readonly RemoteMember[];
  /** It starts from the snapshot of a restore, and `bindLog` has not run yet. */
  readonly isUnbound?: boolean;
}

/**
 * Creates a directory below `root` with all missing parents, and fsyncs their names.
 *
 * Existing directories from `root` downwards are fsynced too: an earlier start may have been killed after it created
 * them.
 */
export async function makeDurableDirectory(disk: Disk, root: string, path: string): Promise<void> {
  const missing: string[] = [];
  for (let at = path; at !== "" && at !== "." && at !== "/" && disk.info(at) === undefined; at = parentDirectory(at))
    missing.push(at);
  disk.makeDirectory(path);
  for (const made of missing) await disk.syncDirectory(parentDirectory(made));
  for (let at = path; ; at = parentDirectory(at)) {
    const isRoot = at.length <= root.length;
    if (!missing.includes(at)) await (isRoot ? syncParent(disk, at) : disk.syncDirectory(parentDirectory(at)));
    if (isRoot) return;
  }
}

function walOptions(options: StorageOptions, { logger, clock, observer }: StoragePorts): WalOptions {
  const { walSegmentBytes, walThreadBytesMin, unsafeNoFsync } = options;
  return {
    logger,
    writeObserver: {
      nowMs: () => clock.nowMs(),
      onWrite: (bytes, ms) => observer?.onWalWrite?.(bytes, ms),
    },
    noSync: unsafeNoFsync,
    ...(walSegmentBytes === undefined ? {} : { segmentBytes: walSegmentBytes }),
    ...(walThreadBytesMin === undefined ? {} : { threadBytesMin: walThreadBytesMin }),
  };
}

export async function createLog(
  options: StorageOptions,
  ports: StoragePorts,
  walDir: string,
  plan: FirstLogPlan,
): Promise<OpenedLog> {
  const { memberId, clusterId } = plan;
  ports.logger.log("info", "starting local member", {
    "local-member-id": hexId(memberId),
    "cluster-id": hexId(clusterId),
  });
  const metadata = encodeMetadata({ nodeId: memberId, clusterId });
  const wal = await Wal.create(ports.disk, walDir, metadata, walOptions(options, ports));
  if (plan.kind === "join") {
    const hardState: HardState = { term: 0, vote: 0n as MemberId, commit: 0 };
    return { wal, memberId, clusterId, hardState, entries: [], snapshot: undefined, remotes: plan.remotes };
  }
  const { entries, hardState } = initialLog(plan.members);
  wal.append(hardState, entries);
  await wal.sync();
  return { wal, memberId, clusterId, hardState, entries, snapshot: undefined, remotes: [] };
}

/** Runs `read`, and logs its progress if it takes long. */
async function withProgress<T>(
  { clock, logger }: StoragePorts,
  what: string,
  read: (onRead: (doneBytes: number, allBytes: number) => void) => T | Promise<T>,
): Promise<T> {
  using step = new ProgressLog(clock, logger, what, "bytes");
  return await read((done, all) => step.progress(done, all));
}

/** @param applied the last entry in the database. */
export async function reopenLog(
  options: StorageOptions,
  ports: StoragePorts,
  walDir: string,
  snapshotter: Snapshotter,
  applied: LogIndex,
): Promise<OpenedLog> {
  const { disk, logger } = ports;
  const records = await withProgress(ports, "looking for snapshots in the write-ahead log", (onRead) =>
    validSnapshots(disk, walDir, onRead),
  );
  const withFile = snapshotter.load(records);
  const snapshot = loggedSnapshot(disk, walDir, records, withFile?.metadata ?? logStart) ?? withFile;
  const from = { index: snapshot?.metadata.index ?? 0, term: snapshot?.metadata.term ?? 0 };
  const skips = {
    before: applied,
    bytesMax: Math.min(appliedBytesMax, options.memory.log),
    isLandmark: isAboutMembers,
  };
  const found = await withProgress(ports, "reading the write-ahead log", (onRead) =>
    Wal.open(disk, walDir, from, { ...walOptions(options, ports), onRead, skips }),
  );
  const { nodeId: memberId, clusterId } = decodeMetadata(found.metadata);
  logger.log("info", "restarting local member", {
    "cluster-id": hexId(clusterId),
    "local-member-id": hexId(memberId),
    "commit-index": found.hardState.commit,
  });
  const { wal, hardState, entries, skipped } = found;
  const isUnbound = from.term === 1 && records.filter(({ index }) => index === from.index).length === 1;
  return { wal, memberId, clusterId, hardState, entries, skipped, snapshot, remotes: [], isUnbound };
}
