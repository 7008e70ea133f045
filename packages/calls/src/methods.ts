/** The table of all methods. Their kinds and codecs are generated, and a method without a rule does not compile. */
import {
  AuthMethods,
  AuthorsMethods,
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
  TrafficMethods,
  TrustMethods,
  WatchMethods,
} from "@quorate/api";

export type MethodPath = keyof MethodTypes;

/**
 * Who may call a method while authentication is on. `keys`: the handler checks the permissions of the user, or that there
 * is one. `handler`: it also identifies the user, because a refusal has another form there.
 */
export type Access = "anybody" | "handler" | "keys" | "user" | "admin";

export interface MethodRule {
  readonly access: Access;
  /** The paths of the JSON gateway, after `/v3/`. */
  readonly http: readonly string[];
  /** A `read` may go to a second member if its outcome is unknown, and a `write` may not. */
  readonly repeat: "read" | "write";
  /** `data`: keys, leases or users. `cluster`: members, alarms, settings or files. Undefined if the method only reads. */
  readonly changes?: "data" | "cluster";
  /** Whether a learner serves the method, or only its serializable requests. By default, it refuses. */
  readonly learner?: true | "serializable";
  /** Served at once and without a leader, even if the client requires one. Then it needs no user, because nobody can log in. */
  readonly isLeaderless?: true;
  /** Can take long, and needs no other member. */
  readonly isLocal?: true;
  /** Waits on purpose, so its duration says nothing about the load. */
  readonly waits?: true;
  /** Refuses requests above `shortBytesMax` before they are decoded. */
  readonly ifLong?: { readonly code: KvErrorCode; readonly explanation: string };
}

export type Method<Path extends MethodPath = MethodPath> = MethodCodecs<Path> & MethodRule & { readonly path: Path };

/** A longer request about members would have thousands of URLs, because an empty one needs only two bytes. */
export const shortBytesMax: number = 64 * 1024;

const read = (access: Access, ...http: string[]): MethodRule => ({ access, http, repeat: "read" });
const write = (access: Access, ...http: string[]): MethodRule => ({ access, http, repeat: "write", changes: "data" });
const manage = (access: Access, ...http: string[]): MethodRule => ({ ...write(access, ...http), changes: "cluster" });
const withUrls = { ifLong: { code: "memberBadUrls", explanation: "The request has too many URLs." } } as const;
const operation = {
  learner: true,
  ifLong: { code: "badEdits", explanation: "The request has more than 64 KiB." },
} as const;

