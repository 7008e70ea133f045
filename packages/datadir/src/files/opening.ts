import { shellCommand, shellWord } from "@quorate/api";
import { BackendLockedError } from "@quorate/backend";
import {
  type ClusterId,
  CorruptError,
  CorruptRowError,
  type Disk,
  DiskError,
  hexId,
  invariant,
  type Logger,
  type LogIndex,
  type MemberId,
  type Term,
} from "@quorate/base";
import { type ConfState, confStateText, type InitialState, type Snapshot } from "@quorate/raft";
import { type MemberRecord, parseVersion, StateMachine, understands, UnsupportedEntryError } from "@quorate/state";
import { hasWal, type SkippedEntries, Snapshotter, Wal, WalError } from "@quorate/wal";
import type { StorageOptions, RemoteMember, StoragePorts } from "../options.ts";
import { BootError } from "./boot-error.ts";
import { openState, restore, type State, type StorageEvents } from "./database.ts";
import { diskErrorText } from "./disk-error-text.ts";
import type { FirstLogPlan } from "./first-log.ts";
import { forgetIdentity, IdentityFile, publishedDisk } from "./identity-file.ts";
import { createLog, makeDurableDirectory, type OpenedLog, reopenLog } from "./log-opening.ts";
import { loggedMembers, type LoggedState, loggedState, possibleMemberships } from "./logged-state.ts";
import { alignOlderMembers } from "./older-members.ts";
import { type KnownLog, openExtensionState } from "./extension-bucket.ts";
import { type DatabaseFiles, openReceivedDatabase } from "./received-database.ts";
import { unfinishedRestore } from "./removing.ts";
import { finishJump, unfinishedJump } from "./revision-jump.ts";
import type { OfflinePorts } from "./offline.ts";
import { adviseSelf } from "./own-machine.ts";
import { bindLog, isUnusedRestoredLog, judgeLogFor, readDatabasePast } from "./pairing.ts";

export interface StorageParts {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly wal: Wal;
  readonly identity: IdentityFile;
  readonly initial: InitialState;
  readonly logged: LoggedState;
  readonly appliedTerm: Term;
  readonly remotes: readonly RemoteMember[];
  readonly ports: StoragePorts;
  readonly snapshotter: Snapshotter;
  /** The Raft snapshot from which the member starts. */
  readonly snapshot: Snapshot | undefined;
  readonly skipped?: SkippedEntries | undefined;
  readonly databasePath: string;
  readonly state: State;
}

/** The hooks that a start runs while the files are opened. Each returns the log with the entries that it has added. */
export interface OpeningSteps {
  /** The plan for a new log. Undefined if the directory has a log. */
  readonly plan: FirstLogPlan | undefined;
  /** The command line names other machines. */
  readonly namesOthers: boolean;
  /** `quorate recover` has caused this start. */
  readonly isRecovering: boolean;
  afterLog(opened: OpenedLog): Promise<OpenedLog>;
  /** The members are known, and the keys are not read yet. @param lastWriteMs when the log was written last. */
  afterMembers(opened: OpenedLog, stateMachine: StateMachine, lastWriteMs: number): Promise<OpenedLog>;
  afterState(opened: OpenedLog, stateMachine: StateMachine): Promise<OpenedLog>;
}

export function pathsOf({
  dataDir,
  walDir,
}: Pick<StorageOptions, "dataDir" | "walDir">): Record<"walDir" | "snapDir" | "databasePath", string> {
  const snapDir = `${dataDir}/member/snap`;
  return { walDir: walDir ?? `${dataDir}/member/wal`, snapDir, databasePath: `${snapDir}/db` };
}

/** Returns the directory of the log if it lies in the data directory, although `--wal-dir` names another one. */
export function misplacedWalDir(
  { dataDir, walDir }: Pick<StorageOptions, "dataDir" | "walDir">,
  disk: Disk,
): string | undefined {
  const inner = `${dataDir}/member/wal`;
  return walDir !== undefined && !hasWal(disk, walDir) && hasWal(disk, inner) ? inner : undefined;
}

