/**
 * Decides for which watches a progress notification of the whole stream holds.
 *
 * A notification covers the watches that existed when the member handled the request. But etcd queues it with the
 * events, and "created" overtakes that queue. So an older notification can arrive after "created" and before the old
 * events of the new watch.
 *
 * Members drop some requests, so requests and notifications cannot be paired. A notification is known to be newer than
 * a watch in two cases: its revision is above that of "created", or all earlier requests are settled.
 */

interface Creation {
  /** Number of progress requests before the create request. */
  readonly requestsBefore: number;
  /** Revision of "created". */
  revision: number;
}

/** The progress requests of one stream. */
export class ProgressOrder<Watch extends object> {
  #requests = 0;
  /** At least this many of the first requests were answered or dropped. */
  #settled = 0;
  /** Watches that were requested while a notification could be on its way. */
  readonly #creations = new WeakMap<Watch, Creation>();

  onProgressRequest(): void {
    this.#requests += 1;
  }

  onCreateRequest(watch: Watch): void {
    if (this.#settled >= this.#requests) this.#creations.delete(watch);
    else this.#creations.set(watch, { requestsBefore: this.#requests, revision: Number.POSITIVE_INFINITY });
  }

  onCreated(watch: Watch, revision: number): void {
    const creation = this.#creations.get(watch);
    if (creation !== undefined) creation.revision = revision;
  }

  /** Call this for each notification, before `covers`. */
  onNotification(revision: number, live: readonly Watch[]): void {
    for (const watch of live) {
      const creation = this.#creations.get(watch);
      if (creation === undefined || revision <= creation.revision) continue;
      this.#settled = Math.max(this.#settled, creation.requestsBefore);
    }
    this.#settled += 1;
  }

  /** Tells whether the last notification certainly holds for this watch. */
  covers(watch: Watch): boolean {
    return this.#settled > (this.#creations.get(watch)?.requestsBefore ?? 0);
  }

  /** Tells whether progress was requested after this watch. */
  wasAskedFor(watch: Watch): boolean {
    return this.#requests > (this.#creations.get(watch)?.requestsBefore ?? 0);
  }
}
