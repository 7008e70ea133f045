import { decodeMetadata, encodeMetadata } from "@quorate/api";
import { type ClusterId, type Disk, DiskError, equalBytes, hexId, LongStep, type MemberId } from "@quorate/base";
import type { Entry, HardState, Snapshot } from "@quorate/raft";
import { Snapshotter, validSnapshots, Wal, type WalOptions } from "@quorate/wal";
import { BootError, type BootstrapPlan, findRemotes, initialLog } from "../lifecycle/bootstrap.ts";
import { memberIdFor } from "../records/ids.ts";
import { planFirstStart } from "../lifecycle/first-start.ts";
import type { MemberOptions, MemberPorts, RemoteMember } from "../options.ts";

/** An open log with its content. */
export interface OpenedLog {
  readonly wal: Wal;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
  readonly remotes: readonly RemoteMember[];
}

/**
 * Creates a directory below `root` with all missing parents, and syncs their names.
 *
 * Existing directories from `root` downwards are synced too: an earlier start may have been killed after it created
 * them.
 */
export async function makeDurableDirectory(disk: Disk, root: string, path: string): Promise<void> {
  const missing: string[] = [];
  for (let at = path; at !== "" && at !== "." && at !== "/" && disk.info(at) === undefined; at = parentOf(at))
    missing.push(at);
  disk.makeDirectory(path);
  for (const made of missing) await disk.syncDirectory(parentOf(made));
  for (let at = path; ; at = parentOf(at)) {
    const isRoot = at.length <= root.length;
    if (!missing.includes(at)) await syncName(disk, at, !isRoot);
    if (isRoot) return;
  }
}

/**
 * Why a directory above the data directory cannot be synced: we may lack the permission to read it, or the data directory
 * is a mounted disk and the file system above it is read-only, such as squashfs.
 */
const tolerated: readonly string[] = ["EACCES", "EINVAL", "EROFS"];

async function syncName(disk: Disk, path: string, ours: boolean): Promise<void> {
  try {
    await disk.syncDirectory(parentOf(path));
  } catch (error) {
    if (ours || !(error instanceof DiskError) || !tolerated.includes(error.code)) throw error;
  }
}

function parentOf(path: string): string {
  const slash = path.replace(/\/+$/, "").lastIndexOf("/");
  return slash < 0 ? "." : slash === 0 ? "/" : path.slice(0, slash);
}

function walOptions(options: MemberOptions, { logger, clock, observer }: MemberPorts): WalOptions {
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
  options: MemberOptions,
  ports: MemberPorts,
  walDir: string,
  findPlan: () => Promise<BootstrapPlan>,
): Promise<OpenedLog> {
  const needsData = options.restored === true ? "--restored" : options.trustCopy === true ? "--trust-copy" : undefined;
  if (needsData !== undefined) {
    throw new BootError(
      `${needsData} is for a copy of a member's data, but --data-dir ${options.dataDir} has none; check the path, or remove the flag`,
    );
  }
  const plan = await findPlan();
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
  { clock, logger }: MemberPorts,
  what: string,
  read: (onRead: (doneBytes: number, allBytes: number) => void) => T | Promise<T>,
): Promise<T> {
  const step = new LongStep(clock, logger, what, "bytes");
  try {
    return await read((done, all) => step.progress(done, all));
  } finally {
    step.end();
  }
}

export async function reopenLog(
  options: MemberOptions,
  ports: MemberPorts,
  walDir: string,
  snapshotter: Snapshotter,
): Promise<OpenedLog> {
  const { disk, logger } = ports;
  const snapshot = await withProgress(ports, "looking for snapshots in the write-ahead log", (onRead) =>
    snapshotter.load(validSnapshots(disk, walDir, onRead)),
  );
  const from = { index: snapshot?.metadata.index ?? 0, term: snapshot?.metadata.term ?? 0 };
  const found = await withProgress(ports, "reading the write-ahead log", (onRead) =>
    Wal.open(disk, walDir, from, { ...walOptions(options, ports), onRead }),
  );
  const { nodeId: memberId, clusterId } = decodeMetadata(found.metadata);
  logger.log("info", "restarting local member", {
    "cluster-id": hexId(clusterId),
    "local-member-id": hexId(memberId),
    "commit-index": found.hardState.commit,
  });
  const { wal, hardState, entries } = found;
  // Only a log whose first entries were never synced has no term.
  const isUnfinished = snapshot === undefined && hardState.term === 0;
  if (isUnfinished && entries.length === 0 && options.rejoin === true && ports.joiner === undefined) {
    // The first start may have joined a cluster, even with `--initial-cluster-state new`. Then it must not found one now.
    const plan = await planFirstStart(options, ports).catch(() => undefined);
    const isFounder = memberId === memberIdFor(options.advertisePeerUrls, options.initialClusterToken);
    const remotes = plan?.kind === "join" && plan.memberId === memberId ? plan.remotes : undefined;
    if (remotes !== undefined || (!isFounder && options.initialClusterState === "new")) {
      return { wal, memberId, clusterId, hardState, entries, snapshot, remotes: remotes ?? [] };
    }
  }
  if (isUnfinished && options.initialClusterState === "new") {
    try {
      return await finishBootstrap(options, ports, wal, { memberId, clusterId }, entries);
    } catch (error) {
      await wal.close();
      throw error;
    }
  }
  if (isUnfinished && entries.length > 0) {
    await wal.close();
    // With only some of the initial members, it could elect itself.
    throw new BootError(
      `the first start with --data-dir ${options.dataDir} was interrupted; start once more with ` +
        "--initial-cluster-state=new and the same --initial-cluster",
    );
  }
  const isEmpty = snapshot === undefined && entries.length === 0;
  const remotes = isEmpty ? await findRemotes(options, ports, memberId) : [];
  return { wal, memberId, clusterId, hardState, entries, snapshot, remotes };
}

/**
 * Completes the log of a first start that ended before all initial entries were durable. With only some of these
 * entries, the member would start a smaller cluster.
 */
async function finishBootstrap(
  options: MemberOptions,
  ports: MemberPorts,
  wal: Wal,
  { memberId, clusterId }: Pick<OpenedLog, "memberId" | "clusterId">,
  found: readonly Entry[],
): Promise<OpenedLog> {
  const plan = await planFirstStart({ ...options, rejoin: false }, ports);
  if (plan.kind !== "new" || plan.memberId !== memberId) {
    throw new BootError(
      `--data-dir ${options.dataDir} belongs to member ${hexId(memberId)}, which --initial-cluster does not contain`,
    );
  }
  const { entries, hardState } = initialLog(plan.members);
  const isExpected = (entry: Entry, i: number): boolean => {
    const expected = entries[i];
    return expected !== undefined && expected.term === entry.term && equalBytes(expected.data, entry.data);
  };
  if (plan.clusterId !== clusterId || !found.every(isExpected)) {
    throw new BootError(
      `the first start with --data-dir ${options.dataDir} was interrupted, and it had another --initial-cluster; start ` +
        "with that one again, or remove the directory, which contains no data yet",
    );
  }
  wal.append(hardState, entries.slice(found.length));
  await wal.sync();
  return { wal, memberId, clusterId, hardState, entries, snapshot: undefined, remotes: [] };
}
