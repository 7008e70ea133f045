import { KvError } from "@quorate/api";
import { AbortError } from "@quorate/base";
import type {
  EventBatch,
  WatchChannel,
  HubWatcher,
  EncodedEvent,
  WatchHub,
  WatchSink,
  WatchSpec,
} from "@quorate/watch";

/** An event, and the revision up to which the watcher has received all events. */
export interface QueuedEvent {
  readonly event: EncodedEvent;
  readonly revision: number;
}

/** The watchers pause when this number of events waits, or events of this size. */
const queuedMax = 1000;
const queuedBytesMax = 64 * 1024;

/** Delivers the events of some keys one by one to a service inside the member. Must be closed. */
export class EventQueue implements WatchSink {
  readonly #channel: WatchChannel;
  readonly #signal: AbortSignal;
  #events: QueuedEvent[] = [];
  #queuedBytes = 0;
  #isCompacted = false;
  #wake: (() => void) | undefined;
  readonly #onAbort = (): void => this.#wake?.();

  /**
   * @param specs what to watch, from a revision that the caller has already read.
   * @param revision the current revision of the store.
   * @throws KvError if clients have too many watches.
   */
  constructor(hub: WatchHub, specs: readonly WatchSpec[], revision: number, signal: AbortSignal) {
    this.#signal = signal;
    this.#channel = hub.open(this);
    for (const spec of specs) {
      const created = this.#channel.create(spec, revision);
      if (created !== "noMemory" && created !== "longKey") continue;
      this.#channel.close();
      throw created === "longKey"
        ? new KvError("requestTooLarge", {
            explanation: "A waiting call can watch keys of at most 64 KiB. Use a shorter name.",
          })
        : new KvError("tooManyRequests", {
            explanation: "The watches of this member have reached their memory limit. Cancel some, and retry.",
          });
    }
    signal.addEventListener("abort", this.#onAbort, { once: true });
  }

  deliver(_watcher: HubWatcher, batch: EventBatch, revision: number): boolean {
    // The caller reads the keys again, so it does not need later events.
    if (this.#isCompacted) return true;
    // The events of a large transaction would need memory for each of thousands of callers.
    if (batch.count > queuedMax) {
      this.compacted();
      return true;
    }
    for (const event of batch.events) this.#events.push({ event, revision });
    this.#queuedBytes += batch.byteLength;
    this.#wake?.();
    return this.#events.length < queuedMax && this.#queuedBytes < queuedBytesMax;
  }

  compacted(): void {
    this.#isCompacted = true;
    this.#events = [];
    this.#wake?.();
  }

  /**
   * Waits for the next event.
   *
   * @returns undefined if the history was compacted before it could be read, or if one transaction had too many events.
   *   Then the caller reads the keys again.
   * @throws AbortError when the signal fires.
   */
  async next(): Promise<QueuedEvent | undefined> {
    for (;;) {
      if (this.#signal.aborted) throw new AbortError("the caller gave up");
      const next = this.#events.shift();
      if (next !== undefined) {
        if (this.#events.length === 0) {
          this.#queuedBytes = 0;
          this.#channel.resume();
        }
        return next;
      }
      if (this.#isCompacted) return undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
  }

  close(): void {
    this.#signal.removeEventListener("abort", this.#onAbort);
    this.#channel.close();
    this.#events = [];
  }
}
