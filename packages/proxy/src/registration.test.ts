import {
  encodeLeaseGrantResponse,
  encodeLeaseKeepAliveResponse,
  encodePutResponse,
  KVMethods,
  LeaseMethods,
  Status,
} from "@quorate/api";
import { toLeaseId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { hostName } from "@quorate/platform";
import { expect, test } from "vitest";
import { ProxyRegistration } from "./registration.ts";
import { contextFor } from "./testing/context.ts";
import { ProxyWorld } from "./testing/world.ts";

test("a proxy registers again if its lease was lost while it registered", async () => {
  const id = toLeaseId(7n);
  const answers: Record<string, Uint8Array> = {
    [LeaseMethods.leaseGrant]: encodeLeaseGrantResponse({ id, ttl: 5 }),
    [LeaseMethods.leaseKeepAlive]: encodeLeaseKeepAliveResponse({ id, ttl: 0 }),
    [KVMethods.put]: encodePutResponse({}),
  };
  let puts = 0;
  const clock = new VirtualClock();
  const context = contextFor(
    {
      unary: ({ path }) => {
        if (path === KVMethods.put) puts += 1;
        return { ok: true, message: answers[path] ?? new Uint8Array(0) };
      },
    },
    { clock },
  );
  const registration = new ProxyRegistration(context, { prefix: "proxies", ttlSeconds: 5, address: "a:1" });
  registration.start();
  const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  await settled();
  expect(puts).toBe(1);
  await clock.advance(1000);
  await settled();
  expect(puts).toBe(2);
  await registration.close();
});

/** A registration at a cluster that grants the leases 1, 2 and so on, and renews them unless they are lost. */
function registering() {
  const world = new ProxyWorld({ namespace: "app/" });
  const { members } = world;
  const lost = new Set<unknown>();
  const idOf = (request: unknown): unknown => (request as { id: unknown }).id;
  members.handlers[LeaseMethods.leaseGrant] = (call) =>
    call.answer({ id: BigInt(members.callsOf(call.path).length), ttl: 6 });
  members.handlers[LeaseMethods.leaseKeepAlive] = (call) => call.answer({ ttl: lost.has(idOf(call.request)) ? 0 : 6 });
  for (const path of [LeaseMethods.leaseRevoke, KVMethods.put]) members.handlers[path] = (call) => call.answer({});
  const registration = new ProxyRegistration(world.context, { prefix: "proxies", ttlSeconds: 6, address: "a:1" });
  const puts = (): unknown[] => members.callsOf(KVMethods.put).map(({ request }) => request);
  const revoked = (): unknown[] => members.callsOf(LeaseMethods.leaseRevoke).map(({ request }) => idOf(request));
  return { world, registration, lost, puts, revoked };
}

test("a proxy registers in the format of etcd's resolver, again after each lost lease, and not after it has closed", async () => {
  const { world, registration, lost, puts, revoked } = registering();
  registration.start();
  await world.clock.advance(3500);
  const value = JSON.stringify({ Op: 0, Addr: "a:1", Metadata: JSON.stringify({ name: hostName() }) });
  expect(puts()).toMatchObject([{ key: "app/proxies/a:1", value, lease: 1n }]);
  expect(world.members.calls[0]?.request).toMatchObject({ ttl: 6 });
  expect(world.logged).toEqual([
    { level: "info", message: "registered session with lease", addr: "a:1", "lease-id": "1", "lease-ttl": 6 },
  ]);
  for (const id of [1n, 2n]) {
    lost.add(id);
    await world.clock.advance(3500);
  }
  expect(puts()).toMatchObject([{ lease: 1n }, { lease: 2n }, { lease: 3n }]);
  await world.clock.finish(registration.close());
  await world.clock.advance(3000);
  expect([puts().length, revoked()]).toEqual([3, [3n]]);
});

test("a proxy that cannot write its registration warns, revokes the lease, and tries again after a second", async () => {
  const { world, registration, puts, revoked } = registering();
  world.members.handlers[KVMethods.put] = (call) => call.fail(Status.permissionDenied, "etcdserver: permission denied");
  registration.start();
  await world.clock.advance(999);
  expect(world.logged).toEqual([
    {
      level: "warn",
      message: "failed to register the proxy",
      advice: expect.stringContaining("readwrite"),
      error: "etcdserver: permission denied",
    },
  ]);
  expect([puts().length, revoked()]).toEqual([1, [1n]]);
  await world.clock.advance(1);
  expect(puts()).toHaveLength(2);
  await expect(registration.close()).resolves.toBeUndefined();
});

test("a proxy that closes during the pause before a retry does not register again", async () => {
  const { world, registration, puts } = registering();
  world.members.handlers[KVMethods.put] = (call) => call.fail(Status.permissionDenied, "etcdserver: permission denied");
  registration.start();
  await world.clock.advance(500);
  await registration.close();
  await world.clock.advance(3000);
  expect(puts()).toHaveLength(1);
});
