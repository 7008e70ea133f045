import type { CallPeer } from "@quorate/base";
import type { WatchBatch, WatchStream } from "@quorate/client";
import type { ProxyContext } from "../context.ts";
import type { EncodedRange } from "../key-range.ts";
import { SharedEventBatch } from "./event-batch.ts";

/** Where a watch is in the history, and what it needs. */
export interface WatchPosition {
  /** All events before this revision were delivered. */
  readonly nextRevision: number;
  /** False while the watch reads old events. */
  readonly isCurrent: boolean;
  readonly withPrevious: boolean;
}

/** A watcher of a client. */
export interface BroadcastReceiver {
  readonly peer?: CallPeer;
  /** All events before this revision were sent to the client. */
  nextRevision: number;
  readonly withPrevious: boolean;
  /** Called with events, or without any for a progress notification. */
  deliver(batch: SharedEventBatch): void;
  /** The watch has failed for good. */
  fail(error: unknown): void;
}

/** One watch at the cluster, shared by any number of receivers. */
export class Broadcast implements WatchPosition {
  readonly receivers: Set<BroadcastReceiver> = new Set();
  nextRevision: number;
  isCurrent: boolean;
  readonly withPrevious: boolean;
  /** The newest revision when this watch started. Infinity if it is not known. */
  readonly #newestRevision: number;
  /** The running watch. */
  #events: AsyncIterableIterator<WatchBatch, undefined> | undefined;
  #isClosed = false;
  readonly #context: ProxyContext;

  constructor(context: ProxyContext, { nextRevision, isCurrent, withPrevious }: WatchPosition, newestRevision: number) {
    this.#context = context;
    this.nextRevision = nextRevision;
    this.isCurrent = isCurrent;
    this.withPrevious = withPrevious;
    this.#newestRevision = newestRevision;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Tells whether this watch can continue the other one: without a gap, and without a delay by old events. */
  continues({ nextRevision, isCurrent, withPrevious }: WatchPosition): boolean {
    if (this.isClosed || this.nextRevision > nextRevision) return false;
    return (this.isCurrent || !isCurrent) && (this.withPrevious || !withPrevious);
  }

  /**
   * Delivers events until `close`.
   *
   * @param onAdvance called after each batch.
   * @throws CompactedError or another final error of the watch.
   */
  async run(upstream: WatchStream, range: EncodedRange, onAdvance: () => void): Promise<void> {
    const { namespace, metrics } = this.#context;
    const { nextRevision: startRevision, withPrevious: prevKv } = this;
    const request = { ...range, startRevision, prevKv, progressNotify: true };
    this.#events = upstream.watch(request, {});
    for await (const answer of this.#events) {
      const batch = new SharedEventBatch(answer, namespace);
      if (answer.events.length > 0) metrics.eventsShared += Math.max(0, this.receivers.size - 1);
      this.nextRevision = Math.max(this.nextRevision, batch.lastRevision + 1);
      if (batch.isProgress || batch.lastRevision > this.#newestRevision) this.isCurrent = true;
      for (const receiver of this.receivers) receiver.deliver(batch);
      onAdvance();
      if (this.#isClosed) return;
    }
  }

  close(): void {
    this.#isClosed = true;
    // Thousands of watches can end together. An `AbortSignal` would create an error with a stack for each of them.
    this.#events?.return?.().catch(() => undefined);
  }
}
