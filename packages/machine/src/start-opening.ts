/** Opens the data directory in each start mode. Without a member there, the machine first waits to join or bootstrap. */
import { type Disk, DiskError, type FileLock, hexId, invariant } from "@quorate/base";
import { hasWal } from "@quorate/wal";
import {
  handshakeSchema,
  type MemberOptions,
  type MemberPorts,
  type MemberStorage,
  type Reservation,
} from "@quorate/member";
import {
  BootError,
  type BootstrapPlan,
  bootstrapRow,
  discard,
  evictedPeersRows,
  fromJsonValue,
  holdsClientWrite,
  isDamage,
  makeDurableDirectory,
  missingVolume,
  pathsOf,
  prepareDirectory,
  quarantine,
  readRemovalMarker,
  Storage,
  storedMember,
  toBootError,
  unfinishedRestore,
  writeWitnessFile,
} from "@quorate/datadir";
import { checkAttributes } from "./bootstrap.ts";
import { findJoinPlan } from "./first-start.ts";
import { forceNewCluster, forgetForcedCluster } from "./forced-cluster.ts";
import { forgetReservation, bootstrapDirectory, isHalfBootstrapped } from "./init-files.ts";
import { recoverLog } from "./recovered-cluster.ts";
import { type StartPorts, startPortsOf } from "./start-ports.ts";
import { completeLog } from "./unfinished-start.ts";
import {
  DirectoryChanged,
  emptyDirectory,
  type IdleDirectory,
  WaitingMachine,
  type WatchedDirectory,
} from "./waiting-machine.ts";

function leavingDirectory({ handshake, urls }: NonNullable<MemberOptions["leaving"]>): IdleDirectory {
  const leaving = fromJsonValue(handshakeSchema, JSON.parse(handshake));
  const former = { clusterId: leaving.clusterId, id: leaving.id };
  return { condition: "ended", text: "another branch of its cluster has gone on", leaving, former, seedPeers: urls };
}

/** Returns why the directory of `quorate start` runs no member. Undefined if an ordinary start must judge it. */
function idleDirectory(options: MemberOptions, disk: Disk): IdleDirectory | undefined {
  const { dataDir, restored, trustCopy } = options;
  const { walDir, snapDir } = pathsOf(options);
  if (options.leaving !== undefined) return leavingDirectory(options.leaving);
  const marker = readRemovalMarker(disk, dataDir);
  if (marker !== undefined) return { condition: "ended", text: "its cluster has gone on without it", ...marker };
  if (isHalfBootstrapped(options, disk)) return emptyDirectory;
  const unmounted = missingVolume(options, disk);
  if (unmounted !== undefined) throw new BootError(unmounted);
  const exists = (path: string): boolean => disk.info(path) !== undefined;
  if (exists(walDir) && hasWal(disk, walDir)) return undefined;
  // An ordinary start refuses these cases, and says why.
  if (restored === true || trustCopy === true || exists(`${dataDir}/${unfinishedRestore}`)) return undefined;
  if (!exists(snapDir) || disk.list(snapDir).length === 0) return emptyDirectory;
  return { condition: "damaged", text: `${snapDir} has files, but ${walDir} has no log` };
}

/** Adds a check that notices a newly mounted volume, and member files that appear or disappear. */
function watch(options: MemberOptions, { disk, peers }: MemberPorts, idle: IdleDirectory): WatchedDirectory {
  const { walDir, snapDir } = pathsOf(options);
  const namesIn = (path: string): string[] => (disk.info(path) === undefined ? [] : disk.list(path));
  const look = (): string => JSON.stringify([disk.fileIdentity?.(options.dataDir), namesIn(walDir), namesIn(snapDir)]);
  const judged = look();
  const hasChanged = (): boolean => {
    try {
      return look() !== judged || peers?.isOutdated?.() === true;
    } catch (error) {
      if (error instanceof DiskError) return true;
      throw error;
    }
  };
  return { ...idle, hasChanged };
}

async function quarantineOldFiles(
  options: MemberOptions,
  { clock, disk, logger }: MemberPorts,
  idle: IdleDirectory,
): Promise<void> {
  const { removedId } = options;
  const label = removedId !== undefined ? hexId(removedId) : `${idle.condition}-${Math.floor(clock.wallMs())}`;
  const obstacle = await quarantine(disk, options, label);
  if (obstacle !== undefined) throw new BootError(obstacle);
  const path = `${options.dataDir}/member.aside-${label}`;
  logger.log("warn", "quarantined the old files of this member", { reason: idle.text, path });
}

function open(options: MemberOptions, ports: StartPorts, plan?: BootstrapPlan): Promise<MemberStorage> {
  const { recovery } = options;
  return Storage.open(options, ports, {
    plan,
    namesOthers: ports.joiner !== undefined || ports.peers !== undefined || options.initialCluster.size !== 1,
    afterLog: (opened) => completeLog(options, ports, opened),
    afterMembers: async (opened, stateMachine, lastWriteMs) => {
      if (recovery !== undefined) return opened;
      if (options.forceNewCluster === true)
        return await forceNewCluster(options, ports, opened, stateMachine, lastWriteMs);
      await forgetForcedCluster(options, ports);
      return opened;
    },
    // The recovery runs this late because the extension state tells which survivors are standbys.
    afterState: async (opened, stateMachine) =>
      recovery === undefined ? opened : await recoverLog(recovery, ports, opened, stateMachine),
  });
}

