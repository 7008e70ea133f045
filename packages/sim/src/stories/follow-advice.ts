/** Does what `quorateutl doctor` advises for the directories of all members, and checks that no write is dropped. */
import { isRecoverable, type Remedy, remedyFor, withoutMissing } from "@quorate/api";
import {
  type DirectoryHolder,
  type DirectoryInspection,
  holdersOf,
  inspectDirectory,
  salvageBackup,
} from "@quorate/datadir";
import { restoredFiles } from "../faults/backups.ts";
import { check } from "../invariants/violation.ts";
import { simulateInit, simulateRecover } from "./commands.ts";
import type { Judge } from "./judge.ts";
import { holds, type StoryMachine, newPast } from "./machine.ts";
import { addMember, idAt, listOf, removeMember } from "./operator.ts";
import { followPrintedAdvice } from "./printed-advice.ts";
import type { Site } from "./site.ts";
import { empty, goneSeedPeers } from "./start-steps.ts";
import { recordMove } from "./steps.ts";
import { paths, readFile, toolOn, writeFile } from "./tools.ts";

type Held = DirectoryHolder<DirectoryInspection & { readonly machine: StoryMachine }>;

/** Members refuse a replacement for five seconds after they have connected. */
const rejoinMs = 15_000;

const machinesOf = (holders: readonly Held[]): StoryMachine[] => holders.map(({ directory }) => directory.machine);
const writesOf = (holders: readonly Held[]): string[] => machinesOf(holders).flatMap(({ past }) => past.writes);

async function examine(site: Site): Promise<Held[]> {
  const directories: Held["directory"][] = [];
  for (const machine of site.members) {
    directories.push({ machine, ...(await inspectDirectory(paths.data, paths.wal, toolOn(site, machine))) });
  }
  const holders = holdersOf(directories);
  for (const { directory, condition, timeline, last } of holders) {
    site.note(
      `doctor: ${directory.machine.name} is ${condition}, history ${timeline}, entry ${last.index} of term ${last.term}`,
    );
  }
  return holders;
}

function start(holders: readonly Held[], flags: StoryMachine["nextStart"] = {}): void {
  for (const machine of machinesOf(holders)) {
    machine.nextStart = { ...flags };
    machine.turnOn();
  }
}

async function startAndRecover(site: Site, holders: readonly Held[]): Promise<void> {
  const seedPeers = machinesOf(holders);
  start(holders);
  await site.until(() => seedPeers.every(({ isUp, isAlive }) => isUp || !isAlive));
  await simulateRecover(site, { seedPeers });
}

async function force(site: Site, from: Held): Promise<void> {
  const { machine } = from.directory;
  const attempt = async (flags: StoryMachine["nextStart"]): Promise<void> => {
    machine.turnOff();
    start([from], flags);
    await site.until(() => machine.isUp || !machine.isAlive);
  };
  const flags = { forceNewCluster: true, jumpRevision: true };
  await attempt(flags);
  if (machine.isUp || !machine.startError.includes("start once without the flag")) return;
  await attempt({});
  await attempt(flags);
}

/** Lets machines return as new members, when the others serve. */
async function replace(site: Site, holders: readonly Held[]): Promise<void> {
  await site.settle();
  for (const moved of site.machines) if (moved.successor !== undefined) await recordMove(site, moved);
  for (const machine of machinesOf(holders)) {
    const leader = site.leaders[0]?.member;
    if (leader === undefined) return;
    machine.wipe();
    machine.past = newPast("emptied");
    machine.nextStart = {};
    if (idAt(leader, machine) === undefined) {
      for (const lost of site.machines.filter((one) => !site.members.includes(one))) await removeMember(site, lost);
      await addMember(site, machine);
    } else {
      machine.initialCluster = { ...machine.initialCluster, cluster: listOf(site.members) };
      machine.nextStart = { rejoin: true };
      machine.turnOn();
      await site.until(() => machine.isReady, rejoinMs);
    }
  }
}

