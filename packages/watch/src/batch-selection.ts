import type { EventBatch } from "./watch-event.ts";
import type { HubWatcher } from "./watcher.ts";

/** The approximate memory of a batch without its events. */
export const eventBatchBytes = 100;

/** Selects watchers whose batches together need at most `bytesMax`, or one larger batch. */
export class BatchSelection {
  readonly watchers: HubWatcher[] = [];
  readonly #batches: Set<EventBatch> = new Set();
  readonly #bytesMax: number;
  bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  takes(watcher: HubWatcher, batch: EventBatch): boolean {
    if (!this.#batches.has(batch)) {
      const bytes = batch.byteLength + batch.count * eventBatchBytes;
      if (this.#batches.size > 0 && this.bytes + bytes > this.#bytesMax) return false;
      this.#batches.add(batch);
      this.bytes += bytes;
    }
    this.watchers.push(watcher);
    return true;
  }
}
