/** Opens the directory of `quorate start`. If it runs no member, the machine first waits for its place in a cluster. */
import { type Disk, DiskError, invariant } from "@quorate/base";
import { hasWal } from "@quorate/wal";
import { BootError, type BootstrapPlan } from "./bootstrap.ts";
import { planWithPeers } from "./first-start.ts";
import { makeDurableDirectory } from "../data-dir/log-opening.ts";
import { isDamage, toBootError } from "../data-dir/opening.ts";
import { unfinishedRestore } from "../data-dir/restore.ts";
import { setAside } from "../data-dir/setting-aside.ts";
import type { MemberOptions, MemberPorts, PeersPort } from "../options.ts";
import { readEndedMark } from "../data-dir/ended-mark.ts";
import { forgetPledge, foundDirectory, isHalfFounded } from "./founding-files.ts";
import { DirectoryChanged, type IdleDirectory, WaitingMachine, type WatchedDirectory } from "./waiting-machine.ts";

type Ports = MemberPorts & { readonly peers: PeersPort };

const empty: IdleDirectory = { condition: "empty", text: "it is empty" };

/** Returns undefined if an ordinary start must judge the directory. */
function idleDirectory(options: MemberOptions, disk: Disk): IdleDirectory | undefined {
  const { dataDir, walDir = `${dataDir}/member/wal`, restored, trustCopy } = options;
  const mark = readEndedMark(disk, dataDir);
  if (mark !== undefined) return { condition: "ended", text: "its cluster has gone on without it", ...mark };
  if (isHalfFounded(options, disk)) return empty;
  const exists = (path: string): boolean => disk.info(path) !== undefined;
  if (exists(walDir) && hasWal(disk, walDir)) return undefined;
  // An ordinary start refuses these, and says why.
  if (restored === true || trustCopy === true || exists(`${dataDir}/${unfinishedRestore}`)) return undefined;
  const snapDir = `${dataDir}/member/snap`;
  if (!exists(snapDir) || disk.list(snapDir).length === 0) return empty;
  const text = `${snapDir} has files, but ${walDir} has no log`;
  if (options.walDir === undefined) return { condition: "damaged", text };
  throw new BootError(`${text}; mount its volume, or move --data-dir away if the log is lost`);
}

/** Notices another volume, and files of a member that come or go. */
function watch(options: MemberOptions, disk: Disk, idle: IdleDirectory): WatchedDirectory {
  const { dataDir, walDir = `${dataDir}/member/wal` } = options;
  const namesIn = (path: string): string[] => (disk.info(path) === undefined ? [] : disk.list(path));
  const look = (): string =>
    JSON.stringify([disk.fileIdentity?.(dataDir), namesIn(walDir), namesIn(`${dataDir}/member/snap`)]);
  const judged = look();
  const hasChanged = (): boolean => {
    try {
      return look() !== judged;
    } catch (error) {
      if (error instanceof DiskError) return true;
      throw error;
    }
  };
  return { ...idle, hasChanged };
}

async function makeRoom(options: MemberOptions, { clock, disk, logger }: Ports, idle: IdleDirectory): Promise<void> {
  const label = `${idle.condition}-${Math.floor(clock.wallMs())}`;
  const obstacle = await setAside(disk, options, label);
  if (obstacle !== undefined) throw new BootError(obstacle);
  const path = `${options.dataDir}/member.aside-${label}`;
  logger.log("warn", "set the old files of this member aside", { reason: idle.text, path });
}

/** @returns the plan for a new log. Undefined if the directory was founded. */
async function awaitPlace(
  options: MemberOptions,
  ports: Ports,
  idle: WatchedDirectory,
): Promise<BootstrapPlan | undefined> {
  const { peers } = ports;
  const machine = new WaitingMachine(options, ports, idle, await peers.contacts());
  const listening = await peers.listen(machine);
  try {
    const plan = await planWithPeers(options, ports, machine);
    if (idle.hasChanged()) throw new DirectoryChanged();
    if (plan.kind === "join") {
      if (idle.condition !== "empty") await makeRoom(options, ports, idle);
      return plan;
    }
    const { pledge } = machine.pledges;
    invariant(pledge?.isDecided === true, "quorate start founds a cluster by itself");
    invariant(idle.condition === "empty", "a new cluster replaces the files of a member");
    await foundDirectory(options, { ...ports, sha256: () => peers.sha256() }, pledge, plan.memberId);
    return undefined;
  } finally {
    await listening.close();
  }
}

/** Opens the files of a member. With a plan, it creates them. */
type Open<T> = (plan?: BootstrapPlan) => Promise<T>;

/** The caller has the lock. @throws DirectoryChanged */
async function openOrWait<T>(options: MemberOptions, ports: Ports, open: Open<T>): Promise<T> {
  const { disk } = ports;
  let idle = idleDirectory(options, disk);
  if (idle?.condition !== "empty") await forgetPledge(options, disk);
  if (idle === undefined) {
    try {
      return await open();
    } catch (error) {
      if (!isDamage(error)) throw error;
      idle = { condition: "damaged", text: toBootError(options, error).message };
    }
  }
  const plan = await awaitPlace(options, ports, watch(options, disk, idle));
  await forgetPledge(options, disk);
  return await open(plan);
}

export async function openWithPeers<T>(options: MemberOptions, ports: Ports, open: Open<T>): Promise<T> {
  const { dataDir } = options;
  const { disk, logger } = ports;
  for (;;) {
    await makeDurableDirectory(disk, dataDir, dataDir);
    // A mount hides the directory that has the lock, so each round takes its own.
    const lock = await disk.lockDirectory(dataDir);
    if (lock === undefined) throw new BootError(`--data-dir ${dataDir} is in use by another process`);
    try {
      return await openOrWait(options, ports, open);
    } catch (error) {
      if (!(error instanceof DirectoryChanged)) throw error;
      logger.log("warn", "the data directory has changed while this machine waited; reading it again", {
        "data-dir": dataDir,
      });
    } finally {
      lock.release();
    }
  }
}