async function salvage(site: Site, { directory, sources: { database, log } }: Held): Promise<Buffer> {
  const tool = toolOn(site, directory.machine);
  const copy = "/database";
  const backupPath = "/salvaged.db";
  if (database !== undefined) writeFile(tool, copy, readFile(toolOn(site, database.machine), database.databasePath));
  await salvageBackup({ databasePath: database && copy, walDir: log?.walDir, backupPath }, tool);
  return readFile(tool, backupPath);
}

async function restore(site: Site, backup: Buffer): Promise<void> {
  for (const machine of site.members) {
    machine.disk.restore((await restoredFiles(site, machine, backup, listOf(site.members))).files, "files");
    machine.past = newPast("restored");
    machine.nextStart = {};
    machine.turnOn();
  }
}

async function execute(site: Site, remedy: Remedy<Held>): Promise<void> {
  site.report(`doctor advises: ${remedy.kind}`);
  switch (remedy.kind) {
    case "choose":
    case "restore-backup":
      throw new Error(`"${remedy.kind}" needs a decision of the operator`);
    case "bring-back":
      return await execute(site, remedy.otherwise);
    case "rebuild":
      return await restore(site, await salvage(site, remedy.from));
    case "force":
      await (isRecoverable(remedy) ? startAndRecover(site, [remedy.from]) : force(site, remedy.from));
      break;
    case "trust-copy":
      await startAndRecover(site, [...remedy.trust, ...remedy.start]);
      break;
    case "start":
      start(remedy.start);
  }
  await replace(site, remedy.replace);
}

/** With `quorate start`, the operator moves only the directories of other timelines away. A machine may then ask for more. */
async function executeByCommands(
  site: Site,
  judge: Judge,
  remedy: Remedy<Held>,
  strays: readonly Held[],
): Promise<void> {
  const last = withoutMissing(remedy);
  site.report(`doctor advises: ${last.kind}`);
  const backup = last.kind === "rebuild" ? await salvage(site, last.from) : undefined;
  const seedPeers = site.members;
  empty(backup === undefined ? machinesOf(strays) : seedPeers);
  for (const machine of seedPeers) machine.turnOn();
  await site.settle();
  if (backup !== undefined) judge.onInit(seedPeers);
  await (backup === undefined
    ? simulateRecover(site, { seedPeers })
    : simulateInit(site, { seedPeers, without: goneSeedPeers(site, seedPeers) }, backup));
  await site.settle();
  if (!(await site.until(() => seedPeers.every(({ isReady }) => isReady), rejoinMs)))
    await followPrintedAdvice(site, judge);
}

/**
 * Of several timelines, the operator chooses the one with the most writes. Only then may a member's write be missing.
 *
 * @returns false if no directory yields anything, so that only a backup helps.
 * @throws Violation
 */
export async function followAdvice(site: Site, judge: Judge): Promise<boolean> {
  for (const machine of site.machines) machine.turnOff();
  const all = await examine(site);
  const advised = remedyFor(all);
  const sizeOf = ({ holders }: { readonly holders: readonly Held[] }): number => new Set(writesOf(holders)).size;
  const { holders, remedy } =
    advised.kind === "choose"
      ? advised.timelines.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a))
      : { holders: all, remedy: advised };
  const kept = writesOf(holders);
  judge.excuse(
    writesOf(all).filter((key) => !kept.includes(key)),
    "the advice says to move it away",
  );
  if (remedy.kind === "restore-backup") {
    check(kept.length === 0, "advice", () => `the advice is a backup, although a directory has ${kept.join(", ")}`);
    return false;
  }
  const strays = all.filter((one) => !holders.includes(one));
  await (site.line === "start" ? executeByCommands(site, judge, remedy, strays) : execute(site, remedy));
  await site.settle();
  for (const { name, member, isReady } of site.members) {
    check(isReady, "advice", () => `${name} does not serve after the advice "${remedy.kind}"`);
    const lost = kept.find((key) => member === undefined || !holds(member, key));
    check(lost === undefined, "advice", () => `${name} lacks the write ${lost} after the advice "${remedy.kind}"`);
  }
  return true;
}
