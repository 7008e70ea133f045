import { corruptDisk, corruptions, type Corruption } from "../disk/corruption.ts";
import type { FaultAction, InjectedFault, FaultContext } from "./fault-context.ts";
import type { FaultKind } from "../plan.ts";
import { Violation } from "../invariants/violation.ts";

type DiskFault = Extract<
  FaultKind,
  | "slowDisk"
  | "diskStall"
  | "syncError"
  | "noSpace"
  | "writeBack"
  | "crashAtSyncEnd"
  | "readError"
  | "bitFlip"
  | "misdirect"
  | "lyingSync"
>;

const logDirectory = "/data/member/wal/";

/** Damages written data. The next start must report the damage, unless it has no effect. */
function corruptUntilRepaired({ victim, random, world }: FaultContext, kind: Corruption): InjectedFault | undefined {
  if (victim.mayForget || victim.data.isDamaged) return undefined;
  const mode = world.drawCrashMode(random);
  if (random.chance(500)) victim.losePower(mode);
  else victim.kill();
  const image = victim.disk.image();
  const text = corruptDisk(victim.disk, random, kind);
  if (text === undefined) return undefined;
  // A misplaced sector can look like a torn write: its length field can reach to the end of the file, which was
  // never written. The member then cuts off the rest of its log. So this fault can lose acknowledged data.
  if (kind === corruptions.sector) victim.mayForget = true;
  victim.data.isDamaged = true;
  const { starts, data } = victim;
  // Without a log, the damage is in the leftovers of an interrupted first start, which no later start reads.
  const hasLog = victim.disk.names.files().some(({ path }) => path.startsWith(logDirectory));
  // After a disaster, an operator replaces members that cannot start.
  const isRepaired = !world.plan.hasDisasters || random.chance(700);
  return {
    text: `${victim.name} ${text}`,
    end: () => {
      // The process may be reading its disk now, and may still refuse it.
      if (victim.starts !== starts || victim.data !== data) return;
      const says = !hasLog || victim.downReason !== "refused" || victim.startError.includes("/data");
      if (!says && victim.nextStart.forceNewCluster !== true && world.timelines.splitReason === undefined) {
        world.fail(new Violation("D04", `${victim.name} does not say what is damaged: ${victim.startError}`));
      }
      if (!isRepaired) return;
      world.note(`the disk of ${victim.name} is put right`);
      victim.kill();
      victim.disk.restore(image);
      victim.data.isDamaged = false;
      world.superviseLater(victim, true);
    },
  };
}

export const diskFaultActions: Readonly<Record<DiskFault, FaultAction>> = {
  slowDisk: ({ victim, random }) => {
    const us = random.pick([20_000, 300_000, 2_000_000]);
    victim.disk.faults.slowUs = us;
    return {
      text: `${victim.name}, ${us / 1000} ms a sync`,
      end: () => {
        victim.disk.faults.slowUs = 0;
      },
    };
  },
  diskStall: ({ victim, durationUs, world }) => {
    const { faults } = victim.disk;
    faults.stalledUntilUs = Math.max(faults.stalledUntilUs, world.scheduler.nowUs + durationUs);
    return { text: victim.name };
  },
  syncError: ({ victim }) => {
    victim.disk.faults.syncFailures = 1;
    return { text: victim.name };
  },
  noSpace: ({ victim, random }) => {
    victim.disk.faults.room = random.below(20_000);
    return {
      text: victim.name,
      end: () => {
        victim.disk.faults.room = Number.POSITIVE_INFINITY;
      },
    };
  },
  writeBack: ({ victim, random }) => {
    for (let i = random.between(1, 5); i > 0; i--) victim.disk.writeBack();
    return { text: victim.name };
  },
  crashAtSyncEnd: ({ victim, random, world }) => {
    const steps = random.between(1, 12);
    const cutsPower = random.chance(700);
    const mode = world.drawCrashMode(random);
    victim.disk.onStep = () => (cutsPower ? victim.losePower(mode) : victim.kill());
    victim.disk.faults.syncStepsLeft = steps;
    const where = `${steps % 2 === 1 ? "before" : "behind"} the end of sync ${Math.ceil(steps / 2)}`;
    return { text: `${victim.name} ${where} from now, ${cutsPower ? mode : "killed"}` };
  },
  readError: ({ victim, random }) => {
    const { faults } = victim.disk;
    const count = random.pick([1, 1, 5]);
    // A member reads most at its start.
    const restarts = random.chance(500);
    if (restarts) victim.kill();
    faults.readFailures = count;
    return {
      text: `${victim.name}, ${count} reads${restarts ? " of its next start" : ""}`,
      end: () => {
        faults.readFailures = 0;
      },
    };
  },
  bitFlip: (context) => corruptUntilRepaired(context, corruptions.bit),
  misdirect: (context) => corruptUntilRepaired(context, corruptions.sector),
  lyingSync: ({ victim, operators, world, random }) => {
    const { disk } = victim;
    const losesPower = random.chance(700);
    const mode = world.drawCrashMode(random);
    victim.mayForget = true;
    Object.assign(disk.faults, { dropsSyncs: true, dropsSyncsUnder: logDirectory });
    return {
      text: `the disk of ${victim.name} lies about its log`,
      end: () => {
        disk.faults.dropsSyncs = false;
        if (losesPower && !operators.finishing) victim.losePower(mode);
        else disk.writeDroppedSyncs();
      },
    };
  },
};
