/** Sends one call to one endpoint after the other until one answers. `repeating.ts` has the rules that it follows. */
import type { Explained } from "@quorate/api";
import type { EndpointConnection } from "../connections.ts";
import { codeOfMessage, deadlineError, noEndpointsError, toCallError } from "../errors.ts";
import {
  explainDeadline,
  givesUp,
  keepsBeingDisconnected,
  decideRetry,
  type Repeat,
  roundPauseMs,
  type DeadlineCause,
} from "../repeating.ts";
import { throwIfAborted } from "../signals.ts";
import { type Failure, type Fields, isLeaderField } from "../transport.ts";
import type { CallAttempt, Failover } from "./failover.ts";
import type { CallerRequest } from "./options.ts";

/** What a call needs of its client. */
export interface CallOwner {
  lastFailure: DeadlineCause | undefined;
  readonly explainOutage: ((endpoint: string) => Explained | undefined) | undefined;
  nameError(endpoint: string, failure: Failure): Pick<DeadlineCause, "lastError">;
  nowMs(): number;
  throwIfClosed(): void;
  backOff(ms: number, signal?: AbortSignal): Promise<void>;
}

export interface CallParts {
  readonly path: string;
  readonly message: Uint8Array;
  readonly repeat: Repeat;
  readonly request: CallerRequest;
  /** That of the client and that of the request. */
  readonly metadata: Fields;
  readonly timeoutMs: number;
  readonly startedMs: number;
}

export class RepeatedCall {
  readonly #owner: CallOwner;
  readonly #failover: Failover;
  readonly #parts: CallParts;
  /** The addresses of a call for one member. Other calls use the current connection of the client. */
  readonly #given: readonly EndpointConnection[] | undefined;
  /** Number of times that the call has left a member. */
  #moves = 0;
  #why: DeadlineCause = { explanation: undefined };
  /** The last refusal, if it was "no leader". It tells more than the deadline or the lost connection after it. */
  #leaderless: Error | undefined;

  constructor(owner: CallOwner, failover: Failover, parts: CallParts) {
    this.#owner = owner;
    this.#failover = failover;
    this.#parts = parts;
    this.#given = parts.request.isForOneMember === true ? failover.connections.given() : undefined;
  }

  /** @param first an attempt that has failed. */
  async run(first?: CallAttempt): Promise<Uint8Array> {
    const { signal, waitsForLeader } = this.#parts.request;
    let rounds = 0;
    for (let attempts = 1; ; attempts++) {
      throwIfAborted(signal);
      this.#owner.throwIfClosed();
      const { connection, outcome } = attempts === 1 && first !== undefined ? first : await this.#attempt();
      if (outcome.ok) {
        this.#failover.onAnswer(connection);
        if (this.#parts.metadata.some(isLeaderField)) this.#failover.contact.onServed();
        if (waitsForLeader === true) this.#owner.lastFailure = undefined;
        return outcome.message;
      }
      throwIfAborted(signal);
      this.#onFailure(outcome, connection);
      const addresses = (this.#given ?? this.#failover.connections.all).length;
      if (attempts >= addresses && this.#givesUp(outcome)) {
        throw this.#leaderless ?? toCallError(outcome, connection.endpoint.text);
      }
      if (attempts % addresses !== 0) continue;
      await this.#owner.backOff(Math.max(0, Math.min(roundPauseMs(rounds++), this.#leftMs)), signal);
    }
  }

  get #elapsedMs(): number {
    return this.#owner.nowMs() - this.#parts.startedMs;
  }

  get #leftMs(): number {
    return this.#parts.startedMs + this.#parts.timeoutMs - this.#owner.nowMs();
  }

  #attempt(): Promise<CallAttempt> {
    const { path, message, repeat, metadata, request } = this.#parts;
    const given = this.#given;
    const to = given === undefined ? this.#failover.connections.current : given[this.#moves % given.length];
    if (to === undefined) throw noEndpointsError();
    const timeoutMs = this.#leftMs;
    if (timeoutMs <= 0) throw this.#leaderless ?? deadlineError(to.endpoint.text, this.#why);
    const options = { metadata, timeoutMs, signal: request.signal, isRead: repeat === "read" };
    return this.#failover.attempt(to, path, message, options, options.isRead && given === undefined);
  }

  /** Acts on the verdict. Returns only if the call may be repeated. */
  #onFailure(failure: Failure, connection: EndpointConnection): void {
    const { repeat, request } = this.#parts;
    const endpoint = connection.endpoint.text;
    const { next, leavesMember } = decideRetry(failure, {
      repeat,
      waitsForLeader: request.waitsForLeader === true,
      waitsForOthers: request.mayWait === true && this.#failover.isAnswering(connection),
    });
    if (leavesMember) {
      this.#failover.onTrouble(connection, next === "time-out");
      this.#failover.leave(connection, failure.unsent);
      this.#moves += 1;
    }
    const code = codeOfMessage(failure.message);
    if (code !== undefined) this.#leaderless = code === "noLeader" ? toCallError(failure, endpoint) : undefined;
    if (next === "time-out") throw this.#timeOut(failure, endpoint);
    if (next === "fail") throw toCallError(failure, endpoint);
    const outage = keepsBeingDisconnected(failure, this.#elapsedMs) ? this.#owner.explainOutage?.(endpoint) : undefined;
    this.#why = explainDeadline(this.#why, outage ?? failure, `${endpoint}: ${failure.message}`);
    if (failure.unsent) this.#why = { ...this.#why, ...this.#owner.nameError(endpoint, failure) };
    this.#owner.lastFailure = this.#why;
  }

  /** Returns the error for an attempt that has reached the deadline. */
  #timeOut(failure: Failure, endpoint: string): Error {
    const isExplained = failure.explanation !== undefined;
    if (isExplained) this.#owner.lastFailure = failure;
    // "No leader" would tell the caller that a write has not happened.
    if (this.#leaderless !== undefined && this.#parts.repeat === "read") return this.#leaderless;
    return toCallError(isExplained ? failure : { ...failure, ...this.#why }, endpoint);
  }

  #givesUp(failure: Failure): boolean {
    const { timeoutMs, metadata, request } = this.#parts;
    return givesUp(failure, {
      hasDeadline: timeoutMs !== Number.POSITIVE_INFINITY,
      requiresLeader: request.waitsForLeader !== true && metadata.some(isLeaderField),
      isForwarded: request.searchMs !== undefined,
      hasSearched: this.#elapsedMs >= (request.searchMs ?? 0),
    });
  }
}
