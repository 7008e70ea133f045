import {
  AuthMethods,
  ClusterMethods,
  encodeClusterStatusResponse,
  HealthMethods,
  LeaseMethods,
  MaintenanceMethods,
  MembershipMethods,
} from "@quorate/api";
import { readClusterStatus, type Repeat } from "@quorate/client";
import type { GrpcServer } from "@quorate/grpc";
import { failCall, type ProxyContext } from "./context.ts";
import { type ConvertAnswer, forward, forwardStream, requestOptions, signalOf, unary } from "./forward.ts";
import { convertMessage } from "./message-parts.ts";

/** Frequent calls. The cluster answers them within seconds, also if their clients have given up. */
const leaseWrites: readonly string[] = [LeaseMethods.leaseGrant, LeaseMethods.leaseRevoke];
/** These calls can wait for hours, for example for a quorum. If a client gives up, the cluster must know it. */
const writes: readonly string[] = [
  ClusterMethods.memberAdd,
  ClusterMethods.memberRemove,
  ClusterMethods.memberUpdate,
  ClusterMethods.memberPromote,
  MembershipMethods.cancel,
  MaintenanceMethods.alarm,
  MaintenanceMethods.defragment,
  MaintenanceMethods.moveLeader,
  MaintenanceMethods.downgrade,
  ...Object.values(AuthMethods),
];
const reads: readonly string[] = [
  HealthMethods.check,
  HealthMethods.list,
  LeaseMethods.leaseLeases,
  MaintenanceMethods.status,
  MaintenanceMethods.hash,
  MaintenanceMethods.hashKV,
  MembershipMethods.plan,
  // Its ID makes it safe to repeat.
  MembershipMethods.apply,
  MembershipMethods.history,
  MembershipMethods.checkPeer,
];

/** Registers the methods that the proxy forwards without changes, or almost so. */
export function registerForwarded(server: GrpcServer, context: ProxyContext): void {
  const register = (path: string, repeat: Repeat): void =>
    unary(server, context, path, (call) => forward(context, call, { repeat, signal: signalOf(call) }));
  for (const path of leaseWrites) unary(server, context, path, (call) => forward(context, call, { repeat: "write" }));
  for (const path of writes) register(path, "write");
  for (const path of reads) register(path, "read");
  for (const path of [MaintenanceMethods.snapshot, HealthMethods.watch, MembershipMethods.watch]) {
    server.stream(path, (stream) => forwardStream(context, stream));
  }
  // The proxy computes the answer for etcd, because its clients get another member list and may not reach the members.
  unary(server, context, MembershipMethods.status, (call) => {
    readClusterStatus(context.caller, requestOptions(context, call, signalOf(call)))
      .then((status) => call.respond(encodeClusterStatusResponse(status)))
      .catch((error: unknown) => failCall(context, call, error));
  });
  const { namespace } = context;
  const convert: ConvertAnswer = (answer) =>
    namespace.isEmpty ? answer : convertMessage(context.clock, answer, namespace.encodedLeaseResponse);
  unary(server, context, LeaseMethods.leaseTimeToLive, (call) => forward(context, call, { repeat: "read", convert }));
}
