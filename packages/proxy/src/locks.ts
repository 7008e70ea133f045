/** `v3lockpb.Lock` and `v3electionpb.Election`. The keys of locks and elections are in the namespace too. */
import {
  decodeCampaignRequest,
  decodeCampaignResponse,
  decodeLeaderRequest,
  decodeLeaderResponse,
  decodeLockRequest,
  decodeLockResponse,
  decodeProclaimRequest,
  decodeResignRequest,
  decodeUnlockRequest,
  ElectionMethods,
  encodeCampaignRequest,
  encodeCampaignResponse,
  encodeLeaderRequest,
  encodeLeaderResponse,
  encodeLockRequest,
  encodeLockResponse,
  encodeProclaimRequest,
  encodeResignRequest,
  encodeUnlockRequest,
  type LeaderKey,
  LockMethods,
} from "@quorate/api";
import type { MethodPath } from "@quorate/calls";
import type { ProxyContext, ProxyRoutes } from "./context.ts";
import { type Convert, forward, forwardStream, unchanged } from "./forward.ts";
import type { Namespace } from "./namespace.ts";

/** Returns the conversions of all requests and responses. */
function conversions(namespace: Namespace): ReadonlyMap<MethodPath, readonly [request: Convert, response: Convert]> {
  const full = (leader: LeaderKey | undefined): LeaderKey | undefined =>
    leader && { ...leader, name: namespace.key(leader.name), key: namespace.key(leader.key) };
  const short = (leader: LeaderKey | undefined): LeaderKey | undefined =>
    leader && { ...leader, name: namespace.strip(leader.name), key: namespace.strip(leader.key) };
  const leaderRequest: Convert = (message) => {
    const request = decodeLeaderRequest(message);
    return encodeLeaderRequest({ name: namespace.key(request.name) });
  };
  const leaderResponse: Convert = (message) => {
    const response = decodeLeaderResponse(message);
    return encodeLeaderResponse({ ...response, kv: response.kv && namespace.stripPair(response.kv) });
  };
  return new Map<MethodPath, readonly [Convert, Convert]>([
    [
      LockMethods.lock,
      [
        (message) => {
          const request = decodeLockRequest(message);
          return encodeLockRequest({ ...request, name: namespace.key(request.name) });
        },
        (message) => {
          const response = decodeLockResponse(message);
          return encodeLockResponse({ ...response, key: namespace.strip(response.key) });
        },
      ],
    ],
    [
      LockMethods.unlock,
      [(message) => encodeUnlockRequest({ key: namespace.key(decodeUnlockRequest(message).key) }), unchanged],
    ],
    [
      ElectionMethods.campaign,
      [
        (message) => {
          const request = decodeCampaignRequest(message);
          return encodeCampaignRequest({ ...request, name: namespace.key(request.name) });
        },
        (message) => {
          const response = decodeCampaignResponse(message);
          return encodeCampaignResponse({ ...response, leader: short(response.leader) });
        },
      ],
    ],
    [
      ElectionMethods.proclaim,
      [
        (message) => {
          const request = decodeProclaimRequest(message);
          return encodeProclaimRequest({ ...request, leader: full(request.leader) });
        },
        unchanged,
      ],
    ],
    [
      ElectionMethods.resign,
      [(message) => encodeResignRequest({ leader: full(decodeResignRequest(message).leader) }), unchanged],
    ],
    [ElectionMethods.leader, [leaderRequest, leaderResponse]],
    [ElectionMethods.observe, [leaderRequest, leaderResponse]],
  ]);
}

export function registerLocks(routes: ProxyRoutes, context: ProxyContext): void {
  const { namespace } = context;
  for (const [path, converts] of conversions(namespace)) {
    const [request, convert] = namespace.isEmpty ? [unchanged, unchanged] : converts;
    if (path === ElectionMethods.observe) {
      routes.rawStream(path, (stream) => forwardStream(context, stream, request, convert));
      continue;
    }
    routes.rawUnary(path, (call) => {
      const message = request(call.message);
      forward(context, call, { repeat: "write", message, convert, mayWait: true });
    });
  }
}
