import {
  decodeSnapshotResponse,
  encodeLeaseKeepAliveRequest,
  KvError,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
  ownUserAgent,
  Status,
} from "@quorate/api";
import { failCall } from "@quorate/calls";
import { Caller, ClientError } from "@quorate/client";
import { failed, fakeConnect } from "@quorate/client/testing";
import { Metadata, type ServerStream } from "@quorate/grpc";
import { expect, test, vi } from "vitest";
import { credentialsOf } from "./context.ts";
import { forward, forwardStream, respond } from "./forward.ts";
import { contextFor } from "./testing/context.ts";
import { ProxiedCall, type ClientOptions, type MemberStream, ProxyWorld } from "./testing/world.ts";

/** Forwards a stream with one request to members that echo it. Returns what the client gets. */
async function forwarded(endpoints: readonly string[]): Promise<string[]> {
  const connect = fakeConnect({
    stream: (stream) => {
      if (stream.endpoint.startsWith("down")) return failed(Status.unavailable, "connection refused", true);
      stream.onMessage((message) => void stream.write(message));
      return stream.onHalfClose(() => stream.end());
    },
  });
  const log: string[] = [];
  const ignore = (): void => undefined;
  const client = {
    path: "/test.Echo/Stream",
    metadata: new Metadata(),
    onDrain: ignore,
    onCancel: ignore,
    resume: ignore,
    onMessage: (take: (message: Uint8Array) => void) => take(Buffer.from("request")),
    onHalfClose: (take: () => void) => take(),
    write: (message: Uint8Array) => log.push(Buffer.from(message).toString()) > 0,
    end: () => log.push("end"),
    fail: (_status: number, message: string) => log.push(message),
  };
  const caller = new Caller({ endpoints, connect, followMembers: false });
  forwardStream({ ...contextFor({}), caller }, client as unknown as ServerStream);
  await new Promise((resolve) => setImmediate(resolve));
  return log;
}

test("a proxy forwards a stream to the next member if one cannot be dialled", async () => {
  expect(await forwarded(["down:1", "down:2", "up:1"])).toEqual(["request", "end"]);
});

test("a forwarded stream fails if no member can be dialled", async () => {
  expect(await forwarded(["down:1", "down:2"])).toEqual(["connection refused"]);
});

async function forwardedCall(options: ClientOptions = {}, repeat: "read" | "write" = "write") {
  const world = new ProxyWorld();
  await world.clock.advance(1000);
  world.routes.rawUnary(KVMethods.put, (call) => forward(world.context, call, { repeat }));
  return { world, call: await world.call(KVMethods.put, undefined, options) };
}

test("a forwarded call has the metadata of the client, except the headers of its connection", async () => {
  const own = { "content-type": "application/grpc", "user-agent": "go", te: "trailers", "grpc-timeout": "1S" };
  const passed = { token: "t", hasleader: "true", "x-grpc-": "1", authorization: "a" };
  const { world, call } = await forwardedCall({ metadata: { ...own, ...passed } });
  expect(world.members.last.metadata).toEqual(Object.entries(passed));
  expect(credentialsOf(call.atProxy)).toEqual([
    ["token", "t"],
    ["authorization", "a"],
  ]);
  expect((await forwardedCall({ metadata: own })).world.members.last.metadata).toEqual([]);
});

test.each([
  [undefined, Number.POSITIVE_INFINITY],
  [1700, 700],
  [900, 1],
])("at the time 1000, a call with the deadline %s is forwarded with the timeout %s", async (deadlineMs, timeoutMs) => {
  const { world } = await forwardedCall(deadlineMs === undefined ? {} : { deadlineMs });
  expect(world.members.last.timeoutMs).toBe(timeoutMs);
});

test("a forwarded call without a deadline looks for a member for two seconds", async () => {
  const { world, call } = await forwardedCall();
  world.members.handlers[KVMethods.put] = (put) => put.fail(Status.unavailable, "connection refused", { unsent: true });
  await world.fail(Status.unavailable, "connection refused", { unsent: true });
  await world.clock.advance(1900);
  expect(call.failure).toBeUndefined();
  await world.clock.advance(600);
  expect(call.failure).toMatchObject({ status: Status.unavailable, message: "connection refused" });
});