const rules: Readonly<Record<MethodPath, MethodRule>> = {
  [KVMethods.range]: { ...read("keys", "kv/range"), learner: "serializable" },
  [KVMethods.rangeStream]: read("keys"),
  [KVMethods.put]: write("keys", "kv/put"),
  [KVMethods.deleteRange]: write("keys", "kv/deleterange"),
  [KVMethods.txn]: write("keys", "kv/txn"),
  [KVMethods.compact]: write("admin", "kv/compaction"),
  [WatchMethods.watch]: read("handler", "watch"),
  [LeaseMethods.leaseGrant]: write("user", "lease/grant"),
  [LeaseMethods.leaseRevoke]: write("user", "lease/revoke", "kv/lease/revoke"),
  [LeaseMethods.leaseKeepAlive]: read("handler", "lease/keepalive"),
  [LeaseMethods.leaseTimeToLive]: read("user", "lease/timetolive", "kv/lease/timetolive"),
  [LeaseMethods.leaseLeases]: read("user", "lease/leases", "kv/lease/leases"),
  [ClusterMethods.memberAdd]: { ...manage("admin", "cluster/member/add"), ...withUrls },
  [ClusterMethods.memberRemove]: manage("admin", "cluster/member/remove"),
  [ClusterMethods.memberUpdate]: { ...manage("admin", "cluster/member/update"), ...withUrls },
  [ClusterMethods.memberList]: read("user", "cluster/member/list"),
  [ClusterMethods.memberPromote]: manage("admin", "cluster/member/promote"),
  [AuthMethods.authEnable]: write("admin", "auth/enable"),
  [AuthMethods.authDisable]: write("admin", "auth/disable"),
  [AuthMethods.authStatus]: read("keys", "auth/status"),
  // Otherwise a user with a password could not make the calls that a learner serves.
  [AuthMethods.authenticate]: { ...read("anybody", "auth/authenticate"), learner: true },
  [AuthMethods.userAdd]: write("admin", "auth/user/add"),
  [AuthMethods.userGet]: read("keys", "auth/user/get"),
  [AuthMethods.userList]: read("admin", "auth/user/list"),
  [AuthMethods.userDelete]: write("admin", "auth/user/delete"),
  [AuthMethods.userChangePassword]: write("admin", "auth/user/changepw"),
  [AuthMethods.userGrantRole]: write("admin", "auth/user/grant"),
  [AuthMethods.userRevokeRole]: write("admin", "auth/user/revoke"),
  [AuthMethods.roleAdd]: write("admin", "auth/role/add"),
  [AuthMethods.roleGet]: read("keys", "auth/role/get"),
  [AuthMethods.roleList]: read("admin", "auth/role/list"),
  [AuthMethods.roleDelete]: write("admin", "auth/role/delete"),
  [AuthMethods.roleGrantPermission]: write("admin", "auth/role/grant"),
  [AuthMethods.roleRevokePermission]: write("admin", "auth/role/revoke"),
  [MaintenanceMethods.alarm]: manage("user", "maintenance/alarm"),
  [MaintenanceMethods.status]: { ...read("user", "maintenance/status"), learner: true },
  [MaintenanceMethods.defragment]: { ...manage("admin", "maintenance/defragment"), learner: true, isLocal: true },
  [MaintenanceMethods.hash]: { ...read("admin", "maintenance/hash"), learner: true, isLocal: true },
  [MaintenanceMethods.hashKV]: { ...read("admin", "maintenance/hashkv"), learner: true, isLocal: true },
  [MaintenanceMethods.snapshot]: { ...read("admin", "maintenance/snapshot"), learner: true, isLocal: true },
  [MaintenanceMethods.moveLeader]: manage("admin", "maintenance/transfer-leadership"),
  [MaintenanceMethods.downgrade]: manage("admin", "maintenance/downgrade"),
  [HealthMethods.check]: read("anybody"),
  [HealthMethods.list]: read("anybody"),
  [HealthMethods.watch]: read("anybody"),
  [LockMethods.lock]: { ...write("handler", "lock/lock"), waits: true },
  [LockMethods.unlock]: write("handler", "lock/unlock"),
  [ElectionMethods.campaign]: { ...write("handler", "election/campaign"), waits: true },
  [ElectionMethods.proclaim]: write("handler", "election/proclaim"),
  [ElectionMethods.leader]: read("handler", "election/leader"),
  [ElectionMethods.observe]: read("handler", "election/observe"),
  [ElectionMethods.resign]: write("handler", "election/resign"),
  [MembershipMethods.status]: { ...read("user", "membership/status"), learner: true, isLeaderless: true },
  [MembershipMethods.plan]: { ...read("user", "membership/plan"), ...operation },
  // Its ID makes it safe to repeat.
  [MembershipMethods.apply]: { ...manage("admin", "membership/apply"), repeat: "read", ...operation },
  [MembershipMethods.watch]: { ...read("user", "membership/watch"), ...operation },
  [MembershipMethods.cancel]: { ...manage("admin", "membership/cancel"), ...operation },
  [MembershipMethods.history]: { ...read("user", "membership/history"), learner: true },
  [MembershipMethods.checkPeer]: { ...read("admin", "membership/checkpeer"), ...operation },
  [MembershipMethods.getSettings]: { ...read("user", "membership/settings/get"), learner: true },
  [MembershipMethods.setSettings]: { ...manage("admin", "membership/settings/set"), learner: true },
  [TrustMethods.clients]: { ...read("anybody"), learner: true, isLeaderless: true },
  [TrafficMethods.sample]: { ...read("admin", "traffic/sample"), learner: true, isLocal: true, waits: true },
  [AuthorsMethods.find]: {
    ...read("admin", "authors/find"),
    learner: true,
    ifLong: { code: "requestTooLarge", explanation: "The request has too many revisions." },
  },
};

export function methodOf<Path extends MethodPath>(path: Path): Method<Path> {
  return { ...methodCodecs[path], ...rules[path], path };
}

/** All methods by their paths. */
export const methods: ReadonlyMap<string, Method> = new Map(
  (Object.keys(rules) as MethodPath[]).map((path) => [path, methodOf(path)]),
);

/** The paths of the methods that keep their connection for as long as the client likes, such as watches and locks. */
export const lastingPaths: ReadonlySet<string> = new Set(
  [...methods.values()]
    .filter(({ kind, waits, isLocal }) => (kind !== "unary" || waits === true) && isLocal !== true)
    .map(({ path }) => path)
    .filter((path) => path !== KVMethods.rangeStream),
);
