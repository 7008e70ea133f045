/** The connections and calls of one attempt to read the status of a cluster. */
import { deadlinesFor } from "@quorate/base";
import type { Caller } from "./caller.ts";
import type { CallerRequest } from "./calling/options.ts";
import type { Endpoint } from "./endpoint.ts";
import { toCallError } from "./errors.ts";
import { isStaleToken } from "./login.ts";
import { expectManyListeners, firstOf, throwIfAborted } from "./signals.ts";
import type { Outcome, Transport } from "./transport.ts";

export interface SendOptions {
  /** Ends the call before the deadline of the attempt. */
  readonly timeoutMs?: number;
  /** Sends no credentials, because the address is not known to be a member. */
  readonly isAnonymous?: boolean;
}

/** Sends each call to one address, and repeats it only with a new token. */
export class StatusCalls {
  /** The addresses that the client uses for its other calls. */
  readonly endpoints: readonly Endpoint[];
  readonly #caller: Caller;
  readonly #request: CallerRequest;
  readonly #deadlineMs: number;
  readonly #startedMs: number;
  readonly #transports = new Map<string, Transport>();
  readonly #closing = new AbortController();
  readonly #end: ReturnType<typeof firstOf>;

  constructor(caller: Caller, request: CallerRequest, deadlineMs: number) {
    // A member that has restarted without a quorum still counts as down, because it accepts no ordinary connection.
    this.endpoints = caller.keepsStatusConnections ? caller.knownAddresses : caller.addresses;
    this.#caller = caller;
    this.#request = request;
    this.#deadlineMs = deadlineMs;
    this.#startedMs = caller.nowMs();
    this.#end = firstOf(this.#closing.signal, caller.closing, request.signal);
    expectManyListeners(this.signal);
  }

  /** Fires when the attempt ends. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  get elapsedMs(): number {
    return this.#caller.nowMs() - this.#startedMs;
  }

  get leftMs(): number {
    return Math.max(1, this.#deadlineMs - this.#caller.nowMs());
  }

  /** The deadline for a listed member. It grows by the time that the earlier questions have taken. */
  get probeMs(): number {
    return Math.min(this.leftMs, deadlinesFor({}).firstMs + this.elapsedMs);
  }

  pause(ms: number): Promise<void> {
    return this.#caller.pause(ms, this.signal);
  }

  /** A login needs a quorum, so it comes only after a member has asked for it. */
  async send(to: Endpoint, path: string, message: Uint8Array, options: SendOptions = {}): Promise<Outcome> {
    const outcome = await this.#send(to, path, message, options);
    if (
      outcome.ok ||
      options.isAnonymous === true ||
      !this.#caller.hasUser ||
      !isStaleToken(toCallError(outcome, to.text))
    )
      return outcome;
    await this.#caller.logIn();
    return await this.#send(to, path, message, options);
  }

  #send(to: Endpoint, path: string, message: Uint8Array, options: SendOptions): Promise<Outcome> {
    throwIfAborted(this.signal);
    const kept = this.#caller.keepsStatusConnections ? this.#caller.keptForStatus(to) : undefined;
    const transport = kept ?? this.#transports.get(to.text) ?? this.#caller.connectForStatus(to);
    if (kept === undefined) this.#transports.set(to.text, transport);
    const { leftMs } = this;
    const timeoutMs = Math.min(leftMs, options.timeoutMs ?? leftMs);
    const metadata = options.isAnonymous === true ? [] : this.#caller.metadataWith(this.#request.metadata ?? []);
    return new Promise((resolve) =>
      transport.unary(path, message, { metadata, timeoutMs, signal: this.signal }, resolve),
    );
  }

  /** Cancels the running calls. It does not wait for the connections, because a paused member never closes its side. */
  close(): void {
    this.#closing.abort();
    this.#end.release();
    for (const transport of this.#transports.values()) transport.close().catch(() => undefined);
  }
}
