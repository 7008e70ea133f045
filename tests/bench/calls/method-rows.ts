/** The rows of `npm run bench -- --methods`: each method that etcd has, with a small input, and a large one if it can grow. */
import {
  AuthMethods as Auth,
  ClusterMethods as Cluster,
  ElectionMethods as Election,
  HealthMethods as Health,
  KVMethods as KV,
  LeaseMethods as Lease,
  LockMethods as Lock,
  MaintenanceMethods as Maintenance,
  WatchMethods as Watch,
} from "@quorate/api";
import type { MethodPath } from "@quorate/calls";
import { freePorts } from "../../support/index.ts";
import { objectOf } from "../large/objects.ts";
import { base64, type Json, type Send } from "./routes.ts";

export interface MethodRow {
  /** Methods that undo each other share a row. */
  readonly paths: readonly MethodPath[];
  readonly input: string;
  readonly calls: number;
  /** Runs once before all calls of this row. Later rows find what it has left. */
  readonly setUp?: (send: Send) => Promise<unknown>;
  /** Prepares one call, and is not measured. @param id differs for each call. */
  readonly prepare?: (send: Send, id: number) => Promise<Json>;
  readonly call: (send: Send, id: number, prepared: Json) => Promise<unknown>;
}

const [many, some, few] = [100, 15, 4];
const listed = 3000;
const keptLease = 7;
const root = { name: "root", password: "a right password" };

const bytes = (length: number): string => base64(Buffer.alloc(length, objectOf(length)));
const [small, medium, large] = [bytes(40), bytes(700), bytes(300_000)];
const nameOf = (id: number): string => base64(`name/${id}`);
const below = (folder: string): Json => ({ key: base64(`${folder}/`), range_end: base64(`${folder}0`) });
const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const oneKey = { key: base64("list/7") };

/** Writes keys in transactions of 100, and returns the last response. */
async function putKeys(send: Send, folder: string, count: number, put: Json = { value: medium }): Promise<Json> {
  let response: Json = {};
  for (let first = 0; first < count; first += 100) {
    const keys = times(Math.min(100, count - first), (at) => base64(`${folder}/${first + at}`));
    response = await send(KV.txn, { success: keys.map((key) => ({ request_put: { ...put, key } })) });
  }
  return response;
}

const inParallel = (count: number, call: (at: number) => Promise<unknown>) => Promise.all(times(count, call));
const grant = (send: Send, ID = 0): Promise<Json> => send(Lease.leaseGrant, { ID, TTL: 36_000 });
const campaign = (send: Send, id: number, value = small): Promise<Json> =>
  send(Election.campaign, { name: nameOf(id), lease: keptLease, value });
const addUser = (send: Send, name: string) => send(Auth.userAdd, { name, options: { no_password: true } });
const permit = (send: Send, name: string, id: number) =>
  send(Auth.roleGrantPermission, { name, perm: { permType: "READ", key: nameOf(id) } });

/** A row whose calls have one request each. */
function row(
  path: MethodPath,
  input: string,
  calls: number,
  request: Json | ((id: number, prepared: Json) => Json) = {},
  { until, ...steps }: Pick<MethodRow, "setUp" | "prepare"> & { readonly until?: (response: Json) => boolean } = {},
): MethodRow {
  const call: MethodRow["call"] = (send, id, prepared) =>
    send(path, typeof request === "function" ? request(id, prepared) : request, { until });
  return { paths: [path], input, calls, call, ...steps };
}

const untilFirst = { until: () => true };

/** Replays the events that have written a folder. */
function replay(input: string, calls: number, folder: string, events: number): MethodRow {
  const call: MethodRow["call"] = (send) => {
    let left = events;
    const until = (response: Json): boolean => (left -= response["events"]?.length ?? 0) === 0;
    return send(Watch.watch, { create_request: { ...below(folder), start_revision: 1 } }, { until });
  };
  return { paths: [Watch.watch], input, calls, call };
}

const readRows: readonly MethodRow[] = [
  row(KV.range, "one key", many, oneKey, {
    setUp: (send) => Promise.all([putKeys(send, "list", listed), putKeys(send, "single", 1), grant(send, keptLease)]),
  }),
  row(KV.range, "3,000 keys of 700 B", some, below("list")),
  row(KV.range, "the newest 10 of these", some, {
    ...below("list"),
    limit: 10,
    sort_order: "DESCEND",
    sort_target: "MOD",
  }),
  row(KV.rangeStream, "one key", many, oneKey),
  row(KV.rangeStream, "3,000 keys", some, below("list")),
  replay("one past event", some, "single", 1),
  replay("3,000 past events", few, "list", listed),
  row(Maintenance.hash, "3,000 keys", some),
  row(Maintenance.hashKV, "3,000 keys", some),
  row(Maintenance.snapshot, "3,000 keys", few),
  row(Maintenance.defragment, "3,000 keys", few),
];

