import type { MemberId, SeededRandom } from "@quorate/base";

/**
 * A schedule: the configuration of the members, and the commands to execute.
 *
 * Every command is valid in every state. So any command can be removed to shorten a schedule.
 */
export interface Schedule {
  readonly config: ScheduleConfig;
  readonly commands: readonly Command[];
}

/** A number from `Op`, and its arguments. Members are numbered from 1. */
export type Command = readonly number[];

export interface ScheduleConfig {
  readonly members: number;
  /** The first members are voters, the next ones learners. The others do not know any member. */
  readonly voters: number;
  readonly learners: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Sum of flags: 1 pre-vote, 2 check quorum, 16 disks lose durable entries. */
  readonly flags: number;
  readonly sizePerMessage: number;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  readonly uncommitted: number;
  readonly committedPerReady: number;
  /** Changes in the first form of this member become invalid when they are applied. 0 means none. */
  readonly void: number;
  /** Whether member IDs use all 64 bits. */
  readonly wide: number;
  /** The seed of the election timeouts. */
  readonly seed: number;
  /** One bit for each member, the lowest for the first. The library runs the members whose bit is set. */
  readonly library: number;
}

/** The commands. The comments name their arguments. */
export const Op = {
  /** member */
  tick: 0,
  /** member */
  campaign: 1,
  /** member, count, size of each entry. All entries are in one proposal */
  propose: 2,
  /** member, form (1 or 2), transition, then kind and member of each change */
  change: 3,
  /** member */
  read: 4,
  /** member, target */
  transfer: 5,
  /** member, other */
  unreachable: 6,
  /** member, other, whether it arrived */
  snapStatus: 7,
  /** member */
  forget: 8,
  /** member. Takes the next `Ready` */
  ready: 9,
  /** member. Makes the oldest batch durable */
  append: 10,
  /** member. Applies the oldest batch */
  apply: 11,
  /** position in the network, outcome: 0 arrives, 1 arrives now and again later, 2 is lost */
  deliver: 12,
  /** member, number of entries to keep */
  compact: 13,
  /**
   * member, number of batches that were written, number of entries of the next batch that were written plus 1 (0:
   * none), whether the applied state survives, number of durable entries that are lost
   */
  crash: 14,
  /** member, whether a snapshot is available */
  snapshots: 15,
  /** member, sender, kinds of entries. A proposal from another member arrives */
  inject: 16,
  /** Ends the faults, and waits until the members agree */
  heal: 17,
  /** member, sender, ahead: if that one leads, a snapshot without the member, so many entries and one more ahead of its commit */
  snapshotWithoutMember: 18,
} as const;
export type Op = (typeof Op)[keyof typeof Op];

const names: readonly string[] = Object.keys(Op);

/** Describes a command for people. */
export function describe(command: Command): string {
  const [op = 0, ...rest] = command;
  return [names[op] ?? `op ${op}`, ...rest].join(" ");
}

const configOrder = [
  "members",
  "voters",
  "learners",
  "electionTicks",
  "heartbeatTicks",
  "flags",
  "sizePerMessage",
  "inflightMessages",
  "inflightBytes",
  "uncommitted",
  "committedPerReady",
  "void",
  "wide",
  "seed",
  "library",
] as const satisfies readonly (keyof ScheduleConfig)[];

/** Formats a schedule as one line, for `parseSchedule`. */
export function formatSchedule({ config, commands }: Schedule): string {
  const head = configOrder.map((field) => config[field]).join(" ");
  return [head, ...commands.map((command) => command.join(" "))].join(";");
}

/** @throws Error if the line is not a schedule. */
export function parseSchedule(line: string): Schedule {
  const [head = [], ...commands] = line.split(";").map((part) => part.trim().split(/\s+/).map(Number));
  if (head.length !== configOrder.length || commands.flat().concat(head).some(Number.isNaN)) {
    throw new Error(`not a schedule: ${line.slice(0, 100)}`);
  }
  const fields = Object.fromEntries(configOrder.map((field, i) => [field, head[i]]));
  return { config: fields as unknown as ScheduleConfig, commands };
}

/** Returns the ID of the member with this number. 0 means no member. */
export function idOf({ wide }: ScheduleConfig, number: number): MemberId {
  return BigInt.asUintN(64, BigInt(number) * (wide === 0 ? 1n : 0x9e3779b97f4a7c15n)) as MemberId;
}

/** Returns whether disks may lose durable entries. */
export const isLossy = (config: ScheduleConfig): boolean => (config.flags & 16) !== 0;

/** Draws a random configuration. Its numbers are small, so that limits are reached early. */
export function drawConfig(random: SeededRandom): ScheduleConfig {
  const below = (bound: number): number => random.below(bound);
  const pick = <T>(...items: readonly T[]): T => items[below(items.length)] as T;
  const voters = pick(1, 2, 3, 3, 3, 3, 4, 5);
  const learners = pick(0, 0, 0, 1, 2);
  const sizePerMessage = pick(0, 24, 60, 200, 1024, 2 ** 40);
  const electionTicks = pick(2, 3, 3, 4, 5, 10);
  const elections = pick(0, 1, 2, 3, 3, 3);
  // Tests name seeds for rare schedules, which depend on these two draws.
  for (const bound of [2, 4]) below(bound);
  const flags = elections + pick(0, 0, 0, 0, 0, 16);
  const members = Math.max(2, Math.min(7, voters + learners + pick(0, 0, 1, 2, 3)));
  // Both programs are among the members with which the group begins, unless there is only one.
  const first = 2 ** Math.max(2, voters + learners);
  return {
    members,
    voters,
    learners,
    electionTicks,
    heartbeatTicks: 1 + below(Math.min(2, electionTicks - 1)),
    flags,
    sizePerMessage,
    inflightMessages: pick(1, 2, 3, 16),
    inflightBytes: Math.max(sizePerMessage, pick(1, 64, 300, 2 ** 40)),
    uncommitted: pick(30, 100, 400, 2 ** 40),
    committedPerReady: pick(1, 40, 120, 2 ** 40),
    void: pick(0, 0, voters, voters + 1),
    wide: pick(0, 0, 0, 1),
    seed: below(2 ** 32),
    library: 1 + below(first - 2) + first * below(2 ** members / first),
  };
}