/** Returns a text for the operator if `misplacedWalDir` finds a log. */
export function misplacedLog(directories: Pick<StorageOptions, "dataDir" | "walDir">, disk: Disk): string | undefined {
  const { walDir, snapDir } = pathsOf(directories);
  const inner = misplacedWalDir(directories, disk);
  if (inner === undefined) return undefined;
  const found = `--wal-dir ${walDir} has no log; the log lies in ${inner}`;
  const step = `move its files into ${walDir}, or start without --wal-dir`;
  if (isUnusedRestoredLog(disk, inner, snapDir)) return `${found}, because the restore ran without --wal-dir; ${step}`;
  return `${found}; ${step}; but if this member has already run with --wal-dir, that log is outdated, so mount the volume of ${walDir}`;
}

/** Returns the steps for a database whose log was not written with it. */
function pairingAdvice(options: StorageOptions, disk: Disk): string {
  const { walDir, snapDir } = pathsOf(options);
  const inner = `${options.dataDir}/member/wal`;
  if (options.walDir !== undefined && isUnusedRestoredLog(disk, inner, snapDir))
    return `the log of the restore lies in ${inner}; move the files in ${walDir} away and keep them, and move those of ${inner} there`;
  const moved = options.walDir === undefined ? "data directory" : "data directory and --wal-dir";
  const restore =
    options.seedPeers === undefined
      ? `restore the whole directory of each with \`quorateutl snapshot restore\`${options.walDir === undefined ? "" : " and --wal-dir"}`
      : "start the machines, and run `quorate init --from BACKUP`";
  const hasOthers = options.seedPeers !== undefined || options.initialCluster.size > 1;
  const rejoin = hasOthers
    ? `, or if the other members have a quorum, ${adviseSelf(options, "move-away", "rejoin")}`
    : "";
  return (
    `to restore the cluster, stop all members, move the ${moved} of each away, ${restore}; ` +
    `to go on without the restore, put the former database back${rejoin}`
  );
}

/**
 * Refuses a restored database next to a log that was not written with it. That is no damage which `quorate start` may
 * repair: each member in turn would join the old cluster again, and the restore would be undone without an error.
 *
 * @returns the last entry in the database, or 0 if it cannot be read. @throws BootError
 */
export async function checkPairing(options: StorageOptions, ports: OfflinePorts): Promise<LogIndex> {
  const paths = pathsOf(options);
  const database = await readDatabasePast(paths.databasePath, ports);
  if ((await judgeLogFor(database, paths, ports)) === undefined) return database?.index ?? 0;
  throw new BootError(
    `--data-dir: ${paths.databasePath} comes from a restore or from another cluster, and the log in ${paths.walDir} ` +
      `was not written with it; nothing was changed; ${pairingAdvice(options, ports.disk)}`,
  );
}

/** Returns whether the directory has a log. @throws BootError if it has none, and must not get a new one. */
export function checkDirectory(options: StorageOptions, disk: Disk): boolean {
  const { walDir, databasePath } = pathsOf(options);
  const hasLog = disk.info(walDir) !== undefined && disk.list(walDir).some((name) => name.endsWith(".wal"));
  const hadDatabase = (disk.info(databasePath)?.size ?? 0) > 0;
  const misplaced = misplacedLog(options, disk);
  if (misplaced !== undefined) throw new BootError(misplaced);
  if (!hasLog && hadDatabase) {
    throw new BootError(
      `--data-dir: ${databasePath} exists, but ${walDir} has no log; if the log is on another volume, mount it; otherwise ${damageAdvice(options)}`,
    );
  }
  // With --wal-dir, an unfinished restore may have created the log already.
  if (!hadDatabase && disk.info(`${options.dataDir}/${unfinishedRestore}`) !== undefined) {
    throw new BootError(
      `--data-dir: a restore of a backup to ${options.dataDir} did not finish; ` +
        `${hasLog ? `remove ${walDir} and ` : ""}run 'quorateutl snapshot restore' again`,
    );
  }
  if (!hasLog && options.forceNewCluster === true) {
    throw new BootError(`--force-new-cluster needs the data of a member, but --data-dir ${options.dataDir} has none`);
  }
  const needsData = options.restored === true ? "--restored" : options.trustCopy === true ? "--trust-copy" : undefined;
  if (!hasLog && needsData !== undefined) {
    throw new BootError(
      `${needsData} is for a copy of a member's data, but --data-dir ${options.dataDir} has none; check the path, or remove the flag`,
    );
  }
  return hasLog;
}

