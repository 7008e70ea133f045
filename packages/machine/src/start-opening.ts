/** The phases `opening` and `waiting-for-cluster`: `openDirectory`, and without a member `awaitAdmission` and `openAdmitted`. */
import { type Disk, DiskError, type FileLock, hexId, invariant } from "@quorate/base";
import { hasWal } from "@quorate/wal";
import type { MemberOptions, MemberPorts, MemberStorage } from "@quorate/member";
import {
  BootError,
  type FirstLogPlan,
  bootstrapRow,
  discard,
  evictedPeersRows,
  holdsClientWrite,
  isDamage,
  makeDurableDirectory,
  missingVolume,
  pathsOf,
  prepareDirectory,
  quarantine,
  readRemovalMarker,
  Storage,
  toBootError,
  unfinishedRestore,
  writeWitnessFile,
} from "@quorate/datadir";
import { checkAttributes } from "./bootstrap.ts";
import { findFirstLogPlan } from "./admission-loop.ts";
import { forceNewCluster, forgetForcedCluster } from "./forced-cluster.ts";
import { forgetReservation, bootstrapDirectory, isHalfBootstrapped } from "./init-files.ts";
import { initialMachineState, type MachineEvent, type MachineMemory } from "./machine-state.ts";
import { recoverLog } from "./recovered-cluster.ts";
import { type StartCause, startPortsOf } from "./start-ports.ts";
import { completeLog } from "./unfinished-start.ts";
import {
  type Admission,
  emptyDirectory,
  type Vacancy,
  type Opening,
  type VacantDirectory,
} from "./vacant-directory.ts";
import { WaitingMachine, type WatchedDirectory } from "./waiting-machine.ts";

