/** A transport that holds back its calls until the `ClusterGuard` has accepted the connection. */
import { Status } from "@quorate/api";
import { askCluster, type ClusterFacts, type ClusterGuard, notSent } from "./cluster-guard.ts";
import type { Endpoint } from "./endpoint.ts";
import { soon, type Time } from "./time.ts";
import type { CallOptions, Failure, Fields, Outcome, Stream, StreamListener, Transport } from "./transport.ts";

const cancelled: Failure = { ...notSent("context canceled", Status.canceled), unsent: false };

export interface GuardedOptions {
  readonly guard: ClusterGuard;
  readonly endpoint: Endpoint;
  readonly time: Time;
  /** A member that is not ready answers only calls for its status, so it need not tell its cluster. */
  readonly isForStatus: boolean;
}

export class GuardedTransport implements Transport {
  readonly #options: GuardedOptions;
  readonly #inner: Transport;
  readonly #closing: AbortController = new AbortController();
  /** Each sends or fails a call that waits. */
  readonly #waiting: Set<(refusal: Failure | undefined) => void> = new Set();
  /** The cluster at the other end of the current connection. */
  #accepted: ClusterFacts | undefined;
  #isChecking = false;
  #losses = 0;

  /** @param connect opens the connection, which calls `onLost` when it ends. */
  constructor(options: GuardedOptions, connect: (onLost: () => void) => Transport) {
    this.#options = options;
    this.#inner = connect(() => {
      this.#accepted = undefined;
      this.#losses += 1;
    });
  }

  get bytesRead(): number | undefined {
    return this.#inner.bytesRead;
  }

  get #isAccepted(): boolean {
    return this.#accepted !== undefined && this.#options.guard.isOwn(this.#accepted);
  }

  #wait(go: (refusal: Failure | undefined) => void): void {
    this.#waiting.add(go);
    if (this.#isChecking) return;
    this.#isChecking = true;
    const finish = (refusal: Failure | undefined): void => {
      this.#isChecking = false;
      for (const waiter of [...this.#waiting]) if (this.#waiting.delete(waiter)) waiter(refusal);
    };
    this.#check().then(finish, (error: unknown) => finish(notSent(String(error))));
  }

  async #check(): Promise<Failure | undefined> {
    const { guard, endpoint, isForStatus } = this.#options;
    const losses = this.#losses;
    const facts = await askCluster(this.#inner, this.#closing.signal);
    if (!facts.ok) return isForStatus ? undefined : facts;
    const refusal = await guard.judge(endpoint, facts);
    if (refusal !== undefined) return refusal;
    if (losses !== this.#losses) return notSent("the connection was lost");
    this.#accepted = facts;
    return undefined;
  }

  unary(path: string, message: Uint8Array, options: CallOptions, done: (outcome: Outcome) => void): void {
    if (this.#isAccepted) return this.#inner.unary(path, message, options, done);
    const { time } = this.#options;
    const { signal, timeoutMs } = options;
    if (signal?.aborted === true) return soon(() => done(cancelled));
    const deadlineMs = time.nowMs() + timeoutMs;
    const go = (refusal: Failure | undefined): void => {
      this.#waiting.delete(go);
      timer.cancel();
      signal?.removeEventListener("abort", onAbort);
      if (refusal !== undefined) done(refusal);
      else this.#inner.unary(path, message, { ...options, timeoutMs: Math.max(1, deadlineMs - time.nowMs()) }, done);
    };
    const onAbort = (): void => go(cancelled);
    const timer = time.later(timeoutMs, () => go(notSent("context deadline exceeded", Status.deadlineExceeded)));
    signal?.addEventListener("abort", onAbort, { once: true });
    this.#wait(go);
  }

  stream(path: string, metadata: Fields, listener: StreamListener): Stream {
    if (this.#isAccepted) return this.#inner.stream(path, metadata, listener);
    let stream: Stream | undefined;
    const steps: ((stream: Stream) => unknown)[] = [];
    const perform = (step: (stream: Stream) => unknown): void => {
      if (stream) step(stream);
      else steps.push(step);
    };
    const go = (refusal: Failure | undefined): void => {
      if (refusal !== undefined) return listener.ended(refusal);
      stream = this.#inner.stream(path, metadata, listener);
      for (const step of steps.splice(0)) step(stream);
    };
    this.#wait(go);
    return {
      write: (message) => stream?.write(message) ?? steps.push((opened) => opened.write(message)) > 0,
      end: () => perform((opened) => opened.end()),
      pause: () => perform((opened) => opened.pause()),
      resume: () => perform((opened) => opened.resume()),
      cancel: () => (this.#waiting.delete(go) ? listener.ended(cancelled) : stream?.cancel()),
    };
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#inner.close();
  }
}