/** Like `checkDirectory`, and creates the folders of a member. Call it before `Storage.open`. */
export async function prepareDirectory(options: StorageOptions, ports: StoragePorts): Promise<boolean> {
  const hasLog = checkDirectory(options, ports.disk);
  await makeDurableDirectory(ports.disk, options.dataDir, pathsOf(options).snapDir);
  if (!hasLog) await forgetIdentity(options, ports);
  return hasLog;
}

/**
 * Opens log, database and Raft snapshot of a data directory, and checks that they match.
 *
 * @param make creates the storage from its parts. Its `events` then receive the callbacks of the database.
 */
export async function openStorage<T extends { readonly events: StorageEvents }>(
  options: StorageOptions,
  ports: StoragePorts,
  steps: OpeningSteps,
  make: (parts: StorageParts) => T,
): Promise<T> {
  const { disk, logger } = ports;
  const { plan } = steps;
  const { walDir, snapDir, databasePath } = pathsOf(options);
  const snapshotter = new Snapshotter(disk, snapDir, logger, {
    nowMs: () => ports.clock.nowMs(),
    onSync: (what, ms) => ports.observer?.onSnapshotSync?.(what, ms),
  });
  const applied = plan === undefined ? await checkPairing(options, ports) : 0;
  const lastWriteMs = plan === undefined ? lastWriteIn(disk, walDir) : 0;
  let opened =
    plan === undefined
      ? await reopenLog(options, ports, walDir, snapshotter, applied)
      : await createLog(options, ports, walDir, plan);
  let state: State | undefined;
  let storage: T | undefined;
  try {
    // From here on, no other process uses the directory.
    const files = { options, ports, snapshotter, databasePath, events: () => storage?.events ?? {} };
    if (plan === undefined)
      opened = await steps.afterLog(opened).catch((error: unknown) => refuseLog(files, opened, error));
    await snapshotter.removeTemporary();
    state = await openState(options, ports, databasePath, files.events);
    state = await reconcile(files, opened, state);
    let { stateMachine } = state;
    alignOlderMembers(stateMachine, opened.snapshot, knownLog(opened).entries, options.learnersMax);
    adoptStoredConfState(opened, stateMachine, logger);
    const members = loggedMembers(opened, stateMachine);
    const recorded = members.find(({ id }) => id === opened.memberId);
    if (recorded !== undefined) checkOwner(options, recorded, steps.namesOthers || members.length > 1);
    checkClusterVersion(options, possibleMemberships(opened, stateMachine).at(-1)?.clusterVersion ?? "");
    opened = await steps.afterMembers(opened, stateMachine, lastWriteMs);
    await restore(state, ports);
    openExtensionState(state, opened.clusterId, knownLog(opened));
    await bindLog(opened, state);
    opened = await steps.afterState(opened, stateMachine);
    const jump = unfinishedJump(opened);
    if (jump !== undefined && stateMachine.appliedState.index <= jump.index) {
      opened = await finishJump(files, opened, state, jump);
      await state.backend.close();
      state = await openState(options, ports, databasePath, files.events);
      ({ stateMachine } = state);
      adoptStoredConfState(opened, stateMachine, logger);
      await restore(state, ports);
      openExtensionState(state, opened.clusterId, knownLog(opened));
    }
    await snapshotter.removeNewer(opened.snapshot?.metadata.index ?? 0);
    const { initial, appliedTerm } = initialState(opened, stateMachine);
    const logged = loggedState(opened, stateMachine);
    const identity = await IdentityFile.open(options, ports, {
      isRecovering: steps.isRecovering,
      walDir,
      isBlank: (initial.entries.at(-1)?.term ?? initial.snapshotTerm) <= 1,
      published: publishedDisk(logged, opened.memberId),
    });
    storage = make({
      identity,
      ...opened,
      initial,
      logged,
      appliedTerm,
      ports,
      snapshotter,
      databasePath,
      state,
    });
    return storage;
  } catch (error) {
    await closeAll(state, opened);
    throw error;
  }
}

/**
 * Damage at the beginning of a log looks like an interrupted first start, and the advice for that would lose data. So
 * this throws the mismatch with the database if there is one, and `error` otherwise.
 */
