/**
 * Makes every call with every kind of token, over gRPC and JSON, and compares the outcome with etcd 3.7. The test signs the
 * tokens itself, so that they can be expired or outdated.
 */
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { AuthMethods, ElectionMethods, KVMethods, LeaseMethods, TrustMethods } from "@quorate/api";
import { type MethodPath, methods } from "@quorate/calls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { realBinary, Scope } from "../../support/index.ts";
import { b64, overGrpc, overJson, type Send } from "./json-calls.ts";
import { Pair, type Side } from "./pair.ts";

const scope = new Scope();
afterAll(() => scope.close());

const secret = "a secret that only this test and its servers know";

function sign(username: string, revision: number, seconds = 600): string {
  const claims = { username, revision, exp: Math.floor(Date.now() / 1000) + seconds };
  const text = [{ alg: "HS256", typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
}

const tokens: Record<string, (revision: number) => string | undefined> = {
  "no token": () => undefined,
  malformed: () => "no.token",
  expired: (revision) => sign("root", revision, -60),
  "deleted user": (revision) => sign("gone", revision),
  "old revision": (revision) => sign("writer", revision - 1),
  "without the right": (revision) => sign("other", revision),
  "with the right": (revision) => sign("writer", revision),
  root: (revision) => sign("root", revision),
};

const key = b64("app/k");
const leader = { name: b64("app/e"), key: b64("app/e/7"), rev: 1, lease: 7 };
const member = { ID: 1 };
const user = { name: "nobody" };
const role = { role: "nothing" };

/** Most changes fail after the check of the user, so that the next call finds the same state. */
const requests: Record<string, object> = {
  "KV/Range": { key },
  "KV/RangeStream": { key },
  "KV/Put": { key, lease: 7, prev_kv: true },
  "KV/DeleteRange": { key },
  "KV/Txn": { compare: [{ key }], failure: [{ request_txn: { success: [{ request_put: { key } }] } }] },
  "KV/Compact": { revision: 1e9 },
  "Watch/Watch": { create_request: { key } },
  "Lease/LeaseGrant": { ID: 7, TTL: 600 },
  "Lease/LeaseRevoke": { ID: 7 },
  "Lease/LeaseKeepAlive": { ID: 7 },
  "Lease/LeaseTimeToLive": { ID: 7, keys: true },
  "Lease/LeaseLeases": {},
  "Cluster/MemberAdd": { peerURLs: ["{peer}"], isLearner: true },
  "Cluster/MemberRemove": member,
  "Cluster/MemberUpdate": { ...member, peerURLs: ["http://127.0.0.1:1"] },
  "Cluster/MemberList": {},
  "Cluster/MemberPromote": member,
  "Auth/AuthEnable": {},
  "Auth/AuthDisable": {},
  "Auth/AuthStatus": {},
  "Auth/Authenticate": { name: "writer", password: "pw" },
  "Auth/UserAdd": { name: "other", password: "pw" },
  "Auth/UserGet": { name: "writer" },
  "Auth/UserList": {},
  "Auth/UserDelete": user,
  "Auth/UserChangePassword": { ...user, password: "pw" },
  "Auth/UserGrantRole": { user: "nobody", ...role },
  "Auth/UserRevokeRole": { ...user, ...role },
  "Auth/RoleAdd": { name: "other" },
  "Auth/RoleGet": { role: "writer" },
  "Auth/RoleList": {},
  "Auth/RoleDelete": role,
  "Auth/RoleGrantPermission": { name: "nothing", perm: { key } },
  "Auth/RoleRevokePermission": { ...role, key },
  "Maintenance/Alarm": { action: "DEACTIVATE", alarm: "NOSPACE", memberID: 1 },
  "Maintenance/Status": {},
  "Maintenance/Defragment": {},
  "Maintenance/Hash": {},
  "Maintenance/HashKV": {},
  "Maintenance/Snapshot": {},
  "Maintenance/MoveLeader": { targetID: 1 },
  "Maintenance/Downgrade": { version: "x" },
  "Health/Check": {},
  "Health/List": {},
  "Health/Watch": {},
  "Lock/Lock": { name: b64("app/l"), lease: 7 },
  "Lock/Unlock": { key: b64("app/l/7") },
  "Election/Campaign": { name: leader.name, lease: 7 },
  "Election/Proclaim": { leader },
  "Election/Leader": { name: leader.name },
  "Election/Observe": { name: leader.name },
  "Election/Resign": { leader },
};

/** The calls of Quorate that etcd does not have, and whether they need the role root. */
const ownCalls: Record<string, boolean> = {
  "Membership/Status": false,
  "Membership/Plan": false,
  "Membership/Watch": false,
  "Membership/History": false,
  "Membership/Apply": true,
  "Membership/Cancel": true,
  "Membership/CheckPeer": true,
  "Membership/GetSettings": false,
  "Membership/SetSettings": true,
  "Traffic/Sample": true,
  "Authors/Find": true,
};

/** A proxy may have no user. */
const openCall = "Trust/Clients";

const nameOf = (path: string): string => path.replace(/^.*\./, "");
const isOwn = (path: string): boolean => path.startsWith("/quoratepb.");

async function asRoot(side: Side, path: MethodPath, body: object): Promise<void> {
  const { code, message } = await overGrpc(side, path, body, sign("root", 1e6));
  if (code !== 0 && !message.includes("lease already exists")) throw new Error(`${path}: ${message}`);
}

async function setUp(side: Side): Promise<void> {
  for (const [name, prefix] of [
    ["root", "root"],
    ["writer", "app"],
    ["other", "else"],
    ["gone", "app"],
  ]) {
    await asRoot(side, AuthMethods.userAdd, { name, password: "pw" });
    await asRoot(side, AuthMethods.roleAdd, { name });
    await asRoot(side, AuthMethods.userGrantRole, { user: name, role: name });
    const perm = { permType: "READWRITE", key: b64(`${prefix}/`), range_end: b64(`${prefix}0`) };
    await asRoot(side, AuthMethods.roleGrantPermission, { name, perm });
  }
  await asRoot(side, AuthMethods.userDelete, { name: "gone" });
}

/** Returns the outcome for each kind of token. */
async function row(side: Side, send: Send, path: string): Promise<Record<string, string>> {
  const outcomes: Record<string, string> = {};
  const request = JSON.parse(
    JSON.stringify(requests[nameOf(path)] ?? {}).replace("{peer}", side.member.peerUrl),
  ) as object;
  for (const [kind, tokenAt] of Object.entries(tokens)) {
    await asRoot(side, AuthMethods.authEnable, {});
    await asRoot(side, LeaseMethods.leaseGrant, { ID: 7, TTL: 600 });
    await asRoot(side, KVMethods.txn, {
      success: [key, leader.key].map((one) => ({ request_put: { key: one, lease: 7 } })),
    });
    const revision = Number(
      (await overGrpc(side, AuthMethods.authStatus, {}, sign("root", 1e6))).body?.["authRevision"],
    );
    const { status = "", code, message, body } = await send(side, path, request, tokenAt(revision));
    outcomes[kind] = `${status} ${code} ${message}${(body?.["cancel_reason"] as string | undefined) ?? ""}`.trim();
  }
  return outcomes;
}

test("each method has a row in the matrix of permissions", () => {
  const known = [...Object.keys(requests), ...Object.keys(ownCalls), openCall];
  expect([...methods.keys()].map(nameOf).sort()).toEqual(known.sort());
});

describe.skipIf(["etcd-3.6", "etcd-3.7"].some((name) => realBinary(name) === undefined))("with authentication", () => {
  let pair: Pair;
  let older: Pair;
  beforeAll(async () => {
    const file = join(scope.dir(), "secret");
    writeFileSync(file, secret);
    const flags = [`--auth-token=jwt,priv-key=${file},sign-method=HS256`, "--bcrypt-cost=4", "--unsafe-no-fsync"];
    pair = await Pair.start(scope, { oracle: "etcd-3.7", flags });
    older = await Pair.start(scope, { oracle: "etcd-3.6", flags });
    await Promise.all([...pair.sides, ...older.sides].map(setUp));
  });

  const calls = [...methods.values()].flatMap(({ path, http }) => [
    { path, name: nameOf(path), over: "gRPC", send: overGrpc },
    ...(http.length > 0 ? [{ path, name: nameOf(path), over: "JSON", send: overJson }] : []),
  ]);

  test.each(calls.filter(({ path }) => !isOwn(path)))(
    "$name over $over permits and refuses the same tokens as etcd",
    async ({ path, send }) => {
      // Only a cluster of version 3.7 tells everybody the status.
      const { oracle, ours: own } = path === AuthMethods.authStatus ? older : pair;
      // etcd ends a refused observation without an error. Quorate refuses it like the question for the leader.
      const model = path === ElectionMethods.observe ? ElectionMethods.leader : path;
      const [theirs, ours] = await Promise.all([row(oracle, send, model), row(own, send, path)]);
      expect(ours).toEqual(theirs);
    },
  );

  test("a proxy learns the revocations with any token or none", async () => {
    const outcomes = Object.values(await row(pair.ours, overGrpc, TrustMethods.clients));
    expect(new Set(outcomes)).toEqual(new Set(["0"]));
  });

  test.each(calls.filter(({ name }) => name in ownCalls))(
    "$name over $over needs a user, and the role root for a change",
    async ({ path, name, send }) => {
      const outcomes = await row(pair.ours, send, path);
      const refusals = Object.values(outcomes).map(
        (text) => /user name is empty|invalid auth token|user name not found|permission denied/.exec(text)?.[0],
      );
      const [denied, missing] = ownCalls[name] ? ["permission denied", "user name not found"] : [];
      expect(refusals).toEqual([
        "user name is empty",
        "invalid auth token",
        "invalid auth token",
        missing,
        denied,
        denied,
        denied,
        undefined,
      ]);
    },
  );
});