test.each([
  ["an error of etcd's table", "etcdserver: permission denied"],
  ["another error", "mutex: session is expired"],
])(
  "a client gets %s with the member's status, and with an explanation only if the member gave one",
  async (_, message) => {
    for (const explanation of [undefined, "Ask root."]) {
      const { world, call } = await forwardedCall();
      await world.fail(Status.unknown, message, { explanation });
      const details = explanation && expect.stringContaining(explanation);
      expect([call.failure, world.logged]).toEqual([{ status: Status.unknown, message, details }, []]);
    }
  },
);

test.each([
  [new KvError("emptyKey"), Status.invalidArgument, expect.stringContaining("EMPTY_KEY"), 0],
  [new ClientError(Status.unavailable, "no endpoints", ""), Status.unavailable, undefined, 0],
  [
    new ClientError(Status.unavailable, "down", "", "Start it."),
    Status.unavailable,
    expect.stringContaining("Start it."),
    0,
  ],
  [new Error("a bug"), Status.unknown, undefined, 1],
])(
  "the proxy's own error %s reaches the client, and is logged only if it is unexpected",
  (error, status, details, lines) => {
    const world = new ProxyWorld();
    const call = new ProxiedCall(KVMethods.put, new Uint8Array(0));
    failCall(world.context, call.atProxy, error);
    expect([call.failure, world.logged.length]).toEqual([{ status, message: error.message, details }, lines]);
  },
);

test("etcd's Go client gets the refusal of a learner without details, so that it turns to another member", () => {
  const { context } = new ProxyWorld();
  const details = ["grpc-go/1.60", "other"].map((agent) => {
    const call = new ProxiedCall(KVMethods.put, new Uint8Array(0), { metadata: { "user-agent": agent } });
    failCall(context, call.atProxy, new KvError("notSupportedForLearner"));
    return call.failure?.details !== undefined;
  });
  expect(details).toEqual([false, true]);
});

test.each([
  [Status.deadlineExceeded, "grpc-go", 499, 499],
  [Status.deadlineExceeded, "grpc-go", 1, 1],
  [Status.deadlineExceeded, "grpc-go", 500, 0],
  [Status.deadlineExceeded, "grpc-go", 0, 0],
  [Status.deadlineExceeded, ownUserAgent, 200, 0],
  [Status.unknown, "grpc-go", 200, 0],
])("status %i for %s, %i ms before its deadline, is passed on after %i ms", async (status, agent, leftMs, delayMs) => {
  const { world, call } = await forwardedCall({ metadata: { "user-agent": agent }, deadlineMs: 1000 + leftMs });
  await world.fail(status, "late");
  expect(call.failure === undefined).toBe(delayMs > 0);
  await world.clock.runUntil(() => call.failure !== undefined, "the call fails");
  expect([call.failure?.status, world.clock.nowMs()]).toEqual([status, 1000 + delayMs]);
});

test.each([
  [
    "at once",
    (): never => {
      throw new KvError("emptyKey");
    },
  ],
  ["in a later turn", (): Promise<never> => Promise.reject(new KvError("emptyKey"))],
])("a client gets the error of a conversion that fails %s", async (_, convert) => {
  const world = new ProxyWorld();
  const call = new ProxiedCall(KVMethods.put, new Uint8Array(0));
  respond(world.context, call.atProxy, new Uint8Array(1), convert);
  await world.clock.settle();
  expect(call.failure?.message).toBe("etcdserver: key is not provided");
});

function forwardedStream(path: string = MaintenanceMethods.snapshot, convert?: (message: Uint8Array) => Uint8Array) {
  const world = new ProxyWorld({ endpoints: ["a:1", "b:1", "c:1"] });
  const opened = vi.spyOn(world.context.caller, "stream");
  const client = new ProxiedCall(path, new Uint8Array(0), { metadata: { token: "t" } });
  forwardStream(world.context, client.atProxy, convert);
  const member = (): MemberStream => world.members.streams.at(-1) as MemberStream;
  return { world, client, member, opened, settle: () => world.clock.settle() };
}

/** A request whose unknown field exceeds the window of a stream. */
const largeRequest = Buffer.concat([Uint8Array.of(0x7a, 0x80, 0x80, 0x08), Buffer.alloc(131_072)]);

test("a forwarded stream holds back the member while the client does not read", async () => {
  const { client, member, settle } = forwardedStream();
  const blobs = (): string[] => client.answers.map((one) => Buffer.from(decodeSnapshotResponse(one).blob).toString());
  client.reads = false;
  for (const blob of "abc") member().send({ blob: Buffer.from(blob) });
  member().raw.end();
  await settle();
  expect([blobs(), client.isEnded]).toEqual([["a"], false]);
  client.drain();
  await settle();
  expect([blobs(), client.isEnded, client.failure]).toEqual([["a", "b", "c"], true, undefined]);
});

