import {
  decodeLeaseKeepAliveRequest,
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveResponse,
  LeaseMethods,
  Status,
  WatchMethods,
} from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import { Caller } from "@quorate/client";
import { failed, fakeConnect, type FakeServers } from "@quorate/client/testing";
import { type GrpcServer, Metadata, type ServerStream } from "@quorate/grpc";
import { expect, test, vi } from "vitest";
import { type ProxyContext, proxyRoutes } from "./context.ts";
import { registerKeepAlive } from "./keep-alive.ts";
import { ClusterLeaderMonitor } from "./leader-monitor.ts";
import { contextFor } from "./testing/context.ts";
import { type ProxiedCall, type MemberStream, ProxyWorld } from "./testing/world.ts";

/** A cluster that renews every lease, and counts the streams that wait for the loss of the leader. */
function openCluster(): { readonly context: ProxyContext; readonly monitors: () => number } {
  let monitors = 0;
  const context = contextFor({
    stream: (stream) => {
      if (stream.path === WatchMethods.watch) {
        monitors += 1;
        stream.onCancel(() => {
          monitors -= 1;
        });
      }
      if (stream.path !== LeaseMethods.leaseKeepAlive) return;
      stream.onMessage((message) => {
        const { id } = decodeLeaseKeepAliveRequest(message);
        stream.write(encodeLeaseKeepAliveResponse({ id, ttl: 9 }));
      });
    },
  });
  return { context, monitors: () => monitors };
}

/** A stream of a client. */
class ClientStream {
  readonly metadata: Metadata;
  readonly log: string[] = [];

  constructor(metadata: Metadata = new Metadata()) {
    this.metadata = metadata;
  }

  send: (message: Uint8Array) => void = () => undefined;
  halfClose: () => void = () => undefined;

  onMessage(listener: (message: Uint8Array) => void): void {
    this.send = listener;
  }
  onHalfClose(listener: () => void): void {
    this.halfClose = listener;
  }
  onDrain(): void {
    // The client always reads.
  }
  onCancel(): void {
    // The client does not cancel.
  }
  resume(): void {
    // The proxy never pauses here.
  }
  write(): boolean {
    this.log.push("answer");
    return true;
  }
  fail(_status: number, message: string): void {
    this.log.push(message);
  }
  end(): void {
    this.log.push("end");
  }
}

/** Returns a function that opens a stream at the proxy. */
function register(context: ProxyContext): (stream: ServerStream) => void {
  let open: (stream: ServerStream) => void = () => undefined;
  const server = {
    stream: (_path: string, handler: typeof open) => {
      open = handler;
    },
  };
  registerKeepAlive(proxyRoutes(server as unknown as GrpcServer, context), context, new ClusterLeaderMonitor(context));
  return open;
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("a keep-alive stream that its client has ended leaves nothing behind", async () => {
  const { context, monitors } = openCluster();
  const open = register(context);
  const client = new ClientStream(new Metadata().add("hasleader", "true"));
  open(client as unknown as ServerStream);
  client.send(encodeLeaseKeepAliveRequest({ id: 7n as never }));
  client.halfClose();
  expect(monitors()).toBe(1);
  await settled();
  expect(client.log).toEqual(["answer", "end"]);
  expect(monitors()).toBe(0);
});

test("a client gets no answer to a renewal that was sent before its own", async () => {
  const renewals: (() => void)[] = [];
  const context = contextFor({
    stream: (stream) =>
      stream.onMessage((message) => {
        const { id } = decodeLeaseKeepAliveRequest(message);
        renewals.push(() => void stream.write(encodeLeaseKeepAliveResponse({ id, ttl: 9 })));
      }),
  });
  const open = register(context);
  const clients = [new ClientStream(), new ClientStream(), new ClientStream()] as const;
  for (const client of clients) {
    open(client as unknown as ServerStream);
    client.send(encodeLeaseKeepAliveRequest({ id: 7n as never }));
    await settled();
  }
  expect(renewals).toHaveLength(1);
  renewals[0]?.();
  await settled();
  expect(clients.map(({ log }) => log.length)).toEqual([1, 0, 0]);
  expect(renewals).toHaveLength(2);
  renewals[1]?.();
  await settled();
  expect(clients.map(({ log }) => log.length)).toEqual([1, 1, 1]);
});

test("a proxy sends renewals to another member if the first one does not answer, so that no lease ends", async () => {
  const clock = new VirtualClock();
  const asked: string[] = [];
  const connect = fakeConnect({
    stream: (stream) =>
      stream.onMessage((message) => {
        const { id } = decodeLeaseKeepAliveRequest(message);
        asked.push(stream.endpoint);
        if (stream.endpoint !== "stuck:1") stream.write(encodeLeaseKeepAliveResponse({ id, ttl: 9 }));
      }),
  });
  const caller = new Caller({ endpoints: ["stuck:1", "alive:1"], connect, followMembers: false });
  const client = new ClientStream();
  register({ ...contextFor({}), clock, caller })(client as unknown as ServerStream);
  client.send(encodeLeaseKeepAliveRequest({ id: 7n as never }));
  await clock.advance(900);
  expect(asked).toEqual(["stuck:1"]);
  await clock.advance(500);
  await settled();
  expect(asked).toEqual(["stuck:1", "alive:1"]);
  expect(client.log).toEqual(["answer"]);
});

test('renewals through a proxy outlast an election, and fail with "no leader" if the cluster stays without one', async () => {
  const clock = new VirtualClock();
  let hasLeader = false;
  const member: FakeServers = {
    stream: (stream) => {
      if (!hasLeader) return failed(14, "etcdserver: no leader");
      return stream.onMessage(() => {
        stream.write(encodeLeaseKeepAliveResponse({ id: 7n as never, ttl: 9 }));
        stream.fail(14, "etcdserver: no leader");
      });
    },
  };
  const client = new ClientStream();
  register(contextFor(member, { clock }))(client as unknown as ServerStream);
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 100) {
      await settled();
      await clock.advance(100);
    }
  };
  for (const expected of [["answer"], ["answer", "answer"]]) {
    hasLeader = false;
    client.send(encodeLeaseKeepAliveRequest({ id: 7n as never }));
    await pass(2500);
    hasLeader = true;
    await pass(500);
    expect(client.log).toEqual(expected);
  }
  hasLeader = false;
  client.send(encodeLeaseKeepAliveRequest({ id: 7n as never }));
  await pass(4000);
  expect(client.log).toEqual(["answer", "answer", "etcdserver: no leader"]);
});