/**
 * Opens the directory for etcd's flags or `quorate join`, or returns why it runs no member. `--rejoin` discards a
 * directory that the cluster does not know.
 */
async function judgeWithFlags(options: MemberOptions, ports: StartPorts): Promise<MemberStorage | IdleDirectory> {
  const { disk, logger } = ports;
  if (!(await prepareDirectory(options, ports))) return emptyDirectory;
  if (options.removedId !== undefined) return { condition: "ended", text: "it was removed and added again" };
  const storage = await open(options, ports);
  const { identity, initial, stateMachine } = storage;
  const { loss } = identity.record;
  if (options.rejoin !== true || loss?.isDiscarded !== true) return storage;
  const unapplied = initial.entries.filter(({ index }) => index > initial.applied);
  if (holdsClientWrite(stateMachine, unapplied)) return storage;
  await storage.close();
  logger.log("warn", "--rejoin: discarding the data directory, which holds no write of a client", {
    "data-dir": options.dataDir,
  });
  await discard(disk, options);
  await prepareDirectory(options, ports);
  if (loss.contacts.length > 0) await writeWitnessFile(options, disk, { witnesses: loss.contacts, hasLostData: true });
  return emptyDirectory;
}

/** Opens the directory for `quorate start`, or returns why it runs no member. Damaged files do not fail the start. */
async function judgeWithPeers(options: MemberOptions, ports: StartPorts): Promise<MemberStorage | IdleDirectory> {
  const idle = idleDirectory(options, ports.disk);
  if (idle?.condition !== "empty") await forgetReservation(options, ports.disk);
  try {
    return idle ?? ((await prepareDirectory(options, ports)) ? await open(options, ports) : emptyDirectory);
  } catch (error) {
    if (!isDamage(error)) throw error;
    return { condition: "damaged", text: toBootError(options, error).message };
  }
}

/** @returns the plan for a new log. The reservation if `quorate init` has bootstrapped the directory. */
async function awaitJoinPlan(
  options: MemberOptions,
  ports: StartPorts,
  idle: IdleDirectory,
): Promise<BootstrapPlan | Reservation> {
  const { peers } = ports;
  const machine = new WaitingMachine(options, ports, watch(options, ports, idle));
  try {
    const plan = await findJoinPlan(options, ports, machine);
    if (plan.kind === "join" || peers === undefined) {
      if (idle.condition !== "empty") await quarantineOldFiles(options, ports, idle);
      return plan;
    }
    const reservation = machine.reservations?.reservation;
    invariant(reservation?.isDecided === true, "quorate start bootstraps a cluster by itself");
    invariant(idle.condition === "empty", "a new cluster replaces the files of a member");
    await bootstrapDirectory(options, { ...ports, sha256: () => peers.sha256() }, reservation, plan.memberId);
    return reservation;
  } finally {
    await machine.close();
  }
}

/** Locks the data directory for `quorate start`. The other start modes lock only the WAL, as etcd does. */
async function lockWithPeers({ dataDir }: MemberOptions, disk: Disk): Promise<FileLock> {
  await makeDurableDirectory(disk, dataDir, dataDir);
  const lock = await disk.lockDirectory(dataDir);
  if (lock === undefined) throw new BootError(`--data-dir ${dataDir} is in use by another process`);
  return lock;
}

/**
 * Opens the member, after a wait for its cluster if the directory has none. Each call takes the lock again, because a
 * new mount hides the locked directory.
 *
 * @throws DirectoryChanged
 */
async function openOrWait(options: MemberOptions, ports: StartPorts): Promise<MemberStorage> {
  const hasPeers = ports.peers !== undefined;
  const lock = hasPeers ? await lockWithPeers(options, ports.disk) : undefined;
  try {
    const found = await (hasPeers ? judgeWithPeers : judgeWithFlags)(options, ports);
    if (found instanceof Storage) return found;
    const plan = await awaitJoinPlan(options, ports, found);
    if (ports.peers?.memory !== undefined) ports.peers.memory.removed = undefined;
    await forgetReservation(options, ports.disk);
    // These flags were about the files that are quarantined now.
    const fresh = found.condition === "empty" ? options : { ...options, restored: false, trustCopy: false };
    if (hasPeers || found.condition !== "empty") await prepareDirectory(fresh, ports);
    if ("kind" in plan) return await open(fresh, ports, plan);
    return await open(
      { ...options, bootstrapRows: [bootstrapRow, ...evictedPeersRows(plan.evictedPeers ?? [])] },
      ports,
    );
  } finally {
    lock?.release();
  }
}

/** Opens or creates the files of a member. It may wait for other machines. @throws BootError with one line for the operator. */
export async function openMember(options: MemberOptions, ports: MemberPorts): Promise<MemberStorage> {
  checkAttributes(options);
  try {
    const stored = options.isNameDefault === true ? await storedMember(options, ports) : undefined;
    return await openOrWait(stored?.name ? { ...options, name: stored.name } : options, startPortsOf(options, ports));
  } catch (error) {
    if (!(error instanceof DirectoryChanged) || ports.peers?.isOutdated !== undefined)
      throw toBootError(options, error);
    ports.logger.log("warn", error.message, { "data-dir": options.dataDir });
    return await openMember({ ...options, removedId: undefined, leaving: undefined }, ports);
  }
}
