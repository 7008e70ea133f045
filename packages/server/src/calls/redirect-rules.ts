/** Decides which calls an isolated member sends on to another one (ADR 21). */
import {
  ClusterMethods,
  decodeMemberListRequest,
  decodeRangeRequest,
  isGoClient,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
  WatchMethods,
} from "@quorate/api";
import { type Call, runAtOnce, type UnaryCall } from "@quorate/base";
import { type Method, requiresLeader, shortBytesMax } from "@quorate/calls";
import { decodeTxn, isSerializableTxn } from "@quorate/state";

/**
 * After the status Unavailable with this text, etcd's Go client repeats even a write, at its next endpoint. So only a call
 * of which nothing was or will be proposed may get it.
 */
export class RedirectError extends Error {
  override readonly name = "RedirectError";

  constructor() {
    super("there is no connection available");
  }
}

/** Other programs with gRPC for Go send no version. */
const isEtcdGoClient = ({ metadata }: Call): boolean =>
  metadata.get("client-api-version") !== undefined && isGoClient(metadata.get("user-agent"));

/** Tells whether a call comes from etcd's Go client, and does not ask for the refusal "no leader". */
export const followsRedirects = (call: Call): boolean => isEtcdGoClient(call) && !requiresLeader(call);

/** Go's client opens these streams again, at its next endpoint. */
export const isResumedStream = (path: string): boolean =>
  path === WatchMethods.watch || path === LeaseMethods.leaseKeepAlive;

/**
 * Tells whether an open stream should move to another member.
 *
 * Go's client always sends `hasleader` with a keep-alive stream. The refusal "no leader" would end such a stream only
 * after three to five election timeouts, which is too late for short leases.
 */
export function shouldMove(stream: Call, hasLeader: boolean): boolean {
  if (stream.path === LeaseMethods.leaseKeepAlive && !hasLeader) return isEtcdGoClient(stream);
  return isResumedStream(stream.path) && followsRedirects(stream);
}

/**
 * A tool that has just connected to a member without a leader gets the usual answers. If the quorum is lost, it would
 * otherwise print a misleading text for each attempt.
 *
 * @param ledMs when the member last had a leader.
 */
export function isEstablished(
  openedMs: number,
  { nowMs, ledMs, requestTimeoutMs }: Readonly<Record<"nowMs" | "ledMs" | "requestTimeoutMs", number>>,
): boolean {
  return openedMs <= ledMs || nowMs - openedMs > requestTimeoutMs;
}

/** Tells whether a call would wait for other members, and whether its client would try it again. */
export function needsQuorum(call: Call, method: Method, txnOpsMax: number): boolean {
  if (method.kind !== "unary") return isResumedStream(method.path);
  const { message } = call as UnaryCall;
  switch (method.path) {
    case KVMethods.range:
      return !decodeRangeRequest(message).serializable;
    case KVMethods.txn: {
      // A long one would hold up the turn, and any member can serve it.
      if (message.length > shortBytesMax) return true;
      const request = runAtOnce(decodeTxn(message, txnOpsMax));
      return request !== undefined && !isSerializableTxn(request);
    }
    case ClusterMethods.memberList:
      return decodeMemberListRequest(message).linearizable;
    case LeaseMethods.leaseLeases:
    case MaintenanceMethods.moveLeader:
      return false;
    default:
      return method.isLocal !== true && method.learner !== true && !method.path.startsWith("/grpc.health.");
  }
}