async function refuseLog(files: DatabaseFiles, opened: OpenedLog, error: unknown): Promise<never> {
  const { options, ports, databasePath, events } = files;
  if (error instanceof BootError && (ports.disk.info(databasePath)?.size ?? 0) > 0) {
    const state = await openState(options, ports, databasePath, events);
    try {
      await reconcile(files, opened, state);
    } finally {
      await state.backend.close();
    }
  }
  throw error;
}

async function closeAll(state: State | undefined, { wal }: OpenedLog): Promise<void> {
  try {
    await state?.backend.close();
  } finally {
    await wal.close();
  }
}

/** Returns when the newest file of the log was written. */
function lastWriteIn(disk: Disk, walDir: string): number {
  const times = disk.list(walDir).map((name) => disk.info(`${walDir}/${name}`)?.modifiedMs ?? 0);
  return Math.max(0, ...times);
}

/** The log and the database do not fit together. */
class MismatchError extends BootError {}

/** Tells whether a start has failed because of the content of its files, so that each further one fails too. */
export const isDamage = (error: unknown): boolean =>
  error instanceof MismatchError ||
  error instanceof CorruptError ||
  (error instanceof WalError && ["missing", "gap", "snapshot"].includes(error.code));

/**
 * Checks that the database matches the Raft snapshot and the log. An older database is accepted if the log has the
 * missing entries, or if a newer database was received with the snapshot.
 */
async function reconcile(files: DatabaseFiles, opened: OpenedLog, current: State): Promise<State> {
  const { databasePath } = files;
  let state = current;
  const snapshotIndex = opened.snapshot?.metadata.index ?? 0;
  if (opened.snapshot !== undefined && state.stateMachine.appliedState.index < snapshotIndex) {
    await current.backend.close();
    const received = await openReceivedDatabase(files, opened.snapshot);
    if (received === undefined) {
      throw new MismatchError(
        `database file (${databasePath} index ${current.stateMachine.appliedState.index}) does not match with snapshot ` +
          `(index ${snapshotIndex}), and no database was received with the snapshot (--data-dir); ${damageAdvice(files.options)}`,
      );
    }
    state = received;
  }
  const lastIndex = opened.entries.at(-1)?.index ?? snapshotIndex;
  if (state.stateMachine.appliedState.index > lastIndex) {
    throw new MismatchError(
      `database file (${databasePath}) has index ${state.stateMachine.appliedState.index}, but the log ends at ${lastIndex}: ` +
        `acknowledged entries are lost from the log (--data-dir); ${damageAdvice(files.options, state.stateMachine.membership.list().length)}`,
    );
  }
  return state;
}

/**
 * Checks that the data directory belongs to this member. The name or a URL may change, but not both.
 *
 * A restore without flags makes one member named `default`, which Kubernetes' manual then starts with its usual flags.
 * That is safe if the directory and the flags both have one member. If the flags name other machines, those have
 * probably restored the same backup, and each would serve a cluster of its own. With `--force-new-cluster`, the
 * operator asks for just that, and with this directory.
 *
 * @param hasOthers the flags or the directory name other machines. @throws BootError
 */
export function checkOwner(
  options: StorageOptions,
  recorded: Pick<MemberRecord, "id" | "name" | "peerUrls">,
  hasOthers: boolean,
): void {
  if (options.forceNewCluster === true || !hasOthers) return;
  if (recorded.name === "" || recorded.name === options.name) return;
  if (recorded.peerUrls.some((url) => options.advertisePeerUrls.includes(url))) return;
  throw new BootError(
    `--data-dir ${options.dataDir} belongs to member ${hexId(recorded.id)} named "${recorded.name}" with peer URLs ` +
      `${recorded.peerUrls.join(",")}, not to --name ${options.name}; to continue this member at other URLs, ` +
      adviseSelf(options, { clause: `start with --name ${shellWord(recorded.name)}` }, "update-url"),
  );
}

/** Refuses a cluster version above this member's version, because this member could not read all entries. */
function checkClusterVersion(options: StorageOptions, clusterVersion: string): void {
  const cluster = parseVersion(clusterVersion);
  if (cluster === undefined || understands(cluster)) return;
  throw new BootError(
    `invalid downgrade; server version is lower than determined cluster version: ${options.serverVersion} is lower than ` +
      `${clusterVersion} of --data-dir ${options.dataDir}`,
  );
}

function knownLog({ snapshot, skipped, entries }: OpenedLog): KnownLog {
  const { index: snapshotIndex = 0, term: snapshotTerm = 0 } = snapshot?.metadata ?? {};
  return { snapshotIndex, snapshotTerm, entries: [...(skipped?.landmarks ?? []), ...entries] };
}

