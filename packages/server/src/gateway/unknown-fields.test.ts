import { methods } from "@quorate/calls";
import { expect, test } from "vitest";
import { setUpGateway } from "../testing/gateway-rig.ts";

const key = "YQ==";
const header = { revision: "5" };

async function send(path, body) {
  const { open, gateway } = setUpGateway({}, 128);
  let isHandled = false;
  const method = [...methods.values()].find(({ http }) => http.includes(path));
  if (method.kind === "unary") gateway.unary(method.path, () => (isHandled = true));
  else gateway.stream(method.path, (call) => call.onMessage(() => (isHandled = true)));
  const { http } = await open(path, JSON.stringify(body));
  return { isHandled, sent: http.sent.join() };
}

test.each([
  ["kv/txn", { compares: [{ key }], success: [{ request_put: { key } }] }, "compares"],
  ["kv/txn", { compare: [{ key, target: "MOD", modrevision: 7 }] }, "modrevision"],
  ["kv/txn", { failure: [{ request_txn: { success: [{ requestPut: { key, val: key } }] } }] }, "val"],
  ["kv/txn", { compare: [{ key, target: "MOD", mod_rev: 7 }] }, "mod_rev"],
  ["kv/txn", { if: [{ key }], success: [{ request_put: { key } }] }, "if"],
  ["kv/txn", { success: [{ request_put: { key } }], failure: [{ request_put: { key, ttl: 5 } }] }, "ttl"],
  ["kv/put", { key, vaule: key }, "vaule"],
  ["kv/put", { key, Value: key }, "Value"],
  ["kv/put", { key, value: key, TTL: 5 }, "TTL"],
  ["kv/put", { key, value: key, leaseID: 5 }, "leaseID"],
  ["kv/put", { key, value: key, prevExist: true }, "prevExist"],
  ["kv/deleterange", { key, end: key }, "end"],
  ["kv/deleterange", { key, dryRun: true }, "dryRun"],
  ["kv/compaction", { rev: 5 }, "rev"],
  ["lease/grant", { ttl_seconds: 600 }, "ttl_seconds"],
  ["lock/lock", { name: key, ttl: 5 }, "ttl"],
  ["auth/user/changepw", { name: "u", password: "old", new_password: "new" }, "new_password"],
  ["auth/role/grant", { name: "r", perm: { key, prefix: true } }, "prefix"],
  ["kv/put", { key, val: key }, "val"],
  ["kv/put", { key, value: key, mod_revision: "7" }, "mod_revision"],
  ["kv/deleterange", { key, prefix: true }, "prefix"],
  ["lease/grant", { ttl: 600 }, "ttl"],
  ["cluster/member/add", { peerURLs: ["http://a:1"], learner: true }, "learner"],
  ["auth/role/grant", { name: "r", perm: { key, type: "WRITE" } }, "type"],
  ["membership/apply", { dry: true }, "dry"],
])("the gateway refuses a write to %s with %j, and names %s", async (path, body, name) => {
  const { isHandled, sent } = await send(path, body);
  expect(isHandled).toBe(false);
  expect(sent).toContain(`unknown field \\"${name}\\"`);
});

test.each([
  ["kv/put", { key, a: null, b: 0, c: "", d: false, e: [], f: {}, g: "0" }],
  ["kv/put", { key, value: key, create_revision: "2", mod_revision: "7", version: "3" }],
  ["auth/enable", { "php-etcd-client": 1 }],
  ["auth/disable", { name: "root", password: "secret" }],
  ["auth/user/delete", { name: "u", names: ["v"], dry_run: true }],
  ["auth/user/add", { name: "u", password: "p", "php-etcd-client": 1, token: "t" }],
  [
    "kv/put",
    { key, value: key, "php-etcd-client": 1, api_key: "k", request_id: 7, user: "u", _: 1, [key.repeat(99)]: 1 },
  ],
  ["kv/deleterange", { key, "php-etcd-client": 1, name: "root", password: "secret" }],
  ["kv/txn", { success: [{ request_put: { key, comment: "c" } }], "php-etcd-client": 1 }],
  ["lease/grant", { TTL: 5, request_id: 7, "php-etcd-client": 1 }],
  ["cluster/member/add", { name: "m4", peerURLs: ["http://a:1"] }],
  ["lease/revoke", { header, ID: "7", TTL: "60" }],
  ["lock/unlock", { header, key }],
  ["election/resign", { header, leader: { key } }],
  ["election/proclaim", { header, leader: { key }, value: key }],
  ["kv/txn", { compare: null, success: [{ request_range: { key, prefix: true } }] }],
  ["kv/range", { key, prefix: true }],
  ["election/leader", { name: key, lease: 7 }],
  ["lease/keepalive", { header, ID: "7", TTL: "60" }],
  ["watch", { create_request: { key, recursive: true } }],
])("the gateway serves %s with %j", async (path, body) => {
  expect((await send(path, body)).isHandled).toBe(true);
});

test.each([
  ["kv/txn", { success: [{ Request: { RequestPut: { key } } }] }],
  ["kv/txn", { compares: [{ key }], success: [{ put: { key } }] }],
  ["kv/put", { keys: key, value: key }],
  ["kv/deleterange", { prefix: key }],
  ["auth/user/add", { names: "u", password: "p" }],
  ["cluster/member/add", { peerUrls: ["http://a:1"] }],
])("the gateway leaves it to the handler to refuse %s with %j, as etcd does", async (path, body) => {
  expect((await send(path, body)).isHandled).toBe(true);
});
