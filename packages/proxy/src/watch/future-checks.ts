/**
 * Asks the cluster whether it accepts a watch that starts in the future.
 *
 * Suppose that a client resumes at revision 900, and the cluster was restored to revision 500. A member would end that
 * watch as compacted. But the shared watch of the proxy starts now, so the client would wait in silence. So the proxy
 * also opens the watch as it is, for a few seconds. It uses a second stream, because a member answers no progress request
 * on a stream with such a watch.
 */
import { CompactedError, type Fields, WatchStream } from "@quorate/client";
import type { ProxyContext } from "../context.ts";
import type { EncodedRange } from "../key-range.ts";
import type { BroadcastReceiver } from "./broadcast.ts";

/** A member decides after one linearizable read, which can need an election. */
const verdictMs = 10_000;

export class FutureChecks {
  readonly #context: ProxyContext;
  readonly #upstream: WatchStream;
  /** The functions that end the running checks. */
  readonly #running: Map<BroadcastReceiver, () => void> = new Map();

  constructor(context: ProxyContext, credentials: Fields) {
    this.#context = context;
    this.#upstream = new WatchStream(context.caller, credentials);
  }

  /** @param bytes the memory of the watch at the cluster. @param onRefused is not called after `stop`. */
  start(
    range: EncodedRange,
    receiver: BroadcastReceiver,
    bytes: number,
    onRefused: (error: CompactedError) => void,
  ): void {
    const { clock, pool } = this.#context;
    const events = this.#upstream.watch({ ...range, startRevision: receiver.nextRevision }, {});
    const timer = clock.startTimer(verdictMs, () => this.stop(receiver));
    pool.watches.add(bytes, receiver.peer);
    this.#running.set(receiver, () => {
      pool.watches.add(-bytes, receiver.peer);
      timer.cancel();
      events.return?.().catch(() => undefined);
    });
    // The shared watch reports all other errors.
    events.next().then(
      () => this.stop(receiver),
      (error: unknown) => {
        if (this.stop(receiver) && error instanceof CompactedError) onRefused(error);
      },
    );
  }

  /** Returns whether a check was running. */
  stop(receiver: BroadcastReceiver): boolean {
    this.#running.get(receiver)?.();
    return this.#running.delete(receiver);
  }
}
