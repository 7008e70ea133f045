/** Decides which calls an isolated member redirects to another one (ADR 21). */
import {
  AuthMethods,
  ClusterMethods,
  decodeMemberListRequest,
  decodeRangeRequest,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
} from "@quorate/api";
import { type Call, runAtOnce, type UnaryCall } from "@quorate/base";
import { isEtcdGoClient, type Method, requiresLeader, shortBytesMax } from "@quorate/calls";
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

/** Tells whether a call comes from etcd's Go client, and does not ask for the refusal "no leader". */
export const followsRedirects = (call: Call): boolean => isEtcdGoClient(call) && !requiresLeader(call);

/**
 * Tells whether a call is a keep-alive stream of etcd's Go client, which opens it again at its next endpoint. It moves
 * despite `hasleader`, because the refusal "no leader" ends an open stream too late for short leases.
 */
export const isMovableStream = (call: Call): boolean =>
  call.path === LeaseMethods.leaseKeepAlive && isEtcdGoClient(call);

/** Go's client logs in, without a deadline, before it opens a watch or a keep-alive stream. */
const isStreamLogin = ({ path, deadlineMs = Number.POSITIVE_INFINITY }: Call): boolean =>
  path === AuthMethods.authenticate && deadlineMs === Number.POSITIVE_INFINITY;

/**
 * Tells whether a call is redirected on a new connection too. A proxy such as nginx opens one for each call, and a client
 * whose login times out gives up its moved watch.
 *
 * The client 3.4 logs in over a connection to one member, so it would repeat a redirected login there.
 */
export const isRedirectedAtOnce = (call: Call): boolean =>
  isStreamLogin(call) && call.metadata.get("client-api-version") !== "3.4";

export interface OutageTimes {
  readonly nowMs: number;
  /** When the member last had a leader. */
  readonly ledMs: number;
  readonly requestTimeoutMs: number;
}

/**
 * Returns how long a call waits before it is redirected. Go's client gives up after 100 attempts, so these must last until
 * its deadline if no member can serve. The upper limit is for clients that do have another member. It grows with the
 * outage up to the request timeout, which is what an attempt takes with etcd.
 */
export function holdMs(call: Call, outage: OutageTimes): number {
  const { path, deadlineMs = Number.POSITIVE_INFINITY } = call;
  const { nowMs, ledMs, requestTimeoutMs } = outage;
  // The attempts of a keep-alive stream have no limit.
  const shareMs = path === LeaseMethods.leaseKeepAlive ? 0 : (deadlineMs - nowMs) / 25;
  // The renewals of leases wait for such a login.
  const limitMs = isStreamLogin(call) ? (nowMs - ledMs) / 16 : Math.max(1000, (nowMs - ledMs) / 4);
  return Math.max(100, Math.min(shareMs, limitMs, requestTimeoutMs));
}

/**
 * A tool that has just connected to a member without a leader gets the usual answers. If the quorum is lost, it would
 * otherwise print a misleading text for each attempt.
 */
export function isEstablished(openedMs: number, { nowMs, ledMs, requestTimeoutMs }: OutageTimes): boolean {
  return openedMs <= ledMs || nowMs - openedMs > requestTimeoutMs;
}

/** Tells whether a call would wait for other members, and whether its client would try it again. */
export function needsQuorum(call: Call, method: Method, txnOpsMax: number): boolean {
  if (method.kind !== "unary") return method.path === LeaseMethods.leaseKeepAlive;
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
    case AuthMethods.authenticate:
      return true;
    case ClusterMethods.memberList:
      return decodeMemberListRequest(message).linearizable;
    case MaintenanceMethods.moveLeader:
      return false;
    default:
      return method.isLocal !== true && method.learner !== true && !method.path.startsWith("/grpc.health.");
  }
}
