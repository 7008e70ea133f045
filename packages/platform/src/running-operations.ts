import type { DiskOperation } from "@quorate/base";

/** The writes and fsyncs that run in Node's threads, in the order of their start. */
export class RunningOperations {
  /** The total time of the other reads and writes, which block the event loop. */
  blockedMs = 0;
  readonly #all: Set<DiskOperation> = new Set();

  get oldest(): DiskOperation | undefined {
    return this.#all.values().next().value;
  }

  /** @returns a function to call when the operation has ended. */
  begin(name: DiskOperation["name"], path: string): () => void {
    const operation = { name, path };
    this.#all.add(operation);
    return () => this.#all.delete(operation);
  }
}
