import type { MemberOptions } from "@quorate/member";
import { RandomStream } from "./time/random-stream.ts";

/** Options of a run. The seed decides everything else. */
export interface SeedRunRequest {
  readonly seed: number;
  /** Number of members at the start, 1 to 7; by default the seed decides. */
  readonly members?: number;
  /** Number of events in the phase with faults. */
  readonly events?: number;
  /** Numbers of the only faults to inject; by default all. */
  readonly faults?: ReadonlySet<number>;
  /** The only kinds of faults, which then occur often; by default the seed decides. */
  readonly kinds?: readonly FaultKind[];
  /** The members have zones, and the policy chooses the voters among them. */
  readonly hasPolicy?: boolean;
  /** Unless this is true, the seed decides. */
  readonly bootstrapsWithMajority?: boolean;
}

export const eventsDefault = 10_000;
/** The policy needs about a minute of virtual time. */
const policyEventsDefault = 20_000;

const ordinaryFaults = [
  "kill",
  "power",
  "powerAll",
  "killAll",
  "crashAtStep",
  "isolate",
  "split",
  "oneWay",
  "ring",
  "bridge",
  "halfOpen",
  "loss",
  "delay",
  "duplicate",
  "reorder",
  "reset",
  "replay",
  "narrow",
  "pause",
  "stall",
  "suspend",
  "wallJump",
  "drift",
  "slowDisk",
  "diskStall",
  "syncError",
  "noSpace",
  "writeBack",
  "stop",
  "options",
  "slowNode",
  "crashAtSend",
  "crashAtSyncEnd",
  "readError",
  "bitFlip",
] as const;

/** Faults that can take acknowledged data from a member, start another timeline, or need an operator. */
const disasters = [
  "wipe",
  "olderCopy",
  "rollBack",
  "restoreOne",
  "restoreAll",
  "force",
  "wrongAdd",
  "wrongUpdate",
  "misdirect",
  "lyingSync",
] as const;

/** Only few orders of events show the effect of these, so they are drawn more often. */
const frequentDisasters = ["wipe", "wipe", "olderCopy", "olderCopy", "rollBack", "force", "force"] as const;

export type FaultKind = (typeof ordinaryFaults)[number] | (typeof disasters)[number];
export const faultKinds: readonly FaultKind[] = [...ordinaryFaults, ...disasters];

/** Faults that change the leader, or what a process knows about time. */
const faultsOfTime: readonly FaultKind[] = [
  "kill",
  "stop",
  "isolate",
  "split",
  "oneWay",
  "halfOpen",
  "delay",
  "pause",
  "stall",
  "suspend",
  "wallJump",
  "drift",
  "slowDisk",
  "diskStall",
  "slowNode",
];

/** Kinds of client operations. */
export const operationKinds = [
  "put",
  "get",
  "serializableGet",
  "range",
  "delete",
  "deleteRange",
  "txn",
  "nestedTxn",
  "readTxn",
  "compact",
] as const;
export type OperationKind = (typeof operationKinds)[number];

/** Kinds of operator actions. */
export const operatorKinds = ["add", "addLearner", "promote", "remove", "update", "joint", "moveLeader"] as const;
export type OperatorKind = (typeof operatorKinds)[number];

/** Kinds of maintenance of a single member. */
export const maintenanceKinds = ["defragment", "hash"] as const;
export type MaintenanceKind = (typeof maintenanceKinds)[number];

