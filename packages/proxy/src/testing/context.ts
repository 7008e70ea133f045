import { type Clock, MemoryPool, newScheduler, proxyMemoryLimits } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { Caller, Client } from "@quorate/client";
import { GrpcServer } from "@quorate/grpc";
import { fakeConnect, type FakeServers } from "@quorate/client/testing";
import { type ProxyContext, proxyRefusals } from "../context.ts";
import { ProxyMetrics } from "../metrics.ts";
import { Namespace } from "../namespace.ts";

/** Creates the context of a proxy in front of one scripted member. */
export function contextFor(
  member: FakeServers,
  { namespace = "", clock = new VirtualClock() }: { readonly namespace?: string; readonly clock?: Clock } = {},
): ProxyContext {
  const memory = proxyMemoryLimits(Number.POSITIVE_INFINITY);
  const pool = new MemoryPool(memory.pool);
  const { answers } = new GrpcServer({ clock, memory: pool });
  const caller = new Caller({ endpoints: ["member"], connect: fakeConnect(member), followMembers: false });
  return {
    caller,
    client: new Client(caller),
    namespace: new Namespace(Buffer.from(namespace)),
    metrics: new ProxyMetrics(),
    logger: { log: () => undefined } as never,
    clock,
    scheduler: newScheduler(clock),
    refusals: proxyRefusals(clock),
    memory,
    pool,
    answers: () => answers,
  };
}
