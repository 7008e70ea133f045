/** Steps with faults of the network, and the recoveries that an operator runs behind them. */
import { check } from "../invariants/violation.ts";
import { simulateKeep, simulateRecover } from "./commands.ts";
import { holds, type StoryMachine } from "./machine.ts";
import { removeMember } from "./operator.ts";
import { asTold, laterMsOf } from "./start-steps.ts";
import { type StepRunner, meetingMs, startMembers } from "./step-context.ts";
import type { PartitionKind } from "./story.ts";

/** In each direction. So an answer misses the first deadline. */
const slowUs = 600_000;
/** Time for an election on one branch, and for the end of the leadership on the other. */
const noticeMs = 1500;

interface Drill {
  /** The branches that get a write of a client while they are apart. */
  readonly written: "none" | "old" | "both";
  readonly isRemoved?: true;
}

/** Cuts a machine off, runs `quorate recover` there, and connects it again. */
const drill =
  ({ written, isRemoved }: Drill): StepRunner =>
  async (context) => {
    const { site, judge, machine } = context;
    startMembers(context);
    await site.settle();
    site.setCutOff(machine, true);
    await site.sleep(noticeMs);
    machine.isAbandoned = isRemoved === true && (await removeMember(site, machine));
    if (written !== "none") await judge.write(machine);
    const isRecovered = await simulateRecover(site, { seedPeers: [machine], on: machine }, () =>
      judge.onForced([machine]),
    );
    const serving = written === "none" ? [] : await judge.write(written === "old" ? machine : undefined);
    site.setCutOff(machine, false);
    await site.until(() => site.leaders.length < 2, meetingMs);
    await site.settle();
    const mustGoOn = isRecovered && (written === "old" || machine.isAbandoned) ? serving : [];
    const stopped = mustGoOn.find((one) => one !== machine && !one.isReady);
    check(stopped === undefined, "stray", () => `the recovery of ${machine.name} has stopped ${stopped?.name}`);
    return true;
  };

export const partitionActions: Readonly<Record<PartitionKind, StepRunner>> = {
  isolate: async (context) => {
    const { site, machine } = context;
    startMembers(context);
    site.setCutOff(machine, true);
    site.repairs.push(() => site.setCutOff(machine, false));
    await site.sleep(noticeMs);
    return true;
  },
  slow: async (context) => {
    const { site, machine } = context;
    startMembers(context);
    for (const link of site.linksOf(machine)) {
      link.delayUs = slowUs;
      site.repairs.push(() => void (link.delayUs = 0));
    }
    await site.sleep(noticeMs);
    return true;
  },
  "idle-drill": drill({ written: "none" }),
  drill: drill({ written: "old" }),
  split: drill({ written: "both" }),
  "split-removed": drill({ written: "both", isRemoved: true }),
  // A machine is recovered and written. Then it can call the idle others, but they cannot call it.
  fence: async ({ site, judge, machine }) => {
    site.setCutOff(machine, true);
    await site.sleep(noticeMs);
    await simulateRecover(site, { seedPeers: [machine], on: machine }, () => judge.onForced([machine]));
    await judge.write(site.leaders.find((one) => one !== machine));
    site.network.hosts.delete(machine.url);
    site.repairs.push(() => site.network.hosts.set(machine.url, machine));
    site.setCutOff(machine, false);
    check(
      await site.until(() => site.leaders.length < 2, meetingMs),
      "split",
      () => "both branches still have a leader",
    );
    return true;
  },
  // With two machines, a second operator keeps the other branch at the same time.
  keep: async (context) => {
    const { site, judge, machine } = context;
    startMembers(context);
    await site.settle();
    // An operator who keeps a removed machine counts it again.
    machine.isAbandoned = false;
    const meanwhile = context.step.isSlow && (() => judge.write());
    const choose = (kept: StoryMachine): Promise<true> =>
      asTold(context, async (cut) => {
        const { writes } = kept.past;
        const hasSucceeded = await simulateKeep(site, judge, { seedPeers: site.members, cut, meanwhile }, kept.url);
        if (context.machines.length > 1) await site.settle();
        const lacking = hasSucceeded
          ? writes.find((key) => kept.isReady && kept.member && !holds(kept.member, key))
          : undefined;
        check(
          lacking === undefined,
          "green",
          () => `--keep ${kept.name} has succeeded, but it serves without ${lacking}`,
        );
        return hasSucceeded;
      });
    const later = context.machines.slice(1).map((one) => site.sleep(laterMsOf(site)).then(() => choose(one)));
    await Promise.all([choose(machine), ...later]);
    return true;
  },
};
