/** The steps with `quorate init` and `quorate recover`. Machines that a step does not name are off while it runs. */
import { init, recover } from "./commands.ts";
import { type Machine, newPast } from "./machine.ts";
import type { Site } from "./site.ts";
import type { Action, StepContext } from "./step-context.ts";

/** A second operator is this much later at most, so that the two commands meet in each of their phases. */
const laterMsMax = 12;

/** Runs a command as the step says: once, interrupted, or twice at the same time. */
async function asTold({ site, step }: StepContext, command: (cut?: number) => Promise<boolean>): Promise<true> {
  const laterMs = ((site.plan.seed >>> 0) % (10 * laterMsMax)) / 10;
  const second = step.isDoubled === true ? [site.sleep(laterMs).then(() => command())] : [];
  await Promise.all([command(step.cut), ...second]);
  return true;
}

async function keepOn(site: Site, machines: readonly Machine[]): Promise<void> {
  for (const machine of site.members) if (!machines.includes(machine)) machine.turnOff();
  for (const machine of machines) machine.turnOn();
  await site.sleep(site.plan.electionMs);
}

export function empty(machines: readonly Machine[]): void {
  for (const machine of machines) {
    machine.turnOff();
    machine.wipe();
    machine.past = newPast("emptied");
  }
}

const initialize =
  (isRestore: boolean): Action =>
  async (context) => {
    const { site, machines, backup, judge } = context;
    if (isRestore) empty(machines);
    await keepOn(site, machines);
    judge.onInit(machines);
    return await asTold(context, (cut) =>
      init(site, { contacts: machines, cut }, isRestore ? backup.bytes : undefined),
    );
  };

export const startActions: Readonly<Record<"init" | "init-from" | "recover", Action>> = {
  init: initialize(false),
  "init-from": initialize(true),
  recover: async (context) => {
    const { site, machines, judge } = context;
    await keepOn(site, machines);
    const running = machines.filter(({ isUp }) => isUp);
    return await asTold(context, (cut) =>
      recover(site, { contacts: site.members, cut }, () => judge.onForced(running)),
    );
  },
};
