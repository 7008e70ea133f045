/** Opens the directory of `quorate start`. If it runs no member, the machine first waits for its place in a cluster. */
import { type Disk, invariant } from "@quorate/base";
import { hasWal } from "@quorate/wal";
import { BootError, type BootstrapPlan } from "../data-dir/bootstrap.ts";
import { planWithPeers } from "../data-dir/first-start.ts";
import { makeDurableDirectory } from "../data-dir/log-opening.ts";
import { isDamage, toBootError } from "../data-dir/opening.ts";
import { unfinishedRestore } from "../data-dir/restore.ts";
import { setAside } from "../data-dir/setting-aside.ts";
import type { MemberOptions, MemberPorts, PeersPort } from "../options.ts";
import { readEndedMark } from "./ended-mark.ts";
import { forgetPledge, foundDirectory, isHalfFounded } from "./founding-files.ts";
import { type IdleDirectory, WaitingMachine } from "./waiting-machine.ts";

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
  idle: IdleDirectory,
): Promise<BootstrapPlan | undefined> {
  const { peers } = ports;
  const machine = new WaitingMachine(options, ports, idle, await peers.contacts());
  const listening = await peers.listen(machine);
  try {
    const plan = await planWithPeers(options, ports, machine);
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

/** @param open opens the files of a member. With a plan, it creates them. */
export async function openWithPeers<T>(
  options: MemberOptions,
  ports: Ports,
  open: (plan?: BootstrapPlan) => Promise<T>,
): Promise<T> {
  const { dataDir } = options;
  const { disk } = ports;
  await makeDurableDirectory(disk, dataDir, dataDir);
  const lock = await disk.lockDirectory(dataDir);
  if (lock === undefined) throw new BootError(`--data-dir ${dataDir} is in use by another process`);
  try {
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
    const plan = await awaitPlace(options, ports, idle);
    await forgetPledge(options, disk);
    return await open(plan);
  } finally {
    lock.release();
  }
}
