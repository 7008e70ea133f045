/** The health status that the server reports in `grpc.health.v1.Health`. */
export class Serving {
  #pauses = 0;
  readonly #watchers: Set<() => void> = new Set();

  get isServing(): boolean {
    return this.#pauses === 0;
  }

  /** Reports "not serving" until `work` has ended. */
  async pauseDuring<T>(work: Promise<T>): Promise<T> {
    this.#change(1);
    try {
      return await work;
    } finally {
      this.#change(-1);
    }
  }

  #change(by: number): void {
    const before = this.isServing;
    this.#pauses += by;
    if (this.isServing !== before) for (const watcher of this.#watchers) watcher();
  }

  /** Calls `watcher` after each change. Returns a function that ends this. */
  watch(watcher: () => void): () => void {
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }
}
