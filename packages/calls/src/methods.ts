/** The table of all methods. Their kinds and codecs are generated, and a method without a rule does not compile. */
import {
  AuthMethods,
  ClusterMethods,
  ElectionMethods,
  HealthMethods,
  type KvErrorCode,
  KVMethods,
  LeaseMethods,
  LockMethods,
  MaintenanceMethods,
  MembershipMethods,
  type MethodCodecs,
  methodCodecs,
  type MethodTypes,
  WatchMethods,
} from "@quorate/api";

export type MethodPath = keyof MethodTypes;

export interface MethodRule {
  /** A `read` may go to a second member if its outcome is unknown, and a `write` may not. */
  readonly repeat: "read" | "write";
  /** Whether a learner serves the method, or only its serializable requests. By default, it refuses. */
  readonly learner?: true | "serializable";
  /** Served at once and without a leader, even if the client requires one. */
  readonly isLeaderless?: true;
  /** Can take long, and needs no other member. */
  readonly isLocal?: true;
  /** Frequent, and answered within seconds. So a proxy need not tell the cluster that a client has given up. */
  readonly isBrief?: true;
  /** Refuses requests above `shortBytesMax` before they are decoded. */
  readonly ifLong?: { readonly code: KvErrorCode; readonly explanation: string };
}

export type Method<Path extends MethodPath = MethodPath> = MethodCodecs<Path> & MethodRule & { readonly path: Path };

/** A longer request about members would have thousands of URLs, because an empty one needs only two bytes. */
export const shortBytesMax: number = 64 * 1024;

const read = { repeat: "read" } as const;
const write = { repeat: "write" } as const;
const withUrls = { ifLong: { code: "memberBadUrls", explanation: "The request has too many URLs." } } as const;
const operation = {
  learner: true,
  ifLong: { code: "badEdits", explanation: "The request has more than 64 KiB." },
} as const;

function each<Path extends MethodPath>(service: Record<string, Path>, rule: MethodRule): Record<Path, MethodRule> {
  return Object.fromEntries(Object.values(service).map((path) => [path, rule])) as Record<Path, MethodRule>;
}

const rules: Readonly<Record<MethodPath, MethodRule>> = {
  [KVMethods.range]: { ...read, learner: "serializable" },
  [KVMethods.rangeStream]: read,
  [KVMethods.put]: write,
  [KVMethods.deleteRange]: write,
  [KVMethods.txn]: write,
  [KVMethods.compact]: write,
  [WatchMethods.watch]: read,
  [LeaseMethods.leaseGrant]: { ...write, isBrief: true },
  [LeaseMethods.leaseRevoke]: { ...write, isBrief: true },
  [LeaseMethods.leaseKeepAlive]: read,
  [LeaseMethods.leaseTimeToLive]: read,
  [LeaseMethods.leaseLeases]: read,
  [ClusterMethods.memberAdd]: { ...write, ...withUrls },
  [ClusterMethods.memberRemove]: write,
  [ClusterMethods.memberUpdate]: { ...write, ...withUrls },
  [ClusterMethods.memberList]: read,
  [ClusterMethods.memberPromote]: write,
  ...each(AuthMethods, write),
  [MaintenanceMethods.alarm]: write,
  [MaintenanceMethods.status]: { ...read, learner: true },
  [MaintenanceMethods.defragment]: { ...write, isLocal: true },
  [MaintenanceMethods.hash]: { ...read, isLocal: true },
  [MaintenanceMethods.hashKV]: { ...read, isLocal: true },
  [MaintenanceMethods.snapshot]: { ...read, learner: true, isLocal: true },
  [MaintenanceMethods.moveLeader]: write,
  [MaintenanceMethods.downgrade]: write,
  ...each(HealthMethods, read),
  ...each(LockMethods, write),
  ...each(ElectionMethods, write),
  [MembershipMethods.status]: { ...read, learner: true, isLeaderless: true },
  [MembershipMethods.plan]: { ...read, ...operation },
  // Its ID makes it safe to repeat.
  [MembershipMethods.apply]: { ...read, ...operation },
  [MembershipMethods.watch]: { ...read, ...operation },
  [MembershipMethods.cancel]: { ...write, ...operation },
  [MembershipMethods.history]: { ...read, learner: true },
  [MembershipMethods.checkPeer]: { ...read, ...operation },
};

export function methodOf<Path extends MethodPath>(path: Path): Method<Path> {
  return { ...methodCodecs[path], ...rules[path], path };
}

/** All methods by their paths. */
export const methods: ReadonlyMap<string, Method> = new Map(
  (Object.keys(rules) as MethodPath[]).map((path) => [path, methodOf(path)]),
);
