/** The steps with `quorate init` and `quorate recover`. Machines that a step does not name are off while it runs. */
import { backupOf } from "../faults/backups.ts";
import { check } from "../invariants/violation.ts";
import { simulateInit, simulateRecover } from "./commands.ts";
import { copyOf, type StoryMachine, newPast } from "./machine.ts";
import type { Site } from "./site.ts";
import { type StepRunner, meetingMs, startMembers, type StepContext } from "./step-context.ts";

/** A second operator is this much later at most, so that the two commands meet in each of their phases. */
const laterMsMax = 12;

export const laterMsOf = ({ plan }: Site): number => ((plan.seed >>> 0) % (10 * laterMsMax)) / 10;

/** Runs a command as the step says: once, interrupted, or twice at the same time. */
export async function asTold({ site, step }: StepContext, command: (cut?: number) => Promise<boolean>): Promise<true> {
  const second = step.isDoubled === true ? [site.sleep(laterMsOf(site)).then(() => command())] : [];
  await Promise.all([command(step.cut), ...second]);
  return true;
}

async function keepOn(site: Site, machines: readonly StoryMachine[]): Promise<void> {
  for (const machine of site.members) if (!machines.includes(machine)) machine.turnOff();
  for (const machine of machines) machine.turnOn();
  await site.sleep(site.plan.electionMs);
}

export function empty(machines: readonly StoryMachine[]): void {
  for (const machine of machines) {
    machine.turnOff();
    machine.wipe();
    machine.past = newPast("emptied");
  }
}

/** Returns the machines that an operator names in `--without`. */
export const goneSeedPeers = (site: Site, machines: readonly StoryMachine[]): StoryMachine[] =>
  site.machines.filter(({ isOn, url }) => !isOn && machines.some(({ seedPeers }) => seedPeers?.includes(url)));

const initialize =
  (isRestore: boolean): StepRunner =>
  async (context) => {
    const { site, machines, backup, judge } = context;
    if (isRestore) empty(machines);
    await keepOn(site, machines);
    judge.onInit(machines);
    const without = goneSeedPeers(site, machines);
    return await asTold(context, (cut) =>
      simulateInit(site, { seedPeers: machines, cut, without }, isRestore ? backup.bytes : undefined),
    );
  };

export const startActions: Readonly<
  Record<"init" | "init-from" | "init-from-latest" | "init-elsewhere" | "reimage" | "recover", StepRunner>
> = {
  init: initialize(false),
  "init-from": initialize(true),
  // The backup may be of a branch that other machines have never belonged to.
  "init-from-latest": async (context) => {
    const { site, machine } = context;
    await site.commitDatabases();
    const bytes = machine.isReady ? backupOf(machine) : undefined;
    return (
      bytes !== undefined && (await initialize(true)({ ...context, backup: { bytes, writes: machine.past.writes } }))
    );
  },
  // The named machines and two new ones get the backup. The other old ones return, with their seed peers, before its first write.
  "init-elsewhere": async (context) => {
    const { site } = context;
    const machines = [...context.machines, site.addMachine(), site.addMachine()];
    await initialize(true)({ ...context, machines });
    startMembers(context);
    await site.sleep(meetingMs);
    check(site.leaders.length < 2, "split", () => "the restored cluster and the old one both have a leader");
    return true;
  },
  // A playbook empties some machines, and runs `init` for them. It knows nothing of the others.
  reimage: async ({ site, machines, judge }) => {
    empty(machines);
    await keepOn(site, machines);
    const isListed = ({ url }: StoryMachine): boolean => machines.some(({ seedPeers }) => seedPeers?.includes(url));
    if (!site.members.some((one) => !one.isOn && isListed(one))) judge.onInit(machines);
    await simulateInit(site, { seedPeers: machines });
    return true;
  },
  recover: async (context) => {
    const { site, machine, machines, judge } = context;
    const copy = machine.copies.get(context.step.copy ?? -1);
    if (copy !== undefined) {
      machine.turnOff();
      machine.disk.restore(copy.image.files, "files");
      machine.past = copyOf(copy.past);
    }
    await keepOn(site, machines);
    const returning = site.members.find(({ isOn }) => !isOn);
    // The survivors do not hear it yet, so only the command can notice it.
    const comeBack = async (): Promise<void> => {
      if (returning === undefined) return;
      for (const link of machines.map((one) => site.network.link(returning, one))) {
        link.setCut(true);
        site.repairs.push(() => link.setCut(false));
      }
      returning.turnOn();
      await site.until(() => returning.isUp);
    };
    const meanwhile = context.step.isSlow && comeBack;
    const running = machines.filter(({ isUp }) => isUp);
    return await asTold(context, (cut) =>
      simulateRecover(site, { seedPeers: site.members, cut, meanwhile }, () => judge.onForced(running)),
    );
  },
};
