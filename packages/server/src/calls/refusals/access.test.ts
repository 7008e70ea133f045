import {
  AuthMethods,
  decodeClusterStatusResponse,
  decodeStatusDetails,
  decodeTrafficResponse,
  KVMethods,
  LeaseMethods,
  LockMethods,
  MembershipMethods,
  methodSchemas,
  TrafficMethods,
  WatchMethods,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { expect, test } from "vitest";
import { requestFromJson } from "../../gateway/from-json.ts";
import { schemaOf } from "../../gateway/schema.ts";
import { ServedMember } from "../../testing/served-member.ts";

const encode = (path, request) => requestFromJson(schemaOf(methodSchemas[path][0]), request);
const as = (user) => (user === "" ? new Metadata() : new Metadata().add("token", `${user}.1`));
const key = (text, end = "") => ({ key: btoa(text), range_end: btoa(end) });

/** The user vault may use `vault/`, and only write `drop`. The user web has no rights. */
async function started() {
  const lines = [];
  const logger = {
    log: (_level, message, fields) => {
      if (message === "refused a request") lines.push(fields);
    },
  };
  const served = await ServedMember.start(["--auth-token-ttl=3600"], logger);
  const { auth } = served.member.stateMachine;
  const permission = (type, from, to) => ({ type, key: utf8Encode(from), rangeEnd: utf8Encode(to) });
  auth.roles.put({ name: "vault", permissions: [permission(1, "drop", ""), permission(2, "vault/", "vault0")] });
  for (const name of ["root", "vault", "web"]) {
    auth.users.put({ name, hash: "hash", roles: [name], hasNoPassword: false });
    auth.tokens.add(name, 1, name);
  }
  auth.setEnabled(true);
  const begin = (user, path, request) => served.begin(path, encode(path, request), as(user));
  const ask = (...call) => served.answerTo(begin(...call));
  const explanation = async (call) => {
    await expect(served.answerTo(call)).rejects.toThrow(/^etcdserver: /);
    return decodeStatusDetails(call.details).explanation;
  };
  return {
    served,
    lines,
    begin,
    ask,
    explanation,
    refused: (...call) => explanation(begin(...call)),
    audited: () => served.auditLines.map((line) => JSON.parse(line)).filter(({ operation }) => operation === "refused"),
    status: async (user = "root") =>
      decodeClusterStatusResponse(await ask(user, MembershipMethods.status, { check_connections: true }))
        .refusedClients,
  };
}

test.each([
  [KVMethods.range, key("/vault/a"), 'the permission to read the key "/vault/a"'],
  [KVMethods.range, key("/vault/", "/vault0"), 'the permission to read the prefix "/vault/"'],
  [KVMethods.range, key("\0", "\0"), "the permission to read all keys"],
  [KVMethods.deleteRange, key("a", "c"), 'the permission to write the keys from "a" up to "c"'],
  [KVMethods.put, { key: btoa("`x`\n") }, 'the permission to write the key "\\x60x\\x60\\n"'],
  [KVMethods.put, { key: btoa("drop"), prev_kv: true }, 'the permission to read the key "drop"'],
  [
    KVMethods.txn,
    { success: [{ request_put: { key: btoa("vault/a") } }], failure: [{ request_range: key("other") }] },
    'the permission to read the key "other"',
  ],
  [AuthMethods.userList, {}, "the role root"],
])(
  "a refused call %s with %j tells the client, the log and the audit log that it lacks %s",
  async (path, request, lack) => {
    const { refused, lines, audited } = await started();
    expect(await refused("vault", path, request)).toContain(`The user "vault" lacks ${lack}.`);
    expect(lines).toMatchObject([{ user: "vault", method: path, cause: `it lacks ${lack}` }]);
    expect(audited()).toMatchObject([{ user: "vault", method: path, permission: lines[0].permission }]);
  },
);

test("writes that are refused together each name their own key", async () => {
  const { begin, explanation } = await started();
  const calls = ["a", "b"].map((name) => begin("vault", KVMethods.put, { key: btoa(name) }));
  expect([await explanation(calls[0]), await explanation(calls[1])].join()).toMatch(/key "a".*key "b"/);
});

test("only the operator learns the key of a lease that a client may not use, and a refused lock names its key", async () => {
  const { ask, refused, lines } = await started();
  await ask("root", LeaseMethods.leaseGrant, { ID: 5, TTL: 60 });
  expect(await refused("vault", LockMethods.lock, { name: btoa("jobs"), lease: 5 })).toContain('"jobs/');
  await ask("root", KVMethods.put, { key: btoa("hidden"), lease: 5 });
  expect(await refused("vault", LeaseMethods.leaseRevoke, { ID: 5 })).toContain("write a key of the lease.");
  expect(await refused("vault", LeaseMethods.leaseTimeToLive, { ID: 5, keys: true })).toContain(
    "read a key of the lease.",
  );
  expect(lines.slice(1).map((line) => line.key)).toEqual(["hidden", "hidden"]);
});

test("top counts refused calls and watches, and the log leaves out a health check", async () => {
  const { served, begin, refused, lines, audited } = await started();
  const sample = begin("root", TrafficMethods.sample, { duration_ms: 5000 });
  await refused("vault", KVMethods.range, key("health"));
  await refused("", KVMethods.put, { key: btoa("open") });
  served.stream(WatchMethods.watch, as("vault")).send(encode(WatchMethods.watch, { create_request: key("/v", "/w") }));
  const { total, clients } = decodeTrafficResponse(await served.answerTo(sample));
  expect([total.refused, Buffer.from(clients[0].name).toString(), clients[0].refused]).toEqual([3, "user vault", 2]);
  expect(lines.map((line) => line.key)).toEqual(["open", "/v"]);
  expect(audited()).toMatchObject([{ reason: "USER_EMPTY" }, { key: "/v", "range-end": "/w", permission: "read" }]);
});

test("a flood of refusals writes few lines, and hides no other client", async () => {
  const { served, refused, lines, audited } = await started();
  const read = (user, name) => refused(user, KVMethods.range, { ...key(name), serializable: true });
  for (let i = 0; i < 500; i++) await read("vault", `k${i}`);
  await read("web", "k");
  expect([lines.length, lines.at(-1).user, audited().length]).toEqual([11, "web", 101]);
  await served.clock.advance(1000);
  await read("vault", "k");
  expect(audited().at(-1).omitted).toBe(400);
});

test("the status tells only root of a refused client, until it has the permission or has been quiet", async () => {
  const { served, ask, refused, status } = await started();
  for (const user of ["vault", "vault", "web"]) await refused(user, KVMethods.range, key("/vault/a"));
  expect(await status("vault")).toEqual([]);
  expect(await status()).toMatchObject([{ client: "user vault", kind: "permission", count: 2 }, { user: "web" }]);
  await ask("root", AuthMethods.roleGrantPermission, { name: "vault", perm: key("/vault/", "/vault0") });
  expect(await status()).toMatchObject([{ user: "web" }]);
  await served.clock.advance(6 * 60_000);
  expect(await status()).toEqual([]);
});
