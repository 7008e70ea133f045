import { LeaseMethods, MembershipMethods } from "@quorate/api";
import { signalOf } from "@quorate/calls";
import { readClusterStatus } from "@quorate/client";
import type { ProxyContext, ProxyRoutes } from "./context.ts";
import { type ConvertAnswer, forward, forwardStream, requestOptions } from "./forward.ts";
import { convertMessage } from "./message-parts.ts";

/** Registers all methods that have no handler yet. The proxy forwards them without changes, or almost so. */
export function registerForwarded(routes: ProxyRoutes, context: ProxyContext): void {
  // The proxy computes the answer for etcd, because its clients get another member list and may not reach the members.
  routes.async(MembershipMethods.status, (_request, { call, signal }) =>
    readClusterStatus(context.caller, requestOptions(context, call, signal)),
  );
  const { namespace } = context;
  const convert: ConvertAnswer = (answer) =>
    namespace.isEmpty ? answer : convertMessage(context.scheduler, answer, namespace.encodedLeaseResponse);
  routes.rawUnary(LeaseMethods.leaseTimeToLive, (call) => forward(context, call, { repeat: "read", convert }));
  for (const { path, kind, repeat } of routes.unserved) {
    if (kind !== "unary") routes.rawStream(path, (stream) => forwardStream(context, stream));
    // Most calls can wait for hours, for example for a quorum. If a client gives up, the cluster must know it.
    else
      routes.rawUnary(path, (call) =>
        forward(context, call, { repeat, signal: repeat === "read" ? signalOf(call) : undefined }),
      );
  }
}
