import { encodeLeaseKeepAliveResponse, type LeaseKeepAliveRequest, LeaseMethods } from "@quorate/api";
import { Fifo, type LeaseId, type StreamCall } from "@quorate/base";
import { failCall, type StreamReceiver } from "@quorate/calls";
import type { CallContext, ServiceRoutes } from "../calls/context.ts";

/** Maximum number of renewals of one stream that wait for an answer. Then the server stops reading from the client. */
const renewalsMax = 1000;
/** While this many renewals of all streams run, each stream runs one at a time. A running one needs a few kilobytes. */
const runningMax = 4096;

interface StartedRenewal {
  outcome: { readonly response: Uint8Array } | { readonly error: unknown } | undefined;
}

/** `LeaseKeepAlive` of `etcdserverpb.Lease`. */
export function registerRenewals(routes: ServiceRoutes, context: CallContext): void {
  const all = { running: 0 };
  routes.stream(LeaseMethods.leaseKeepAlive, (stream) => new KeepAliveStream(stream, context, all));
}

/**
 * A client renews all its leases over one stream, and each renewal at a follower takes a round trip to the leader. So the
 * stream starts its renewals together. It answers in the order of the requests, and ends at the first error.
 */
class KeepAliveStream implements StreamReceiver<LeaseKeepAliveRequest> {
  readonly #stream: StreamCall;
  readonly #context: CallContext;
  readonly #all: { running: number };
  readonly #controller = new AbortController();
  readonly #unstarted: Fifo<LeaseId> = new Fifo();
  readonly #started: Fifo<StartedRenewal> = new Fifo();
  #isStarting = false;
  #isClientBehind = false;
  #isHalfClosed = false;

  constructor(stream: StreamCall, context: CallContext, all: { running: number }) {
    this.#stream = stream;
    this.#context = context;
    this.#all = all;
    stream.onDrain(() => {
      this.#isClientBehind = false;
      this.#startWaiting();
    });
    stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#answer();
    });
    context.streams.add(stream, (error) => this.#fail(error));
  }

  get #isClosed(): boolean {
    return this.#controller.signal.aborted;
  }

  get #unanswered(): number {
    return this.#unstarted.length + this.#started.length;
  }

  get #mayStart(): boolean {
    if (this.#isClosed || this.#isClientBehind || this.#unstarted.length === 0) return false;
    return this.#started.length === 0 || this.#all.running < runningMax;
  }

  take({ id }: LeaseKeepAliveRequest): void {
    this.#unstarted.push(id);
    if (this.#unanswered >= renewalsMax) this.#stream.pause();
    this.#startWaiting();
  }

  #startWaiting(): void {
    if (this.#isStarting || !this.#mayStart) return;
    this.#isStarting = true;
    // After a refusal, no further renewal starts, and the earlier ones still get their answers.
    this.#startEach().catch((error: unknown) => {
      this.#started.push({ outcome: { error } });
      this.#answer();
    });
  }

  async #startEach(): Promise<void> {
    const { scheduler, users } = this.#context;
    while (this.#mayStart) {
      const id = this.#unstarted.first as LeaseId;
      const later = scheduler.renewals.enter(this.#stream.peer);
      if (later !== undefined) await later;
      if (users.auth.isEnabled && !this.#isClosed)
        await users.permitted(this.#stream, (auth, who) => auth.checkUser(who) ?? auth.checkLease(who, "write", id));
      if (this.#isClosed) return;
      this.#unstarted.shift();
      this.#renew(id).catch((error: unknown) => this.#fail(error));
    }
    this.#isStarting = false;
  }

  async #renew(id: LeaseId): Promise<void> {
    const { headers, member } = this.#context;
    const header = headers.now();
    const renewal: StartedRenewal = { outcome: undefined };
    this.#started.push(renewal);
    this.#all.running += 1;
    try {
      const ttl = await member.leases.keepAlive(id, this.#controller.signal);
      renewal.outcome = { response: encodeLeaseKeepAliveResponse({ header, id, ttl }) };
    } catch (error) {
      renewal.outcome = { error };
    }
    this.#all.running -= 1;
    this.#answer();
  }

  #answer(): void {
    if (this.#isClosed) return;
    for (let outcome = this.#started.first?.outcome; outcome !== undefined; outcome = this.#started.first?.outcome) {
      if ("error" in outcome) return this.#fail(outcome.error);
      this.#started.shift();
      if (!this.#stream.write(outcome.response)) this.#isClientBehind = true;
    }
    if (this.#isHalfClosed && this.#unanswered === 0) {
      this.close();
      return this.#stream.end();
    }
    this.#startWaiting();
    if (this.#unanswered < renewalsMax) this.#stream.resume();
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    this.close();
    failCall(this.#context, this.#stream, error);
  }

  close(): void {
    this.#controller.abort();
    this.#context.streams.remove(this.#stream);
  }
}