function initialState(opened: OpenedLog, stateMachine: StateMachine): { initial: InitialState; appliedTerm: Term } {
  const { snapshot, skipped, entries, hardState } = opened;
  const { index: snapshotIndex = 0, term: snapshotTerm = 0 } = skipped?.last ?? snapshot?.metadata ?? {};
  const { appliedState, membership } = stateMachine;
  invariant(appliedState.index >= (skipped?.last.index ?? 0), "the start has skipped entries that the database lacks");
  const applied = Math.max(snapshotIndex, appliedState.index);
  const fromDatabase = appliedState.index >= snapshotIndex && appliedState.index > 0;
  const empty: ConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const confState = fromDatabase ? membership.confState() : (snapshot?.metadata.confState ?? empty);
  const entry = entries.find(({ index }) => index === applied);
  const appliedTerm = entry?.term ?? (applied === snapshotIndex ? snapshotTerm : appliedState.term);
  return { initial: { hardState, confState, snapshotIndex, snapshotTerm, entries, applied }, appliedTerm };
}

/**
 * Completes the members by the stored configuration of Raft, which alone knows the halves of a joint one. It is outdated
 * after etcd's tools have restored a backup, and after etcd 3.4 has changed members.
 */
function adoptStoredConfState(
  { snapshot }: OpenedLog,
  { appliedState, membership }: StateMachine,
  logger: Logger,
): void {
  const stored = appliedState.confState;
  if (stored === undefined) return;
  const isAtSnapshot = snapshot !== undefined && snapshot.metadata.index >= appliedState.index;
  membership.adoptConfState(isAtSnapshot ? snapshot.metadata.confState : stored);
  const [was, is] = [stored, membership.confState()].map(confStateText);
  if (was === is) return;
  appliedState.setConfState(membership.confState());
  logger.log("warn", "the stored Raft configuration is outdated, as after a restore; using the list of members", {
    stored: was,
    used: is,
  });
}

type Directories = Pick<StorageOptions, "dataDir"> & Partial<Pick<StorageOptions, "walDir" | "initialCluster">>;

/**
 * Returns the advice for damaged files. A start cannot know whether this directory is the last one with the data, so
 * the advice names doctor, which compares it with the others.
 *
 * @param members the number of members. The default comes from the flags, because damaged files may not tell it.
 */
function damageAdvice(options: Directories, members = options.initialCluster?.size ?? 1): string {
  const { dataDir, walDir } = options;
  const words = ["quorateutl", "doctor", dataDir, ...(walDir === undefined ? [] : ["--wal-dir", walDir])];
  const doctor = `keep the directory, and run \`${shellCommand(...words)}\`, which tells how to get the data back`;
  if (members <= 1) return doctor;
  return `${doctor}; only if the other members have a quorum and hold the data, ${adviseSelf(options, "move-away", "rejoin")}`;
}

/** Converts an expected error of a start to a `BootError` that names the data directory or file. */
export function toBootError(options: Directories, error: unknown): Error {
  if (error instanceof BootError) return error;
  if (error instanceof BackendLockedError || (error instanceof WalError && error.code === "locked")) {
    return new BootError(`--data-dir ${options.dataDir} is in use by another process: ${error.message}`, {
      cause: error,
    });
  }
  if (error instanceof WalError) {
    const advice = error.code === "exists" || error.code === "closed" ? "" : `; ${damageAdvice(options)}`;
    return new BootError(`${error.message} (--data-dir)${advice}`, { cause: error });
  }
  if (error instanceof DiskError) {
    return new BootError(`--data-dir ${options.dataDir}: ${diskErrorText(error)}`, { cause: error });
  }
  if (error instanceof UnsupportedEntryError) {
    return new BootError(`--data-dir ${options.dataDir}: ${error.message}`, { cause: error });
  }
  if (error instanceof CorruptError) {
    // Errors about rows name only the bucket, not the file.
    const file = error instanceof CorruptRowError ? `${options.dataDir}/member/snap/db: ` : "";
    return new BootError(`${file}${error.message} (--data-dir); ${damageAdvice(options)}`, { cause: error });
  }
  return error instanceof Error ? error : new Error(String(error));
}
