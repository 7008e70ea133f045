/** Steps for single cases of the manual. Only transcripts take them, so `next-steps.ts` does not list them. */
import { type MemberEdit, newApplyRequest, newMemberEdit } from "@quorate/api";
import { restoredFiles } from "../faults/backups.ts";
import { newPast, type StoryMachine } from "./machine.ts";
import { addMember, command, listOf, removeMember } from "./operator.ts";
import { empty } from "./start-steps.ts";
import { type StepContext, type StepRunner, startMembers } from "./step-context.ts";
import type { CommandKind } from "./story.ts";
import { paths, readFile, toolOn, writeFile } from "./tools.ts";

/** An operation on a few small members ends within this time. */
const operationMs = 15_000;
/** Longer than the time for which a member must be healthy, and far shorter than `replace-after`. */
const lingerMs = 8000;

const edit = (action: "add" | "remove" | "demote", { memberName, url }: StoryMachine): MemberEdit => ({
  ...newMemberEdit(),
  action,
  member: memberName,
  peerUrls: action === "add" ? [url] : [],
});

/** Runs `member apply`, starts the added machines, and waits until the operation has ended. A client writes in between. */
async function apply(
  { site, judge }: StepContext,
  edits: MemberEdit[],
  added: readonly StoryMachine[] = [],
): Promise<boolean> {
  const request = { ...newApplyRequest(), id: `at-${site.scheduler.nowUs}`, edits, allowLowerTolerance: true };
  if (!(await command(site, (leader) => leader.operations.apply(request)))) return false;
  await site.sleep(site.plan.electionMs);
  if (added.length > 0) await judge.write();
  for (const machine of added) machine.turnOn();
  const hasEnded = (): boolean => site.leaders.some(({ member }) => member?.operations.running === undefined);
  return await site.until(hasEnded, operationMs);
}

export const commandActions: Readonly<Record<CommandKind, StepRunner>> = {
  // Nothing happens for a while, so the policy can act.
  linger: async (context) => {
    startMembers(context);
    await context.site.sleep(lingerMs);
    return true;
  },
  // The machines get SIGTERM one after the other, and stay off until the next step.
  stop: async (context) => {
    startMembers(context);
    for (const machine of context.machines) {
      await context.site.settle();
      await machine.shutDown();
    }
    return true;
  },
  // `member remove`. The machine stays on.
  remove: async (context) => {
    const { site, machine } = context;
    if (!startMembers(context) || !(await removeMember(site, machine))) return false;
    await site.until(() => !machine.isUp, operationMs);
    return true;
  },
  demote: async (context) => {
    const edits = context.machines.map((machine) => edit("demote", machine));
    return startMembers(context) && (await apply(context, edits));
  },
  // One operation replaces the machines by new ones.
  swap: async (context) => {
    const { site, machines } = context;
    startMembers(context);
    const added = machines.map(() => site.addMachine());
    const edits = [...machines.map((one) => edit("remove", one)), ...added.map((one) => edit("add", one))];
    const isDone = await apply(context, edits, added);
    if (isDone) await site.until(() => machines.every(({ isUp }) => !isUp), operationMs);
    for (const machine of isDone ? machines : added) machine.isAbandoned = true;
    return isDone;
  },
  // One operation replaces a dead member by an empty one with the same name and URL.
  "swap-in-place": async (context) => {
    const { machine } = context;
    startMembers(context);
    empty([machine]);
    return await apply(context, [edit("remove", machine), edit("add", machine)], [machine]);
  },
  // A new machine can call the others, but they cannot call it until the end of the next step.
  "grow-unreachable": async (context) => {
    const { site } = context;
    startMembers(context);
    const machine = site.addMachine();
    site.network.hosts.delete(machine.url);
    site.repairs.push(() => site.network.hosts.set(machine.url, machine));
    return await addMember(site, machine);
  },
  // The machines restart once with `--trust-copy`.
  "trust-copy": async (context) => {
    for (const machine of context.machines) {
      await machine.shutDown();
      machine.nextStart = { trustCopy: true };
    }
    return startMembers(context);
  },
  // The operator restores the backup into a spare folder, and copies only its database into the data directory.
  "restore-database": async (context) => {
    const { site, machine, backup } = context;
    await machine.shutDown();
    const own = machine.disk.image();
    machine.disk.restore((await restoredFiles(site, machine, backup.bytes, listOf(site.members))).files, "files");
    const database = readFile(toolOn(site, machine), paths.database);
    machine.disk.restore(own, "blocks");
    const tool = toolOn(site, machine);
    tool.disk.remove(paths.database);
    writeFile(tool, paths.database, database);
    machine.past = newPast("damaged");
    return startMembers(context);
  },
};