const writeRows: readonly MethodRow[] = [
  row(KV.put, "40 B", many, (id) => ({ key: nameOf(id), value: small })),
  row(KV.put, "300 kB, with prev_kv", some, { key: base64("large"), value: large, prev_kv: true }),
  row(KV.txn, "compare and put", many, (id) => ({
    compare: [{ key: nameOf(id), target: "VERSION", version: 0 }],
    success: [{ request_put: { key: nameOf(id), value: small } }],
  })),
  row(KV.txn, "100 compares, 60 puts, 60 gets", some, {
    compare: times(100, (at) => ({ key: base64(`list/${at}`), target: "VALUE", value: medium })),
    success: [
      ...times(60, (at) => ({ request_put: { key: base64(`txn/${at}`), value: medium } })),
      ...times(60, (at) => ({ request_range: { key: base64(`list/${at}`) } })),
    ],
  }),
  row(KV.deleteRange, "one key", many, (id) => below(`old${id}`), {
    prepare: (send, id) => putKeys(send, `old${id}`, 1),
  }),
  row(KV.deleteRange, "500 keys, with prev_kv", few, (id) => ({ ...below(`old${id}`), prev_kv: true }), {
    prepare: (send, id) => putKeys(send, `old${id}`, 500),
  }),
  ...[1, 500].map((rows) =>
    row(KV.compact, `${rows} old versions`, few, (_, { header }) => ({ revision: header.revision, physical: true }), {
      prepare: (send) => putKeys(send, "rewritten", rows),
    }),
  ),
];

const leaseRows: readonly MethodRow[] = [
  row(Lease.leaseLeases, "one lease", many),
  // etcd's proxy may not answer a new stream for a lease that it has just renewed for another one.
  row(Lease.leaseKeepAlive, "a stream for one renewal", many, (_, { ID }) => ({ ID }), {
    ...untilFirst,
    prepare: (send) => grant(send),
  }),
  row(Lease.leaseTimeToLive, "no keys", many, { ID: keptLease }),
  row(
    Lease.leaseTimeToLive,
    "2,000 keys",
    some,
    { ID: keptLease, keys: true },
    { setUp: (send) => putKeys(send, "leased", 2000, { lease: keptLease }) },
  ),
  row(Lease.leaseRevoke, "no keys", many, (_, { ID }) => ({ ID }), { prepare: (send) => grant(send) }),
  row(Lease.leaseRevoke, "500 keys", few, (ID) => ({ ID }), {
    prepare: (send, id) => grant(send, id).then(() => putKeys(send, `leased${id}`, 500, { lease: id })),
  }),
  row(Lease.leaseGrant, "one lease", many, { TTL: 36_000 }),
  row(Lease.leaseLeases, "over 2,000 leases", some, {}, { setUp: (send) => inParallel(2000, () => grant(send)) }),
];

const lockRows: readonly MethodRow[] = [
  row(Lock.lock, "a free lock", many, (id) => ({ name: nameOf(id), lease: keptLease })),
  row(Lock.unlock, "no waiter", many, (_, { key }) => ({ key }), {
    prepare: (send, id) => send(Lock.lock, { name: nameOf(id), lease: keptLease }),
  }),
  ...[
    { input: "40 B", calls: many, value: small, name: -1 },
    { input: "300 kB", calls: some, value: large, name: -2 },
  ].flatMap(({ input, calls, value, name }) => [
    row(Election.campaign, input, calls, (id) => ({ name: nameOf(id), lease: keptLease, value })),
    row(Election.proclaim, input, calls, (_, { leader }) => ({ leader, value }), { prepare: campaign }),
    row(Election.leader, input, calls, { name: nameOf(name) }, { setUp: (send) => campaign(send, name, value) }),
    row(Election.observe, input, calls, { name: nameOf(name) }, untilFirst),
  ]),
  row(Election.resign, "no other candidate", many, (_, { leader }) => ({ leader }), { prepare: campaign }),
];