/** All parameters of a run. Swarm testing: the seed disables about half of all operations and faults. */
export interface RunPlan {
  readonly seed: number;
  readonly members: number;
  readonly events: number;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly preVote: boolean;
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly walSegmentBytes: number;
  readonly walThreadBytesMin: number;
  readonly backendBatchMs: number;
  /** 0 stands for `--backend-batch-interval`, with which keys wait no longer than other changes. */
  readonly keyBatchMs: number;
  readonly backendBatchLimit: number;
  readonly learnersMax: number;
  /** See `MemberOptions`. Only with it can most disks be wiped and then bootstrap a second cluster. */
  readonly bootstrapsWithMajority: boolean;
  readonly memberAddPolicy: "learner-first" | "immediate";
  readonly clients: number;
  readonly watchClients: number;
  /** Number of clients with leases and locks. */
  readonly leaseClients: number;
  /** Interval of lease checkpoints; 0 for none. */
  readonly leaseCheckpointMs: number;
  /** A deletion of more keys than this takes several turns. */
  readonly keysAtOnce: number;
  readonly keys: number;
  /** Mean time between two operations of a client. */
  readonly thinkUs: number;
  readonly operations: readonly OperationKind[];
  readonly operators: readonly OperatorKind[];
  readonly maintenance: readonly MaintenanceKind[];
  readonly operatorGapUs: number;
  readonly faults: readonly FaultKind[];
  /** Whether there are faults after which an operator must repair the cluster. */
  readonly hasDisasters: boolean;
  readonly hasPolicy: boolean;
  /** Whether all members have `--rejoin` from their first start on. */
  readonly rejoin: boolean;
  readonly faultGapUs: number;
  /** Of 1,000 faults, this many always hit the leader. */
  readonly leaderPermille: number;
  readonly latencyUs: number;
  readonly latencyJitterUs: number;
  readonly syncUs: number;
  readonly syncJitterUs: number;
  readonly turnUs: number;
  readonly turnJitterUs: number;
  readonly timerJitterUs: number;
  readonly driftPpm: number;
  readonly restartUs: number;
  /** Numbers of the only faults to inject. */
  readonly onlyFaults: ReadonlySet<number> | undefined;
}

/**
 * Returns about half of `all`. Each name has its own random stream, so a new name does not change the choice of the
 * others.
 */
function half<T extends string>(seed: number, what: string, all: readonly T[]): T[] {
  return all.filter((name) => new RandomStream(seed, `plan ${what} ${name}`).chance(500));
}

/**
 * Adjusts the plan for lease clients: leases need time, and only few kinds of faults make them end at the wrong moment.
 */
function withLeases(plan: RunPlan, request: SeedRunRequest): RunPlan {
  if (plan.leaseClients === 0) return plan;
  const random = new RandomStream(plan.seed, "plan lease faults");
  const slower = { ...plan, thinkUs: Math.max(400_000, 10 * plan.thinkUs) };
  if (plan.faults.length === 0 || request.kinds !== undefined || random.chance(300)) return slower;
  // Between two faults, a leader must be able to end leases.
  const faultGapUs = random.pick([1_500_000, 3_000_000]);
  return { ...slower, faultGapUs, leaderPermille: 700, faults: half(plan.seed, "lease fault", faultsOfTime) };
}

/**
 * Adds a few kinds of disasters to half of all plans. They take seconds, so clients are slow. Watches and leases are left
 * out, because their checks need a single timeline.
 */
function withDisasters(plan: RunPlan, { kinds }: SeedRunRequest): RunPlan | undefined {
  const random = new RandomStream(plan.seed, "plan disasters");
  const isDrawn = random.chance(500);
  if (!(kinds?.some((kind) => disasters.some((one) => one === kind)) ?? isDrawn)) return undefined;
  const weighted: readonly FaultKind[] = [...disasters, ...frequentDisasters];
  const drawn = Array.from({ length: random.pick([1, 1, 2, 3, 6]) }, () => random.pick(weighted));
  const ordinary = Array.from({ length: random.pick([0, 1, 2, 4]) * drawn.length }, () => random.pick(ordinaryFaults));
  return {
    ...plan,
    hasDisasters: true,
    faults: kinds ?? [...drawn, ...ordinary],
    faultGapUs:
      ordinary.length > drawn.length ? random.pick([1_000_000, 2_000_000]) : random.pick([3_000_000, 6_000_000]),
    clients: Math.min(plan.clients, 2),
    thinkUs: 400_000,
    operations: [...plan.operations, "put", "put", "get"],
    watchClients: 0,
    leaseClients: 0,
  };
}

/** A run with the policy starts small, and its clients and faults leave time for swaps. */
function withPolicy(plan: RunPlan, { hasPolicy, members, events }: SeedRunRequest): RunPlan {
  if (hasPolicy !== true) return plan;
  return {
    ...plan,
    hasPolicy,
    members: members ?? new RandomStream(plan.seed, "plan founders").pick([1, 3, 3]),
    events: events ?? policyEventsDefault,
    clients: Math.min(plan.clients, 3),
    thinkUs: Math.max(plan.thinkUs, 400_000),
    operations: [...plan.operations, "get"],
    operatorGapUs: 4 * plan.operatorGapUs,
    faultGapUs: Math.max(plan.faultGapUs, 3_000_000),
  };
}

