/** Open streams of real clients at one member, while an administrator takes their access away at another. */
import { ElectionMethods, encodeLeaderRequest } from "@quorate/api";
import { Caller } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import { ownBinary, pause, realBinary, Scope, ServerCluster, startFront } from "../support/index.ts";
import { addUsers, app, cheapHashes, clientAs, root } from "./support/users.ts";

const scope = new Scope();
afterEach(() => scope.close());

const etcdctl = realBinary("etcdctl-3.6") ?? ownBinary("quoratectl");
const key = Buffer.from("app/leader");
const prefix = (name) => ({ key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) });
const polling = { timeout: 30_000 };

async function start(...flags) {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 2, flags: [cheapHashes, ...flags] });
  const [first, second] = cluster.endpoints;
  const { address } = await startFront(scope, { program: "grpc-proxy", endpoints: [second] });
  await clientAs(scope, [first]).put({ key, value: Buffer.from("public") });
  return { first, second, address };
}

/** Collects the text of a stream until it ends. */
function follow(read) {
  const stream = { text: "", hasEnded: false };
  const end = () => (stream.hasEnded = true);
  read((text) => (stream.text += text)).then(end, end);
  return stream;
}

const watchOf = (client, range) =>
  follow(async (take) => {
    for await (const { events } of client.watch({ ...range, startRevision: 2 }))
      for (const { kv } of events) take(Buffer.from(kv.value).toString());
  });

/** Opens each kind of stream, and waits until all have the first value. */
async function openStreams({ second, address }, user) {
  const post = (route, body, headers = {}) =>
    fetch(`${second}/v3/${route}`, { method: "POST", body: JSON.stringify(body), headers });
  const headers = user && { authorization: (await (await post("auth/authenticate", user)).json()).token };
  const json = (route, body) =>
    follow(async (take) => {
      for await (const part of (await post(route, body, headers)).body)
        for (const [, value] of Buffer.from(part)
          .toString()
          .matchAll(/"value":"(.*?)"/g))
          take(atob(value));
    });
  const streams = {
    "JSON watch": json("watch", { create_request: { key: btoa("app/leader"), start_revision: 2 } }),
    "JSON observer": json("election/observe", { name: btoa("app") }),
  };
  for (const [via, endpoint] of Object.entries({ member: second, proxy: address })) {
    streams[`watch at the ${via}`] = watchOf(clientAs(scope, [endpoint], user), { key });
    const caller = new Caller({ endpoints: [endpoint], followMembers: false });
    scope.defer(() => caller.close());
    streams[`observer at the ${via}`] = follow(
      (take) =>
        new Promise((ended) => {
          const listener = { message: (message) => take(Buffer.from(message).toString()), ended };
          const stream = caller.stream(ElectionMethods.observe, listener, Object.entries(headers ?? {}));
          scope.defer(() => stream.cancel());
          stream.write(encodeLeaderRequest({ name: Buffer.from("app") }));
          stream.end();
        }),
    );
    const login = user ? [`--user=${user.name}:${user.password}`] : [];
    const args = [`--endpoints=${endpoint}`, "--dial-timeout=30s", ...login, "watch", "app/leader", "--rev=2"];
    const program = scope.spawn({ name: `etcdctl at the ${via}`, command: etcdctl, args });
    const ctl = follow(() => program.waitForExit(120_000));
    streams[program.name] = Object.defineProperty(ctl, "text", { get: () => program.output });
  }
  await expect.poll(() => without(streams, "public"), polling).toEqual([]);
  return streams;
}

const namesOf = (streams, matches) => Object.keys(streams).filter((name) => matches(streams[name]));
const without = (streams, value) => namesOf(streams, ({ text }) => !text.includes(value));

test.for([
  ["user delete", (auth) => auth.userDelete(app.name)],
  ["a new password", (auth) => auth.userChangePassword(app.name, "new")],
  ["a revoked permission", (auth) => auth.roleRevokePermission(app.name, prefix("app"))],
  ["auth enable", undefined],
])("after %s, open streams end without a later value, and those of root go on", async ([, change]) => {
  const cluster = await start();
  const enable = () => addUsers(clientAs(scope, [cluster.first]));
  if (change) await enable();
  const streams = await openStreams(cluster, change && app);
  const ofRoot = change ? await openStreams(cluster, root) : {};
  const admin = clientAs(scope, [cluster.first], root);
  await (change ? change(admin.auth) : enable());
  await admin.put({ key, value: Buffer.from("secret") });
  await expect.poll(() => namesOf(streams, ({ hasEnded }) => !hasEnded), polling).toEqual([]);
  await expect.poll(() => without(ofRoot, "secret"), polling).toEqual([]);
  expect(without(streams, "secret")).toEqual(Object.keys(streams));
});

test("permitted streams with expired tokens go on, also next to a watch that has lost its permission", async () => {
  const cluster = await start("--auth-token-ttl=3");
  await addUsers(clientAs(scope, [cluster.first]));
  const admin = clientAs(scope, [cluster.first], root);
  await admin.auth.roleGrantPermission(app.name, { permType: 0, ...prefix("news") });
  await admin.put({ key: Buffer.from("news/k"), value: Buffer.from("public") });
  const streams = await openStreams(cluster, app);
  const forbidden = {};
  for (const endpoint of [cluster.second, cluster.address]) {
    const client = clientAs(scope, [endpoint], app);
    streams[endpoint] = watchOf(client, { key });
    forbidden[endpoint] = watchOf(client, prefix("news"));
  }
  await expect.poll(() => without({ ...streams, ...forbidden }, "public"), polling).toEqual([]);
  await pause(4500);
  await admin.auth.roleRevokePermission(app.name, prefix("news"));
  await admin.put({ key: Buffer.from("news/k"), value: Buffer.from("secret") });
  await expect.poll(() => namesOf(forbidden, ({ hasEnded }) => !hasEnded), polling).toEqual([]);
  await admin.put({ key, value: Buffer.from("later") });
  await expect.poll(() => without(streams, "later"), polling).toEqual([]);
  expect(without(forbidden, "secret")).toEqual(Object.keys(forbidden));
});