const clusterRows: readonly MethodRow[] = [
  row(Maintenance.status, "", many),
  row(Maintenance.alarm, "the list", many),
  row(Maintenance.moveLeader, "to the leader itself", many, (_, { leader }) => ({ targetID: leader }), {
    prepare: (send) => send(Maintenance.status, {}),
  }),
  {
    paths: [Maintenance.downgrade],
    input: "a refused version",
    calls: many,
    call: (send) => refused(send(Maintenance.downgrade, { action: "VALIDATE", version: "3.1" }), /downgrade|version/),
  },
  row(Health.check, "", many),
  row(Health.list, "", many),
  row(Health.watch, "the first state", many, {}, untilFirst),
  row(Cluster.memberList, "one member", many, { linearizable: true }),
  {
    paths: [Cluster.memberPromote],
    input: "a voter, which is refused",
    calls: many,
    prepare: (send) => send(Maintenance.status, {}),
    call: (send, _, { leader }) => refused(send(Cluster.memberPromote, { ID: leader }), /only promote a learner/),
  },
  {
    paths: [Cluster.memberAdd, Cluster.memberUpdate, Cluster.memberRemove],
    input: "a learner that never starts",
    calls: few,
    prepare: async () => ({ urls: (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) }),
    call: async (send, _, { urls: [first, second] }) => {
      const { ID } = (await send(Cluster.memberAdd, { peerURLs: [first], isLearner: true }))["member"];
      await send(Cluster.memberUpdate, { ID, peerURLs: [second] });
      await send(Cluster.memberRemove, { ID });
    },
  },
];

async function refused(call: Promise<unknown>, reason: RegExp): Promise<void> {
  const outcome = await call.then(() => "no refusal", String);
  if (!reason.test(outcome)) throw new Error(outcome);
}

const authRows: readonly MethodRow[] = [
  row(Auth.authStatus, "", many),
  row(Auth.userList, "one user", many, {}, { setUp: (send) => send(Auth.userAdd, root) }),
  row(Auth.roleList, "one role", many, {}, { setUp: (send) => send(Auth.roleAdd, { name: "root" }) }),
  row(
    Auth.userGet,
    "one role",
    many,
    { name: "root" },
    { setUp: (send) => send(Auth.userGrantRole, { user: "root", role: "root" }) },
  ),
  row(Auth.roleGet, "root", many, { role: "root" }),
  {
    paths: [Auth.authEnable, Auth.authenticate, Auth.authDisable],
    input: "a repeated login",
    calls: few,
    call: async (send) => {
      await send(Auth.authEnable, {});
      const { token } = await send(Auth.authenticate, root);
      await send(Auth.authDisable, {}, { token });
    },
  },
  row(Auth.userAdd, "a password", few, (id) => ({ ...root, name: `user${id}` })),
  row(Auth.userChangePassword, "a password", few, root),
  row(Auth.userDelete, "no roles", many, (id) => ({ name: `user${id}` }), {
    prepare: (send, id) => addUser(send, `user${id}`),
  }),
  row(Auth.roleDelete, "few users", many, (id) => ({ role: `role${id}` }), {
    prepare: (send, id) => send(Auth.roleAdd, { name: `role${id}` }),
  }),
  {
    paths: [Auth.userGrantRole, Auth.userRevokeRole],
    input: "one role",
    calls: many,
    setUp: (send) => addUser(send, "ann"),
    call: async (send) => {
      await send(Auth.userGrantRole, { user: "ann", role: "root" });
      await send(Auth.userRevokeRole, { name: "ann", role: "root" });
    },
  },
  ...[0, 500].map(
    (others): MethodRow => ({
      paths: [Auth.roleGrantPermission, Auth.roleRevokePermission],
      input: `${others} other permissions`,
      calls: others === 0 ? many : some,
      setUp: async (send) => {
        await send(Auth.roleAdd, { name: `with${others}` });
        await inParallel(others, (at) => permit(send, `with${others}`, -at));
      },
      call: async (send, id) => {
        await permit(send, `with${others}`, id);
        await send(Auth.roleRevokePermission, { role: `with${others}`, key: nameOf(id) });
      },
    }),
  ),
  row(Auth.roleGet, "500 permissions", some, { role: "with500" }),
  row(Auth.roleAdd, "one role", many, (id) => ({ name: `role${id}` })),
  row(Auth.roleList, "the added roles", some),
  row(Auth.userList, "500 users", some, {}, { setUp: (send) => inParallel(500, (at) => addUser(send, `${at}`)) }),
  row(Auth.roleDelete, "500 users", some, (id) => ({ role: `role${id}` }), {
    prepare: (send, id) => send(Auth.roleAdd, { name: `role${id}` }),
  }),
];

/** They run in this order on one member. */
export const methodRows: readonly MethodRow[] = [
  ...readRows,
  ...writeRows,
  ...leaseRows,
  ...lockRows,
  ...clusterRows,
  ...authRows,
];
