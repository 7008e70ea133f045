import {
  decodeLeaderResponse,
  ElectionMethods,
  encodeCampaignRequest,
  encodeCampaignResponse,
  encodeLeaderRequest,
  encodeLeaderResponse,
  encodeLockRequest,
  encodeLockResponse,
  encodeProclaimRequest,
  encodeProclaimResponse,
  encodeResignRequest,
  encodeResignResponse,
  encodeUnlockRequest,
  encodeUnlockResponse,
  LockMethods,
  Status,
} from "@quorate/api";
import { toLeaseId, utf8Encode as bytes } from "@quorate/base";
import type { FakeServerStream } from "@quorate/client/testing";
import { type GrpcServer, Metadata, type ServerStream } from "@quorate/grpc";
import { expect, test, vi } from "vitest";
import { proxyRoutes } from "./context.ts";
import { registerLocks } from "./locks.ts";
import { contextFor } from "./testing/context.ts";
import { headerAt, keyOfPair, pairOf, ProxyWorld } from "./testing/world.ts";

/** Sends one message to `Observe` of a proxy with a namespace. Returns the status for the client. */
function observe(message: Uint8Array, answer?: Uint8Array): Promise<number> {
  const member = {
    stream: (stream: FakeServerStream): void => {
      if (answer !== undefined) stream.write(answer);
    },
  };
  const context = contextFor(member, { namespace: "app/" });
  return new Promise((resolve) => {
    const nothing = (): void => undefined;
    const stream = {
      path: ElectionMethods.observe,
      metadata: new Metadata(),
      onMessage: (listener: (message: Uint8Array) => void) => listener(message),
      onDrain: nothing,
      onHalfClose: nothing,
      onCancel: nothing,
      fail: resolve,
    };
    const server = {
      unary: nothing,
      stream: (_path: string, handler: (stream: ServerStream) => void) => handler(stream as unknown as ServerStream),
    };
    registerLocks(proxyRoutes(server as unknown as GrpcServer, contextFor({})), context);
  });
}

const malformed = Uint8Array.of(0x0a, 0x7f);

test("a malformed request to observe an election ends only its own call at a proxy with a namespace", async () => {
  expect(await observe(malformed)).toBe(Status.internal);
  expect(await observe(encodeLeaderRequest({}))).toBe(Status.invalidArgument);
});

test("a malformed response of a member ends only the call of the client that observes an election", async () => {
  expect(await observe(encodeLeaderRequest({ name: Buffer.from("e") }), malformed)).toBe(Status.internal);
});

const lease = toLeaseId(7n);
const header = headerAt(3);
const value = bytes("v");
const leaderIn = (prefix: string) => ({ name: bytes(`${prefix}n`), key: bytes(`${prefix}n/7`), rev: 2, lease });
type WithPrefix = (prefix: string) => Uint8Array;

test.each<[string, string, WithPrefix, WithPrefix]>([
  [
    "Lock",
    LockMethods.lock,
    (p) => encodeLockRequest({ name: bytes(`${p}n`), lease }),
    (p) => encodeLockResponse({ header, key: bytes(`${p}n/7`) }),
  ],
  [
    "Unlock",
    LockMethods.unlock,
    (p) => encodeUnlockRequest({ key: bytes(`${p}n/7`) }),
    () => encodeUnlockResponse({ header }),
  ],
  [
    "Campaign",
    ElectionMethods.campaign,
    (p) => encodeCampaignRequest({ name: bytes(`${p}n`), lease, value }),
    (p) => encodeCampaignResponse({ header, leader: leaderIn(p) }),
  ],
  [
    "Proclaim",
    ElectionMethods.proclaim,
    (p) => encodeProclaimRequest({ leader: leaderIn(p), value }),
    () => encodeProclaimResponse({ header }),
  ],
  [
    "Proclaim without a leader",
    ElectionMethods.proclaim,
    () => encodeProclaimRequest({ value }),
    () => encodeProclaimResponse({}),
  ],
  [
    "Resign",
    ElectionMethods.resign,
    (p) => encodeResignRequest({ leader: leaderIn(p) }),
    () => encodeResignResponse({ header }),
  ],
  [
    "Leader",
    ElectionMethods.leader,
    (p) => encodeLeaderRequest({ name: bytes(`${p}n`) }),
    (p) => encodeLeaderResponse({ header, kv: pairOf(`${p}n/7`, "v") }),
  ],
  [
    "Leader without a pair",
    ElectionMethods.leader,
    (p) => encodeLeaderRequest({ name: bytes(`${p}n`) }),
    () => encodeLeaderResponse({ header }),
  ],
])(
  "%s through a proxy has the namespace in its names and keys only at the member",
  async (_, path, request, response) => {
    for (const namespace of ["", "app/"]) {
      const world = new ProxyWorld({ namespace });
      registerLocks(world.routes, world.context);
      const call = await world.call(path, request(""));
      await world.answer(response(namespace));
      expect([[...world.members.last.message], [...call.answer]]).toEqual([[...request(namespace)], [...response("")]]);
    }
  },
);

test("a lock call through a proxy may wait, is not repeated, and ends at the member when its client gives up", async () => {
  const world = new ProxyWorld();
  registerLocks(world.routes, world.context);
  const send = vi.spyOn(world.context.caller, "send");
  (await world.call(LockMethods.lock)).cancel();
  expect(world.members.last).toMatchObject({ isRead: false, isCancelled: true });
  expect(send.mock.calls[0]?.[3].mayWait).toBe(true);
});

test("an observer behind a proxy with a namespace gets the leader's key without it", async () => {
  const world = new ProxyWorld({ namespace: "app/" });
  registerLocks(world.routes, world.context);
  const observer = world.open(ElectionMethods.observe);
  observer.send(encodeLeaderRequest({ name: bytes("n") }));
  world.members.streams[0]?.send({ kv: pairOf("app/n/7") });
  await world.clock.settle();
  expect(world.members.streams[0]?.requests).toEqual([{ name: "app/n" }]);
  expect(keyOfPair(decodeLeaderResponse(observer.answer).kv)).toBe("n/7");
});