/** A proxy whose members answer renewals only when the test says so. */
function renewing() {
  const world = new ProxyWorld({ endpoints: ["a:1", "b:1"] });
  registerKeepAlive(world.routes, world.context, new ClusterLeaderMonitor(world.context));
  const streams = (): MemberStream[] =>
    world.members.streams.filter(({ raw }) => raw.path === LeaseMethods.leaseKeepAlive);
  const member = (): MemberStream => streams().at(-1) as MemberStream;
  const renew = async (client: ProxiedCall, ...ids: number[]): Promise<ProxiedCall> => {
    for (const id of ids) client.send(encodeLeaseKeepAliveRequest({ id: BigInt(id) as never }));
    await world.clock.settle();
    return client;
  };
  return {
    world,
    member,
    renew,
    open: (metadata = {}) => world.open(LeaseMethods.leaseKeepAlive, { metadata }),
    /** The leases that each stream to a member has asked for. */
    asked: () => streams().map(({ requests }) => requests.map((request) => Number((request as { id: bigint }).id))),
    answer: async (...ids: number[]): Promise<void> => {
      for (const id of ids) member().send({ id: BigInt(id), ttl: 9 });
      await world.clock.settle();
    },
  };
}

const renewed = ({ answers }: ProxiedCall): number[] =>
  answers.map((one) => Number(decodeLeaseKeepAliveResponse(one).id));

test("clients of a proxy share one stream for renewals, and each gets its answers in the order of its requests", async () => {
  const { open, renew, asked, answer } = renewing();
  const first = await renew(open(), 1, 2, 3);
  const second = await renew(open(), 4);
  first.halfClose();
  await answer(9, 2, 4);
  expect([renewed(first), renewed(second)]).toEqual([[], [4]]);
  await answer(1);
  expect([renewed(first), first.isEnded]).toEqual([[1, 2], false]);
  await answer(3);
  expect([renewed(first), first.isEnded, second.isEnded]).toEqual([[1, 2, 3], true, false]);
  await renew(second, 4);
  await answer(4);
  second.halfClose();
  expect([asked(), renewed(second), second.isEnded]).toEqual([[[1, 2, 3, 4, 4]], [4, 4], true]);
});

test("a client with credentials renews on a stream of its own, so that the member checks its user", async () => {
  const { world, open, renew, asked } = renewing();
  await renew(open(), 1);
  await renew(open({ token: "t" }), 1);
  expect([asked(), world.members.streams[1]?.raw.metadata]).toEqual([[[1], [1]], [["token", "t"]]]);
});

