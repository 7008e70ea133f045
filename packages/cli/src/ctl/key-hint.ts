import { Status } from "@quorate/api";
import { isFailedHandshake } from "@quorate/base";
import type { Connect, StreamEnd, StreamListener } from "@quorate/client";
import type { Io } from "../io.ts";

const hint =
  "If the members have a cluster key, add --cluster-key FILE or --credentials FOLDER, or set QUORATE_CLUSTER_KEY.";

/** A call can end with these statuses although no member has seen it. */
const unanswered: readonly number[] = [Status.unavailable, Status.deadlineExceeded, Status.canceled];

/**
 * Tells a user without certificates about the cluster key, if an endpoint rejects connections and none answers. It
 * observes the connections, because each command reports its failures in another way, and some retry for ever.
 */
export class KeyHint {
  readonly #io: Io;
  #rejectedSinceMs: number | undefined;
  /** Whether the hint is no longer needed: a member has answered, or the user has seen the hint. */
  #isSettled = false;

  constructor(io: Io) {
    this.#io = io;
  }

  /** Returns the hint if it is due, but only once. */
  take(): string | undefined {
    if (this.#isSettled || this.#rejectedSinceMs === undefined) return undefined;
    this.#isSettled = true;
    return hint;
  }

  printIfDue(): void {
    const due = this.take();
    if (due !== undefined) this.#io.err(`${due}\n`);
  }

  /**
   * Returns a `Connect` whose calls this object observes.
   *
   * @param timeoutMs a command that still retries after this time prints the hint without waiting for its end.
   */
  observedConnect(timeoutMs: number): Connect {
    return (...settings) => {
      const transport = this.#io.connect(...settings);
      const open = transport.stream?.bind(transport);
      return {
        get bytesRead() {
          return transport.bytesRead;
        },
        unary: (path, message, options, done) =>
          transport.unary(path, message, options, (outcome) => {
            this.#onEnd(outcome, timeoutMs);
            done(outcome);
          }),
        ...(open && {
          stream: (path, metadata, listener) => open(path, metadata, this.#observed(listener, timeoutMs)),
        }),
        close: () => transport.close(),
      };
    };
  }

  #observed(listener: StreamListener, timeoutMs: number): StreamListener {
    return {
      headers: (fields) => listener.headers?.(fields),
      drained: () => listener.drained?.(),
      message: (message) => {
        this.#isSettled = true;
        listener.message(message);
      },
      ended: (end) => {
        this.#onEnd(end, timeoutMs);
        listener.ended(end);
      },
    };
  }

  #onEnd(end: StreamEnd, timeoutMs: number): void {
    if (end.ok || !unanswered.includes(end.status)) this.#isSettled = true;
    else if (isFailedHandshake(end.message)) {
      this.#rejectedSinceMs ??= this.#io.nowMs();
      if (this.#io.nowMs() - this.#rejectedSinceMs > timeoutMs) this.printIfDue();
    }
  }
}