test("a forwarded stream holds back the client while the member does not read, and passes on its end", async () => {
  const { client, member, settle } = forwardedStream();
  expect(member().raw.metadata).toEqual([["token", "t"]]);
  client.send(new Uint8Array(0));
  expect(client.isPaused).toBe(false);
  client.send(largeRequest);
  expect(client.isPaused).toBe(true);
  await settle();
  expect([client.isPaused, member().requests.length, member().isHalfClosed]).toEqual([false, 2, false]);
  client.halfClose();
  await settle();
  expect([member().isHalfClosed, member().isCancelled]).toEqual([true, false]);
  client.cancel();
  expect(member().isCancelled).toBe(true);
});

test("a forwarded stream ends at the member if a request cannot be converted", () => {
  const { client, member } = forwardedStream(undefined, () => {
    throw new KvError("emptyKey");
  });
  client.send(new Uint8Array(0));
  expect([member().isCancelled, client.failure?.status]).toEqual([true, Status.invalidArgument]);
});

test.each([
  [0, true, 2],
  [1, true, 2],
  [2, true, 1],
  [1, false, 1],
])(
  "after %i requests, a stream whose failure is unsent = %s has reached %i members",
  async (count, unsent, streams) => {
    const { world, client, member, settle } = forwardedStream(LeaseMethods.leaseKeepAlive);
    const request = encodeLeaseKeepAliveRequest({ id: 7n as never });
    for (let i = 0; i < count; i++) client.send(request);
    await settle();
    // The memory of a received message can be used again.
    request.fill(0);
    client.isPaused = true;
    (member().raw as unknown as { refuse(failure: unknown): void }).refuse(failed(Status.unavailable, "lost", unsent));
    await settle();
    expect(world.members.streams).toHaveLength(streams);
    expect(member()).toMatchObject({
      requests: Array.from({ length: count }, () => ({ id: 7n })),
      isHalfClosed: false,
    });
    expect([client.failure?.message, client.isPaused]).toEqual(streams === 2 ? [undefined, false] : ["lost", true]);
  },
);

test("a forwarded stream tries each member once", async () => {
  const world = new ProxyWorld({ endpoints: ["a:1", "b:1", "c:1"] });
  world.members.onStream = () => failed(Status.unavailable, "connection refused", true);
  forwardStream(world.context, new ProxiedCall(MaintenanceMethods.snapshot, new Uint8Array(0)).atProxy);
  await world.clock.settle();
  expect(world.members.streams.map(({ raw }) => raw.endpoint)).toEqual(["a:1", "b:1", "c:1"]);
});

test("a forwarded stream leaves a silent member, unless it is a snapshot, which only this member can finish", () => {
  const leaves = [LeaseMethods.leaseKeepAlive, MaintenanceMethods.snapshot].map(
    (path) => forwardedStream(path).opened.mock.calls[0]?.[1].leavesSilentMember,
  );
  expect(leaves).toEqual([true, false]);
});

test("a proxy cancels a forwarded write when its client gives up", async () => {
  const { world, call } = await forwardedCall();
  expect(world.members.last.isCancelled).toBe(false);
  call.cancel();
  expect(world.members.last.isCancelled).toBe(true);
});

test.each([
  ["a lost connection", "connection lost", false, true],
  ["a timeout", "etcdserver: request timed out", false, true],
  ["no leader", "etcdserver: no leader", false, undefined],
  ["no connection to a member", "connection refused", true, undefined],
])("after %s, a proxy tells whether a put may still take effect", async (_, message, unsent, mayTakeEffect) => {
  const context = contextFor({ unary: () => failed(Status.unavailable, message, unsent) });
  const error = await context.caller
    .call(KVMethods.put, new Uint8Array(0), "write", { searchMs: 1, timeoutMs: Number.POSITIVE_INFINITY })
    .catch((one: unknown) => one);
  const fail = vi.fn();
  failCall(context, { path: KVMethods.put, metadata: new Metadata(), fail }, error);
  expect([fail.mock.calls[0][0], fail.mock.calls[0][2]?.mayTakeEffect]).toEqual([Status.unavailable, mayTakeEffect]);
});
