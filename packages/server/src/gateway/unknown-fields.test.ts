import { methods } from "@quorate/calls";
import { expect, test } from "vitest";
import { setUpGateway } from "../testing/gateway-rig.ts";

const key = "YQ==";
const header = { revision: "5" };

async function send(path, body) {
  const { open, gateway } = setUpGateway();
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
  ["kv/txn", { success: [{ put: { key } }] }, "put"],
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
