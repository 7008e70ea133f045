import {
  encodeLeaseGrantResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseRevokeResponse,
  encodeLeaseTimeToLiveResponse,
  KvError,
  LeaseMethods,
} from "@quorate/api";
import type { Call, LeaseId, Steps, UnaryCall } from "@quorate/base";
import { failCall } from "@quorate/calls";
import { type Requester, type ApplyResult, RequestKind } from "@quorate/state";
import type { Waiter } from "@quorate/member";
import { authorOf } from "../calls/author.ts";
import { queueWrite } from "../calls/client-write.ts";
import type { CallContext, ServiceRoutes } from "../calls/context.ts";
import { registerRenewals } from "./keep-alive.ts";

const noLease = 0n as LeaseId;

/** Answers a call after its request was applied. Creates no promise, because these calls are frequent. */
function answerWhenApplied(
  context: CallContext,
  call: UnaryCall,
  who: Requester,
  encode: (outcome: ApplyResult) => Uint8Array,
): Waiter<ApplyResult> {
  const fail = (error: Error): void => failCall(context, call, error);
  return {
    peer: call.peer,
    caller: call,
    author: authorOf(call.peer, who),
    withdrawal: () => context.redirects.errorFor(call),
    settle: (outcome) => (outcome.kind === "refused" ? fail(new KvError(outcome.code)) : call.respond(encode(outcome))),
    fail,
  };
}

/** @throws KvError unless the user may read the keys of all leases. */
function* checkAllLeases({ member, users }: CallContext, call: Call): Steps<void> {
  for (const { id } of member.stateMachine.leases.all()) {
    users.refuse(users.auth.checkLease(users.identify(call), "read", id));
    yield;
  }
}

/** `etcdserverpb.Lease`. */
export function registerLease(routes: ServiceRoutes, context: CallContext): void {
  const { member, headers, quota, users } = context;
  routes.unary(LeaseMethods.leaseGrant, ({ id: asked, ttl }, call, who) => {
    quota.checkLease();
    const id = asked === noLease ? member.newLeaseId() : asked;
    const answer = (_call: UnaryCall, outcome: ApplyResult): void => {
      if (outcome.kind === "refused") return failCall(context, call, new KvError(outcome.code));
      const granted = outcome.kind === "leaseGrant" ? (outcome.response.ttl ?? ttl) : ttl;
      call.respond(encodeLeaseGrantResponse({ header: headers.now(), id, ttl: granted }));
    };
    queueWrite(context, {
      call,
      who,
      kind: RequestKind.leaseGrant,
      body: member.stateMachine.leases.encodeGrant(id, ttl),
      answer,
    });
  });
  // A revocation frees locks and keys, so it does not wait in the fair queue.
  routes.unary(LeaseMethods.leaseRevoke, (_request, call, who) => {
    const waiter = answerWhenApplied(context, call, who, () => encodeLeaseRevokeResponse({ header: headers.now() }));
    member.propose(RequestKind.leaseRevoke, call.message, waiter, who);
  });
  routes.async(LeaseMethods.leaseTimeToLive, async ({ id, keys: withKeys }, { signal, call }) => {
    const { ttlSeconds, grantedTtlSeconds, encodedKeys } = await member.leases.timeToLive(id, withKeys, signal);
    if (withKeys) users.refuse(users.auth.checkLease(users.identify(call), "read", id));
    const response = { header: headers.now(), id, ttl: ttlSeconds, grantedTtl: grantedTtlSeconds };
    return [encodeLeaseTimeToLiveResponse(response), ...encodedKeys];
  });
  routes.async(LeaseMethods.leaseLeases, async (_request, { call, who }) => {
    if (users.auth.checkAdmin(who) !== undefined) await context.scheduler.clients.run(checkAllLeases(context, call));
    const parts = await member.leases.list();
    return [encodeLeaseLeasesResponse({ header: headers.now() }), ...parts];
  });
  registerRenewals(routes, context);
}
