/** The functions of `quorate grpc-proxy` while users and tokens change. */
import { methods } from "@quorate/calls";
import { Caller } from "@quorate/client";
import { afterEach, describe, expect, test } from "vitest";
import { addUsers, app, cheapHashes, clientAs, root } from "../../e2e/support/users.ts";
import {
  ctlOk,
  ownBinary,
  realBinary,
  Scope,
  ServerCluster,
  serverCommand,
  startFront,
  waitFor,
} from "../../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const etcdctl = realBinary("etcdctl-3.6") ?? ownBinary("quoratectl");
const health = async (address, path = "/health") => (await fetch(`http://${address}${path}`)).status;
const refusal = (read) =>
  waitFor(
    "a refusal",
    () =>
      read().then(
        () => false,
        ({ code }) => code,
      ),
    { timeoutMs: 5000 },
  );

const key = Buffer.from("app/k");

describe.each(["quorate", "etcd-3.7"].filter(serverCommand))("a proxy in front of %s", (program) => {
  async function start(...proxyFlags) {
    // After a snapshot, a restart does not replay the logins.
    const flags = [cheapHashes, "--snapshot-count=1"];
    const { members, endpoints } = await ServerCluster.start(scope, { program, members: 1, flags });
    const { address, process: proxy } = await startFront(scope, {
      program: "grpc-proxy",
      endpoints,
      flags: proxyFlags,
    });
    const direct = (user) => clientAs(scope, endpoints, user);
    await direct().put({ key });
    return { member: members[0], address, proxy, direct, proxied: (user) => clientAs(scope, [address], user) };
  }

  /** Returns a watch that has delivered the first write. */
  async function watching(client) {
    const watch = client.watch({ key, startRevision: 2 });
    await watch.next();
    return watch;
  }

  test("lets no new watcher without a user join a watch from before authentication", async () => {
    const { direct, proxied } = await start();
    const old = await watching(proxied());
    const admin = direct();
    await admin.put({ key });
    await old.next();
    await addUsers(admin);
    await expect(proxied().watch({ key }).next()).rejects.toMatchObject({ code: "userEmpty" });
  });

  test("lets no new watcher of a deleted user join that user's watch", async () => {
    const { direct, proxied } = await start();
    await addUsers(direct());
    const client = proxied(app);
    const admin = direct(root);
    const old = await watching(client);
    await admin.put({ key });
    await old.next();
    await admin.auth.userDelete(app.name);
    await expect(client.watch({ key }).next()).rejects.toMatchObject({ code: "authFailed" });
  });

  test("lets a watch continue after a restart has ended its token", async () => {
    const { member, direct, proxied } = await start();
    await addUsers(direct());
    const watch = await watching(proxied(app));
    const admin = direct(root);
    for (const round of ["first", "second"]) {
      await admin.auth.roleAdd(round);
      await member.stop();
      member.start();
      await waitFor("a read after the restart", () => admin.range({ key }));
      const { header } = await admin.put({ key });
      expect((await watch.next()).value.events.map(({ kv }) => kv.modRevision)).toEqual([header.revision]);
    }
  });

  test("without a user of its own, stays healthy, says what it lacks, and serves users", async () => {
    const { address, proxy, direct, proxied } = await start();
    const read = (
      (client) => () =>
        client.range({ key, serializable: true })
    )(proxied());
    await read();
    await addUsers(direct());
    expect(await refusal(read)).toBe("userEmpty");
    expect([await health(address), await health(address, "/proxy/health")]).toEqual([200, 200]);
    await proxy.waitForOutput(/cannot learn the members.*--user/);
    const asApp = (...args) =>
      ctlOk([`--user=${app.name}:${app.password}`, ...args], { program: etcdctl, endpoints: [address] });
    expect(await asApp("lock", "app/lock", "echo", "held")).toContain("held");
    const [, lease] = (await asApp("lease", "grant", "60")).split(" ");
    expect(await asApp("lease", "keep-alive", "--once", lease)).toContain("TTL(60)");
  });

  test("registers itself and keeps keys as its own user, and lends that user to no call", async () => {
    const { member, address, direct, proxied } = await start(
      `--user=${root.name}:${root.password}`,
      "--resolver-prefix=proxies",
      "--resolver-ttl=5",
      "--experimental-leasing-prefix=app/leasing/",
    );
    await addUsers(direct());
    const client = proxied(app);
    const admin = direct(root);
    for (const { id } of (await admin.leases()).leases) await admin.leaseRevoke(id);
    await waitFor("a new registration", async () => (await client.memberList()).members.length === 1);
    await waitFor("a kept key", async () => {
      await client.range({ key });
      return (await admin.range({ key: Buffer.from("app/leasing/app/k") })).count === 1;
    });

    const callers = [address, member.clientUrl].map((to) => new Caller({ endpoints: [to], followMembers: false }));
    scope.defer(() => Promise.all(callers.map((caller) => caller.close())));
    for (const { path, kind, access } of methods.values()) {
      // The list of the proxies is open to all.
      if (kind !== "unary" || access === "anybody" || /MemberList|quoratepb/.test(path)) continue;
      const message =
        /Range|Put|Lock|Campaign|Leader$/.test(path) && !path.includes("Move")
          ? Buffer.from([10, key.length, ...key])
          : Buffer.alloc(0);
      const [through, atMember] = await Promise.all(
        callers.map((caller) =>
          caller.call(path, message, "write").then(
            () => "ok",
            (error: unknown) => (error as Error).message,
          ),
        ),
      );
      expect(through, path).toBe(atMember);
    }

    await client.range({ key });
    await proxied(root).auth.userRevokeRole(app.name, app.name);
    await expect(client.range({ key })).rejects.toMatchObject({ code: "permissionDenied" });
  });
});

test("a proxy and a gateway learn the members with a user that has no role, and /health needs a quorum", async () => {
  const { members, endpoints } = await ServerCluster.start(scope, { program: "quorate", flags: [cheapHashes] });
  await clientAs(scope, endpoints).auth.userAdd("front", "se:cret");
  await addUsers(clientAs(scope, endpoints));
  const first = endpoints.slice(0, 1);
  const proxy = await startFront(scope, {
    program: "grpc-proxy",
    endpoints: first,
    env: { QUORATE_USER: "front:se:cret\r" },
  });
  const gateway = await startFront(scope, { program: "gateway", endpoints: first, flags: ["--user", "front:se:cret"] });
  for (const { process } of [proxy, gateway]) await process.waitForOutput(new RegExp(`:${new URL(endpoints[2]).port}`));
  expect(gateway.process.tail()).not.toContain("cret");
  await members[0].stop();
  for (const { address } of [proxy, gateway]) await clientAs(scope, [address], app).put({ key });
  expect(await (await fetch(`http://${proxy.address}/health`)).json()).toEqual({ health: "true", reason: "" });
  await members[1].kill();
  expect(await health(proxy.address)).toBe(503);
}, 90_000);
