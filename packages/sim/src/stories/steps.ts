/** Takes the steps of a story. A machine keeps its first command line, unless a step says otherwise. */
import type { CopyKind } from "../disk/disk.ts";
import { restoredFiles } from "../faults/backups.ts";
import { commandActions } from "./command-steps.ts";
import { damage } from "./damage.ts";
import { machineActions } from "./machine-steps.ts";
import { copyOf, type StoryMachine, newPast } from "./machine.ts";
import { addMember, command, idAt, listOf, moveDirectory, removeMember } from "./operator.ts";
import { partitionActions } from "./partition-steps.ts";
import type { Site } from "./site.ts";
import { empty, startActions } from "./start-steps.ts";
import { type StepRunner, startMembers, type StepContext } from "./step-context.ts";
import type { DamageKind, StepKind } from "./story.ts";

/** Time between two machines that boot one after the other. It is enough for an election. */
const lateMs = 1500;

function keepOnly({ site, machine }: StepContext): void {
  for (const one of site.machines) {
    one.turnOff();
    one.isAbandoned = one !== machine;
  }
}

/** Retires a new machine that the cluster has refused. */
async function grow(site: Site): Promise<boolean> {
  const machine = site.addMachine();
  machine.isAbandoned = !(await addMember(site, machine));
  return !machine.isAbandoned;
}

/** A dead member is removed first, and never learns of it. Where the quorum needs it, it runs until the end. */
async function replace(context: StepContext): Promise<boolean> {
  const { site, machine, step } = context;
  startMembers(context);
  const isNeeded = site.members.length < 3 || step.away !== undefined;
  if (isNeeded && !(await grow(site))) return false;
  if (!isNeeded) machine.turnOff();
  if (!(await removeMember(site, machine))) return false;
  if (isNeeded) await site.until(() => !machine.isAlive);
  machine.turnOff();
  machine.isAbandoned = true;
  return isNeeded || (await grow(site));
}

/** Copies the directory to a machine with another address, starts it there, and runs `member update`. */
async function move(context: StepContext): Promise<boolean> {
  const { site, machine } = context;
  await moveDirectory(site, machine);
  startMembers(context);
  return site.line === "start" || (await recordMove(site, machine));
}

/** Runs `member update` for a machine whose directory has moved. */
export async function recordMove(site: Site, from: StoryMachine): Promise<boolean> {
  return await command(site, async (leader) => {
    const id = idAt(leader, from);
    if (id !== undefined && from.successor !== undefined) await leader.changes.update(id, [from.successor.url]);
  });
}

const returnCopy =
  (kind: CopyKind, flags: { readonly restored?: true } = {}): StepRunner =>
  async (context) => {
    const { machine, step } = context;
    const copy = machine.copies.get(step.copy ?? 0);
    if (copy === undefined) return false;
    // In a story, a member is killed within a second after its newest copy.
    const leavesNoTrace =
      kind === "blocks" ? flags.restored !== true : kind === "contents" && machine.downReason === "killed";
    await machine.shutDown();
    machine.disk.restore(copy.image.files, kind);
    machine.nextStart = { ...flags };
    machine.past = leavesNoTrace ? { ...copy.past, kind: "rolled-back" } : copyOf(copy.past);
    return startMembers(context);
  };

/** Restores the backup with the list of the present members, and the usual token. */
async function restore(context: StepContext): Promise<boolean> {
  const { site, machines, backup } = context;
  for (const machine of machines) machine.turnOff();
  for (const machine of machines) {
    machine.disk.restore((await restoredFiles(site, machine, backup.bytes, listOf(site.members))).files, "files");
    machine.past = newPast("restored", backup.writes);
  }
  return startMembers(context);
}

const damaging =
  (kind: DamageKind): StepRunner =>
  async (context) =>
    startMembers(context) &&
    (await damage(kind, context.site, context.judge, context.machines)) &&
    startMembers(context);

export const actions: Readonly<Record<StepKind, StepRunner>> = {
  ...startActions,
  ...partitionActions,
  ...machineActions,
  ...commandActions,
  wait: async (context) => startMembers(context),
  grow: async (context) => startMembers(context) && (await grow(context.site)),
  "damage-log": damaging("damage-log"),
  "cut-log": damaging("cut-log"),
  "lose-log": damaging("lose-log"),
  "damage-database": damaging("damage-database"),
  "lose-database": damaging("lose-database"),
  replace,
  move,
  wipe: async (context) => {
    empty(context.machines);
    return startMembers(context);
  },
  // rm -r data; cp -a copy data
  "put-back": returnCopy("files"),
  // cp -a copy/. data/
  overwrite: returnCopy("contents"),
  // The snapshot of a virtual machine.
  "roll-back": returnCopy("blocks", { restored: true }),
  "roll-back-silently": returnCopy("blocks"),
  // An abandoned machine runs again. If a member is away, the machine that got its directory dies at the same time.
  boot: async (context) => {
    startMembers(context);
    for (const machine of context.machines) {
      if (context.step.away !== undefined) machine.successor?.turnOff();
      machine.turnOn();
    }
    return true;
  },
  restore,
  "restore-alone": async (context) => {
    keepOnly(context);
    return await restore(context);
  },
  force: async (context) => {
    const { site, machine, judge } = context;
    const { members } = site;
    keepOnly(context);
    const { starts } = machine;
    machine.nextStart = { forceNewCluster: true };
    machine.turnOn();
    await site.until(() => machine.isUp || !machine.isAlive);
    if (machine.starts > starts) judge.onForced([machine]);
    else for (const one of members) one.isAbandoned = false;
    return machine.starts > starts;
  },
  // Each command line gets a list of all members. A single member also gets two empty machines.
  lengthen: async (context) => {
    const { site } = context;
    const added = site.members.length === 1 ? [site.addMachine(), site.addMachine()] : [];
    for (const machine of added) machine.past = newPast("emptied");
    for (const machine of site.members) machine.initialCluster = { state: "new", cluster: listOf(site.members) };
    return startMembers(context);
  },
  restart: async ({ site, machines, judge }) => {
    for (const machine of site.members) machine.turnOff();
    for (const machine of machines) {
      machine.turnOn();
      if (machine === machines.at(-1)) break;
      await site.settle(lateMs);
      await judge.write();
    }
    return true;
  },
};