/** Returns why the directory of `quorate start` runs no member. Undefined if an ordinary start must judge it. */
function vacancyOf({ options, ports: { disk }, cause }: Opening): Vacancy | undefined {
  const { dataDir, restored, trustCopy } = options;
  const { walDir, snapDir } = pathsOf(options);
  if (cause.kind === "leaving-branch") {
    const { handshake: leaving, urls: seedPeers } = cause;
    const former = { clusterId: leaving.clusterId, id: leaving.id };
    return { condition: "ended", text: "another branch of its cluster has gone on", leaving, former, seedPeers };
  }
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
function watch({ options, ports: { disk }, vacancy }: VacantDirectory, isOutdated: () => boolean): WatchedDirectory {
  const { walDir, snapDir } = pathsOf(options);
  const namesIn = (path: string): string[] => (disk.info(path) === undefined ? [] : disk.list(path));
  const look = (): string => JSON.stringify([disk.fileIdentity?.(options.dataDir), namesIn(walDir), namesIn(snapDir)]);
  const judged = look();
  const hasChanged = (): boolean => {
    try {
      return look() !== judged || isOutdated();
    } catch (error) {
      if (error instanceof DiskError) return true;
      throw error;
    }
  };
  return { ...vacancy, hasChanged };
}

async function quarantineOldFiles({ options, ports, cause, vacancy }: VacantDirectory): Promise<void> {
  const { clock, disk, logger } = ports;
  const label =
    cause.kind === "added-again" ? hexId(cause.removedId) : `${vacancy.condition}-${Math.floor(clock.wallMs())}`;
  const obstacle = await quarantine(disk, options, label);
  if (obstacle !== undefined) throw new BootError(obstacle);
  const path = `${options.dataDir}/member.aside-${label}`;
  logger.log("warn", "quarantined the old files of this member", { reason: vacancy.text, path });
}

function open({ options, ports, cause }: Opening, plan?: FirstLogPlan): Promise<MemberStorage> {
  const recovery = cause.kind === "recovery" ? cause.recovery : undefined;
  return Storage.open(options, ports, {
    plan,
    namesOthers: ports.mode.kind !== "flags" || options.initialCluster.size !== 1,
    isRecovering: cause.kind === "recovery",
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
async function openUnlessDiscarded(opening: Opening): Promise<MemberStorage | Vacancy> {
  const { options, ports, cause } = opening;
  const { disk, logger } = ports;
  if (!(await prepareDirectory(options, ports))) return emptyDirectory;
  if (cause.kind === "added-again") return { condition: "ended", text: "it was removed and added again" };
  const storage = await open(opening);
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
async function openUnlessVacant(opening: Opening): Promise<MemberStorage | Vacancy> {
  const { options, ports } = opening;
  const vacancy = vacancyOf(opening);
  if (vacancy?.condition !== "empty") await forgetReservation(options, ports.disk);
  try {
    return vacancy ?? ((await prepareDirectory(options, ports)) ? await open(opening) : emptyDirectory);
  } catch (error) {
    if (!isDamage(error)) throw error;
    return { condition: "damaged", text: toBootError(options, error).message };
  }
}

/** Locks the data directory for `quorate start`. The other start modes lock only the WAL, as etcd does. */
async function lockDirectory({ dataDir }: MemberOptions, disk: Disk): Promise<FileLock> {
  await makeDurableDirectory(disk, dataDir, dataDir);
  const lock = await disk.lockDirectory(dataDir);
  if (lock === undefined) throw new BootError(`--data-dir ${dataDir} is in use by another process`);
  return lock;
}

/**
 * Opens the member in the data directory, if it has one. Each call takes the lock again, because a new mount hides the
 * locked directory.
 *
 * @throws BootError with one line for the operator.
 */
export async function openDirectory(
  options: MemberOptions,
  ports: MemberPorts,
  cause: StartCause,
): Promise<MemberStorage | VacantDirectory> {
  checkAttributes(options);
  const opening = { options, ports: startPortsOf(options, ports), cause };
  const hasPeers = ports.mode.kind === "start";
  let lock: FileLock | undefined;
  try {
    if (hasPeers) lock = await lockDirectory(options, ports.disk);
    const found = await (hasPeers ? openUnlessVacant(opening) : openUnlessDiscarded(opening));
    if (!(found instanceof Storage)) return { ...opening, vacancy: found, lock };
    lock?.release();
    return found;
  } catch (error) {
    lock?.release();
    throw toBootError(options, error);
  }
}

/** Quarantines the old files, or creates those that `quorate init` has planned. */
async function acceptPlan(
  directory: VacantDirectory,
  machine: WaitingMachine,
  plan: FirstLogPlan,
): Promise<Admission["plan"]> {
  const { options, ports, vacancy } = directory;
  const { mode } = ports;
  if (plan.kind === "join" || mode.kind !== "start") {
    if (vacancy.condition !== "empty") await quarantineOldFiles(directory);
    return plan;
  }
  const reservation = machine.reservations?.reservation;
  invariant(reservation?.isDecided === true, "quorate start bootstraps a cluster by itself");
  invariant(vacancy.condition === "empty", "a new cluster replaces the files of a member");
  await bootstrapDirectory(options, { ...ports, sha256: () => mode.peers.sha256() }, reservation, plan.memberId);
  return reservation;
}

/**
 * Waits until a cluster or `quorate init` admits the machine, or until its directory changes.
 *
 * @param isOutdated tells whether the settings no longer fit the machine, which counts as such a change.
 * @throws BootError with one line for the operator.
 */
export async function awaitAdmission(
  directory: VacantDirectory,
  memory: MachineMemory,
  isOutdated: () => boolean,
): Promise<Extract<MachineEvent, { kind: "admitted" | "directory-changed" }>> {
  const { options, ports, lock } = directory;
  try {
    const machine = new WaitingMachine(options, ports, watch(directory, isOutdated), memory);
    try {
      const plan = await findFirstLogPlan(options, ports, machine);
      if (plan.kind !== "reopen")
        return { kind: "admitted", admission: { directory, plan: await acceptPlan(directory, machine, plan) } };
    } finally {
      await machine.close();
    }
    lock?.release();
    return { kind: "directory-changed", removed: machine.removed };
  } catch (error) {
    lock?.release();
    throw toBootError(options, error);
  }
}

/** Creates or opens the files of the admitted member. @throws BootError with one line for the operator. */
export async function openAdmitted({ directory, plan }: Admission): Promise<MemberStorage> {
  const { options, ports, vacancy, lock } = directory;
  try {
    await forgetReservation(options, ports.disk);
    // These flags were about the files that are quarantined now.
    const fresh = vacancy.condition === "empty" ? options : { ...options, restored: false, trustCopy: false };
    if (ports.mode.kind === "start" || vacancy.condition !== "empty") await prepareDirectory(fresh, ports);
    if ("kind" in plan) return await open({ ...directory, options: fresh }, plan);
    const bootstrapRows = [bootstrapRow, ...evictedPeersRows(plan.evictedPeers ?? [])];
    return await open({ ...directory, options: { ...options, bootstrapRows } });
  } catch (error) {
    throw toBootError(options, error);
  } finally {
    lock?.release();
  }
}

/** Takes these three steps once, for tests and for the crash explorer. Their directories do not change during a wait. */
export async function openMember(options: MemberOptions, ports: MemberPorts): Promise<MemberStorage> {
  const found = await openDirectory(options, ports, { kind: "process-start" });
  if (found instanceof Storage) return found;
  const event = await awaitAdmission(found, initialMachineState.memory, () => false);
  invariant(event.kind === "admitted", "the directory has changed during the wait");
  return await openAdmitted(event.admission);
}
