import {
  decodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveResponse,
  LeaseMethods,
  WatchMethods,
} from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import { Caller } from "@quorate/client";
import { failed, fakeConnect, type FakeServers } from "@quorate/client/testing";
import { type GrpcServer, Metadata, type ServerStream } from "@quorate/grpc";
import { expect, test } from "vitest";
import { type ProxyContext, proxyRoutes } from "./context.ts";
import { registerKeepAlive } from "./keep-alive.ts";
import { LeaderMonitor } from "./leader-monitor.ts";
import { contextFor } from "./testing/context.ts";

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
  registerKeepAlive(proxyRoutes(server as unknown as GrpcServer, context), context, new LeaderMonitor(context));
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
