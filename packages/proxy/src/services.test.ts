import {
  ClusterMethods,
  decodeLeaseTimeToLiveResponse,
  decodeMemberListResponse,
  encodeLeaseTimeToLiveRequest,
  encodeLeaseTimeToLiveResponse,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
  MembershipMethods,
  Status,
} from "@quorate/api";
import type { FakeCall } from "@quorate/client/testing";
import { type GrpcServer, Metadata, type ServerCall } from "@quorate/grpc";
import { hostName } from "@quorate/platform";
import { expect, test, vi } from "vitest";
import { registerProxyCluster } from "./cluster.ts";
import { proxyRoutes } from "./context.ts";
import { ProxyRegistration } from "./registration.ts";
import { registerForwarded } from "./services.ts";
import { contextFor } from "./testing/context.ts";
import { pairOf, ProxyWorld } from "./testing/world.ts";

test("the keys of a lease that belong to other namespaces are hidden", async () => {
  const keys = ["app/mine", "other/secret", "ap"].map((key) => Buffer.from(key));
  const member = { unary: () => ({ ok: true, message: encodeLeaseTimeToLiveResponse({ keys }) }) as const };
  const context = contextFor(member, { namespace: "app/" });
  const answer = await new Promise<Uint8Array>((resolve) => {
    const call = {
      path: LeaseMethods.leaseTimeToLive,
      message: encodeLeaseTimeToLiveRequest({ keys: true }),
      metadata: new Metadata(),
      respond: resolve,
    };
    const unary = (path: string, handle: (call: ServerCall) => void): void => {
      if (path === call.path) handle(call as unknown as ServerCall);
    };
    registerForwarded(
      proxyRoutes({ unary, stream: () => undefined } as unknown as GrpcServer, contextFor({})),
      context,
    );
  });
  const visible = decodeLeaseTimeToLiveResponse(answer).keys.map((key) => Buffer.from(key).toString());
  expect(visible).toEqual(["mine"]);
});

test("a change of members is cancelled at the cluster when its client gives up", async () => {
  let state = "not sent";
  const member = {
    // The call stays open, as without a quorum.
    unary: ({ onCancel }: FakeCall): undefined => {
      state = "waits";
      onCancel(() => {
        state = "cancelled";
      });
    },
  };
  let cancel = (): void => undefined;
  const call = {
    path: ClusterMethods.memberUpdate,
    message: new Uint8Array(0),
    metadata: new Metadata(),
    onCancel: (listener: () => void) => {
      cancel = listener;
    },
    fail: () => undefined,
  };
  const unary = (path: string, handle: (call: ServerCall) => void): void => {
    if (path === call.path) handle(call as unknown as ServerCall);
  };
  registerForwarded(
    proxyRoutes({ unary, stream: () => undefined } as unknown as GrpcServer, contextFor({})),
    contextFor(member),
  );
  await vi.waitFor(() => expect(state).toBe("waits"), 20_000);
  cancel();
  await vi.waitFor(() => expect(state).toBe("cancelled"), 20_000);
});

function forwarding(): ProxyWorld {
  const world = new ProxyWorld();
  registerForwarded(world.routes, world.context);
  return world;
}

test.each([
  [LeaseMethods.leaseGrant, false, true],
  [LeaseMethods.leaseTimeToLive, true, false],
  [LeaseMethods.leaseLeases, true, true],
  [MaintenanceMethods.defragment, false, true],
])(
  "a proxy forwards %s unchanged; it may repeat it: %s; it cancels it with the client: %s",
  async (path, isRead, isCancelled) => {
    const world = forwarding();
    const unknownField = Uint8Array.of(0xf8, 0x01, 0x01);
    const call = await world.call(path, unknownField);
    await world.answer(unknownField);
    expect([world.members.last.message, call.answer]).toEqual([unknownField, unknownField]);
    (await world.call(path)).cancel();
    expect(world.members.last).toMatchObject({ path, isRead, isCancelled });
  },
);

test("a proxy forwards the streaming methods for which it has no handler", () => {
  const world = forwarding();
  world.open(MaintenanceMethods.snapshot);
  expect(world.members.streams.map(({ raw }) => raw.path)).toEqual([MaintenanceMethods.snapshot]);
});

test("a proxy asks for the cluster's status as its client, and asks etcd in etcd's own API", async () => {
  const world = forwarding();
  await world.call(MembershipMethods.status, undefined, { metadata: { token: "t" } });
  expect(world.members.last).toMatchObject({ path: MembershipMethods.status, metadata: [["token", "t"]] });
  await world.fail(Status.unimplemented, "unknown service");
  expect(world.members.last.path).toMatch(/^\/etcdserverpb\./);
});

async function memberList(address: string, isRegistered: boolean) {
  const world = new ProxyWorld({ namespace: "app/" });
  const registration = isRegistered
    ? new ProxyRegistration(world.context, { prefix: "p", ttlSeconds: 5, address })
    : undefined;
  registerProxyCluster(world.routes, world.context, { address, registration });
  const call = await world.call(ClusterMethods.memberList);
  const listed = () =>
    decodeMemberListResponse(call.answer).members.map(({ name, clientUrls }) => [name, ...clientUrls]);
  return { world, call, listed };
}

test("the member list of a proxy has its advertised address, or without one the members", async () => {
  const advertised = await memberList("proxy:1", false);
  expect([advertised.listed(), advertised.world.members.calls]).toEqual([[[hostName(), "proxy:1"]], []]);
  const { world, listed } = await memberList("", false);
  await world.answer({ members: [{ name: "m", clientUrls: ["http://m:1"] }] });
  expect([listed(), world.members.last.isRead]).toEqual([[["m", "http://m:1"]], true]);
});

test("the member list of a registered proxy has all proxies of its prefix, and skips other values", async () => {
  const { world, listed } = await memberList("proxy:1", true);
  expect(world.members.last).toMatchObject({ path: KVMethods.range, request: { key: "app/p/", rangeEnd: "app/p0" } });
  const value = (Addr: unknown, name: unknown): string => JSON.stringify({ Addr, Metadata: JSON.stringify({ name }) });
  const values = [value("a:1", "a"), "no JSON", value(1, "n"), value("n:1", 1), '{"Addr":"n:1"}', value("b:1", "b")];
  await world.answer({ kvs: values.map((one) => pairOf("app/p/x", one)) });
  expect(listed()).toEqual([
    ["a", "a:1"],
    ["b", "b:1"],
  ]);
});

test("the member list of a registered proxy fails if the registrations cannot be read", async () => {
  const { world, call } = await memberList("proxy:1", true);
  await world.fail(Status.permissionDenied, "etcdserver: permission denied");
  expect(call.failure?.status).toBe(Status.permissionDenied);
});
