import {
  encodeLeaseGrantRequest,
  encodeLeaseGrantResponse,
  encodeLeaseKeepAliveResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseRevokeResponse,
  encodeLeaseTimeToLiveResponse,
  KvError,
  type LeaseKeepAliveRequest,
  LeaseMethods,
} from "@quorate/api";
import type { Call, LeaseId, Steps, StreamCall, UnaryCall } from "@quorate/base";
import { failCall, type StreamReceiver } from "@quorate/calls";
import type { Requester, Waiter } from "@quorate/member";
import { type ApplyResult, RequestKind } from "@quorate/state";
import { refuse } from "../auth/users.ts";
import { authorOf } from "../calls/author.ts";
import { queueWrite } from "../calls/client-write.ts";
import type { CallContext, ServiceRoutes } from "../calls/context.ts";

const noLease = 0n as LeaseId;
/** Maximum number of renewals of one stream that wait for an answer. Then the server stops reading from the client. */
const renewalsMax = 1000;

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
    author: authorOf(call.peer, who),
    settle: (outcome) => (outcome.kind === "refused" ? fail(new KvError(outcome.code)) : call.respond(encode(outcome))),
    fail,
  };
}

/** @throws KvError unless the user may read the keys of all leases. */
function* checkAllLeases({ member, users }: CallContext, call: Call): Steps<void> {
  for (const { id } of member.machine.leases.all()) {
    refuse(users.auth.checkLease(users.identify(call), "read", id));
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
      body: encodeLeaseGrantRequest({ id, ttl }),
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
    if (withKeys) refuse(users.auth.checkLease(users.identify(call), "read", id));
    const response = { header: headers.now(), id, ttl: ttlSeconds, grantedTtl: grantedTtlSeconds };
    return [encodeLeaseTimeToLiveResponse(response), ...encodedKeys];
  });
  routes.async(LeaseMethods.leaseLeases, async (_request, { call, who }) => {
    if (users.auth.checkAdmin(who) !== undefined) await context.scheduler.clients.run(checkAllLeases(context, call));
    const parts = await member.leases.list();
    return [encodeLeaseLeasesResponse({ header: headers.now() }), ...parts];
  });
  routes.stream(LeaseMethods.leaseKeepAlive, (stream) => new KeepAliveStream(stream, context));
}

/** A keep-alive stream. It answers renewals in the order of the requests. */
class KeepAliveStream implements StreamReceiver<LeaseKeepAliveRequest> {
  readonly #stream: StreamCall;
  readonly #context: CallContext;
  readonly #controller = new AbortController();
  #ids: LeaseId[] = [];
  #isRunning = false;
  #isHalfClosed = false;

  constructor(stream: StreamCall, context: CallContext) {
    this.#stream = stream;
    this.#context = context;
    this.#stream.onDrain(() => this.#go());
    this.#stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#endWhenDone();
    });
    this.#context.streams.add(this.#stream, (error) => this.#fail(error));
  }

  take({ id }: LeaseKeepAliveRequest): void {
    this.#ids.push(id);
    if (this.#ids.length >= renewalsMax) this.#stream.pause();
    this.#go();
  }

  #go(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run().catch((error: unknown) => this.#fail(error));
  }

  async #run(): Promise<void> {
    let takesMore = true;
    while (this.#ids.length > 0 && takesMore && !this.#controller.signal.aborted) {
      const ids = this.#ids;
      this.#ids = [];
      this.#stream.resume();
      for (const id of ids) {
        const later = this.#context.scheduler.renewals.enter(this.#stream.peer);
        if (later !== undefined) await later;
        if (this.#controller.signal.aborted) return;
        const { headers, users } = this.#context;
        if (users.auth.isEnabled)
          await users.permitted(this.#stream, (auth, who) => auth.checkUser(who) ?? auth.checkLease(who, "write", id));
        const header = headers.now();
        const ttl = await this.#context.member.leases.keepAlive(id, this.#controller.signal);
        if (this.#controller.signal.aborted) return;
        takesMore = this.#stream.write(encodeLeaseKeepAliveResponse({ header, id, ttl }));
      }
    }
    this.#isRunning = false;
    if (takesMore && this.#ids.length > 0) this.#go();
    this.#endWhenDone();
  }

  #endWhenDone(): void {
    if (!this.#isHalfClosed || this.#isRunning || this.#ids.length > 0) return;
    this.#context.streams.remove(this.#stream);
    this.#stream.end();
  }

  #fail(error: unknown): void {
    if (this.#controller.signal.aborted) return;
    this.close();
    failCall(this.#context, this.#stream, error);
  }

  close(): void {
    this.#controller.abort();
    this.#ids = [];
    this.#context.streams.remove(this.#stream);
  }
}