test("a proxy stops reading from a client while 1,000 of its renewals wait, or while it does not read", async () => {
  const { open, renew, answer } = renewing();
  const client = await renew(open(), ...Array.from({ length: 999 }, (_, i) => i + 1));
  expect(client.isPaused).toBe(false);
  await renew(client, 1000);
  expect(client.isPaused).toBe(true);
  await answer(5);
  expect(client.isPaused).toBe(true);
  await answer(1);
  expect(client.isPaused).toBe(false);
  client.reads = false;
  await answer(2);
  expect(client.isPaused).toBe(true);
  client.drain();
  expect(client.isPaused).toBe(false);
});

test("after a lost stream, a proxy pauses, and repeats each renewal once for which a client still waits", async () => {
  const { world, member, open, renew, asked, answer } = renewing();
  const sent = await renew(open(), 1);
  const later = await renew(open(), 1, 2);
  const gone = await renew(open(), 3, 3, 4);
  const onlyLater = await renew(open(), 4);
  gone.cancel();
  member().raw.fail(Status.unavailable, "the connection was closed");
  await world.clock.advance(99);
  const meanwhile = await renew(open(), 5);
  expect(asked()).toEqual([[1, 2, 3, 4]]);
  await world.clock.advance(1);
  await renew(meanwhile, 3);
  expect(asked()[1]).toEqual([1, 2, 4, 5, 3]);
  await answer(1, 2, 3, 4, 5);
  expect([sent, later, gone, onlyLater, meanwhile].map(renewed)).toEqual([[1], [1, 2], [], [4], [5, 3]]);
  expect(asked()[1]).toHaveLength(5);
});

test("a proxy leaves a member after a second without any answer to waiting renewals, and then the next one", async () => {
  const { world, open, renew, asked, answer } = renewing();
  const client = await renew(open(), 1);
  await answer(1);
  // Time without renewals does not count, and each answer starts the second again.
  await world.clock.advance(5000);
  await renew(client, 1, 2);
  await world.clock.advance(750);
  await answer(1);
  await world.clock.advance(500);
  // Further requests do not.
  await renew(client, 3);
  await world.clock.advance(499);
  expect(world.members.streams.map(({ isCancelled }) => isCancelled)).toEqual([false]);
  await world.clock.advance(1);
  expect(world.members.streams.map(({ isCancelled }) => isCancelled)).toEqual([true]);
  await world.clock.advance(1000);
  expect(world.members.streams.map(({ isCancelled }) => isCancelled)).toEqual([true, false]);
  await world.clock.advance(400);
  expect(asked()).toEqual([
    [1, 1, 2, 3],
    [2, 3],
    [2, 3],
  ]);
});

test("a proxy has one timer while renewals wait, and none afterwards", async () => {
  const { world, open, renew, answer } = renewing();
  const timers = vi.spyOn(world.clock, "startTimer");
  await renew(open(), 1, 2, 3);
  await answer(1, 2, 3);
  await world.clock.advance(2000);
  expect(timers).toHaveBeenCalledTimes(1);
});

test.each([
  ["etcdserver: user name is empty", 0],
  ["etcdserver: no leader", 3000],
  ["etcdserver: request timed out", undefined],
  ["the connection was closed", undefined],
])("if all members refuse renewals with %j, those that wait fail after %s ms", async (message, afterMs) => {
  const { world, open, renew } = renewing();
  world.members.onStream = ({ raw }) =>
    raw.path === WatchMethods.watch ? undefined : failed(Status.unavailable, message);
  // The second round shows that the first one has left neither a renewal nor a time behind.
  for (let round = 0; round < 2; round++) {
    const startMs = world.clock.nowMs();
    const clients = [open({ hasleader: "true" }), open()];
    await Promise.all(clients.map((client) => renew(client, 1)));
    if (afterMs !== undefined) {
      await world.clock.runUntil(() => clients[0]?.failure !== undefined, "the renewal fails");
      expect(world.clock.nowMs() - startMs).toBe(afterMs);
      expect(world.members.streams.findLast(({ raw }) => raw.path === WatchMethods.watch)?.isCancelled).toBe(true);
    }
    await world.clock.advance(afterMs === undefined ? 3500 : 500);
    expect(clients.map(({ failure }) => failure?.message)).toEqual(
      clients.map(() => (afterMs === undefined ? undefined : message)),
    );
  }
});

test("an answer to one renewal starts the time without a leader again for the others", async () => {
  const { world, open, renew, answer, member } = renewing();
  const refuse = () => failed(Status.unavailable, "etcdserver: no leader");
  world.members.onStream = refuse;
  const client = await renew(open(), 1, 2);
  await world.clock.advance(2000);
  world.members.onStream = () => undefined;
  await world.clock.advance(100);
  await answer(1);
  world.members.onStream = refuse;
  member().raw.fail(Status.unavailable, "etcdserver: no leader");
  await world.clock.advance(2900);
  expect([renewed(client), client.failure]).toEqual([[1], undefined]);
});