/** Returns what the command line of a machine tells the policy. */
export function lineOf({ seed, hasPolicy }: RunPlan, name: string): Pick<MemberOptions, "zone" | "reserve"> {
  if (!hasPolicy) return {};
  const random = new RandomStream(seed, `plan line ${name}`);
  return { zone: random.pick(["a", "a", "b", "c"]), reserve: random.chance(120) ? "standby" : "spare" };
}

export function drawPlan(request: SeedRunRequest): RunPlan {
  const random = new RandomStream(request.seed, "plan");
  // Drawn in any case, so that the rest of the plan does not depend on the options.
  const drawn = random.pick([1, 2, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7]);
  const members = request.members ?? drawn;
  const operations = half(request.seed, "operation", operationKinds);
  const slow = random.chance(200);
  const membership = random.chance(600);
  const plan: RunPlan = {
    seed: request.seed,
    members,
    events: request.events ?? eventsDefault,
    electionMs: 1000,
    heartbeatMs: 100,
    preVote: !random.chance(150),
    snapshotCount: random.pick([10, 20, 100, 10_000]),
    catchUpEntries: random.pick([1, 5, 30]),
    walSegmentBytes: random.pick([4096, 16_384, 64_000, 64_000_000]),
    walThreadBytesMin: new RandomStream(request.seed, "plan log thread").pick([0, 150, 256 * 1024]),
    backendBatchMs: random.pick([10, 100, 100, 1000]),
    keyBatchMs: new RandomStream(request.seed, "plan key batch").pick([0, 0, 2000, 60_000]),
    backendBatchLimit: random.pick([5, 100, 10_000]),
    learnersMax: random.pick([1, 2]),
    bootstrapsWithMajority:
      request.bootstrapsWithMajority === true || new RandomStream(request.seed, "plan bootstrap").chance(500),
    memberAddPolicy: new RandomStream(request.seed, "plan add policy").chance(300) ? "immediate" : "learner-first",
    clients: random.between(1, 8),
    watchClients: new RandomStream(request.seed, "plan watchers").pick([0, 2, 5]),
    keysAtOnce: new RandomStream(request.seed, "plan keys at once").pick([0, 0, 1000]),
    leaseClients: new RandomStream(request.seed, "plan leases").pick([0, 0, 6]),
    leaseCheckpointMs: new RandomStream(request.seed, "plan checkpoints").pick([0, 1000, 3000]),
    keys: random.pick([1, 3, 10, 100]),
    thinkUs: random.pick([2_000, 20_000, 100_000, 400_000]),
    operations: operations.includes("put") ? operations : ["put", ...operations],
    operators: membership ? half(request.seed, "operator", operatorKinds) : random.chance(500) ? ["moveLeader"] : [],
    maintenance: half(request.seed, "upkeep", maintenanceKinds),
    operatorGapUs: random.pick([1_000_000, 3_000_000, 8_000_000]),
    faults: request.kinds ?? (random.chance(50) ? [] : half(request.seed, "fault", ordinaryFaults)),
    hasDisasters: false,
    hasPolicy: false,
    rejoin: new RandomStream(request.seed, "plan rejoin").chance(300),
    faultGapUs: random.pick([300_000, 1_000_000, 3_000_000]),
    leaderPermille: 350,
    latencyUs: random.pick([50, 300, 2_000, 20_000]),
    latencyJitterUs: random.pick([0, 100, 2_000, 30_000]),
    syncUs: random.pick([50, 300, 2_000]),
    syncJitterUs: random.pick([0, 500, 8_000]),
    turnUs: slow ? 2_000 : 20,
    turnJitterUs: slow ? 8_000 : random.pick([0, 30, 500]),
    timerJitterUs: random.pick([0, 1_000, 5_000]),
    driftPpm: random.pick([0, 0, 200, 100_000]),
    restartUs: random.pick([50_000, 300_000, 2_000_000]),
    onlyFaults: request.faults,
  };
  return withPolicy(withDisasters(plan, request) ?? withLeases(plan, request), request);
}
