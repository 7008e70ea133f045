import { AbortError, type CallPeer, type UnaryCall } from "@quorate/base";
import { failCall, type Write } from "@quorate/calls";
import type { Author, Waiter } from "@quorate/member";
import type { Requester, ApplyResult } from "@quorate/state";
import { authorOf } from "./author.ts";
import type { CallContext } from "./context.ts";

export interface WriteRequest {
  readonly call: UnaryCall;
  readonly who: Requester;
  /** A `RequestKind`. */
  readonly kind: number;
  readonly body: Uint8Array;
  /** The applier calls this, so it must not throw. */
  readonly answer: (call: UnaryCall, outcome: ApplyResult) => void;
  /** Ends the call with an error, in the place of `failCall`. */
  readonly fail?: (call: UnaryCall, error: unknown) => void;
}

class ClientWrite implements Write, Waiter<ApplyResult> {
  readonly peer: CallPeer;
  readonly author: Author;
  readonly caller: UnaryCall;
  readonly bytes: number;
  readonly startedMs: number;
  readonly #context: CallContext;
  readonly #answer: WriteRequest["answer"];
  readonly #fail: WriteRequest["fail"];
  /** Undefined when it is proposed, because the proposal has a copy of the body. */
  #request: WriteRequest | undefined;

  constructor(context: CallContext, request: WriteRequest) {
    this.peer = request.call.peer;
    this.author = authorOf(this.peer, request.who);
    this.bytes = request.body.length;
    this.startedMs = context.scheduler.clock.nowMs();
    this.#context = context;
    this.caller = request.call;
    this.#answer = request.answer;
    this.#fail = request.fail;
    this.#request = request;
  }

  begin(): void {
    const { kind, body, who } = this.#request as WriteRequest;
    this.#request = undefined;
    try {
      if (this.caller.cancelled) throw new AbortError("the call was cancelled");
      this.#context.member.propose(kind, body, this, who);
    } catch (error) {
      this.fail(error);
    }
  }

  withdrawal(): Error | undefined {
    return this.#context.redirects.errorFor(this.caller);
  }

  settle(outcome: ApplyResult): void {
    this.#context.writeQueue.end(this, true);
    this.#answer(this.caller, outcome);
  }

  fail(error: unknown): void {
    this.#context.writeQueue.end(this, false);
    if (this.#fail === undefined) failCall(this.#context, this.caller, error);
    else this.#fail(this.caller, error);
  }
}

/** Proposes a write when the fair queue reaches it, unless the client has given up by then. */
export function queueWrite(context: CallContext, request: WriteRequest): void {
  context.writeQueue.add(new ClientWrite(context, request));
}
