import { Fifo } from "./fifo.ts";

/** Fair queuing: serves its owners round robin. The items of one owner keep their order, and so do those without one. */
export class FairQueue<T> {
  readonly #queues: Map<object | undefined, Fifo<T>> = new Map();
  /** The owners that have items, the next one first. */
  readonly #owners: Fifo<object | undefined> = new Fifo();

  get isEmpty(): boolean {
    return this.#owners.length === 0;
  }

  /** The next item. `push` does not replace it. */
  get first(): T | undefined {
    return this.#queues.get(this.#owners.first)?.first;
  }

  push(item: T, owner?: object): void {
    let queue = this.#queues.get(owner);
    if (queue === undefined) {
      queue = new Fifo();
      this.#queues.set(owner, queue);
      this.#owners.push(owner);
    }
    queue.push(item);
  }

  /** Removes and returns the next item. */
  shift(): T | undefined {
    const owner = this.#owners.shift();
    const queue = this.#queues.get(owner);
    if (queue === undefined || queue.length === 1) this.#queues.delete(owner);
    else this.#owners.push(owner);
    return queue?.shift();
  }
}
