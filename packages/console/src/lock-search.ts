/**
 * Finds the names of all locks and elections. The API has no list of them, so the search reads each lease. It takes one
 * limited step for each request of a page, and remembers what it has found.
 */
import type { LeaseId } from "@quorate/base";

const leasesPerBatch = 50;
const leasesPerStep = 2000;
const stepMs = 500;

export interface FoundLocks {
  /** In the order of their bytes. */
  readonly names: readonly string[];
  /** The number of leases that have been read at least once. */
  readonly searched: number;
}

/** Returns each name once, in the order of its bytes. */
export const sortedLockNames = (names: readonly string[]): string[] =>
  [...new Set(names)]
    .map((name) => Buffer.from(name, "base64"))
    .sort((a, b) => a.compare(b))
    .map((name) => name.toString("base64"));

export class LockSearch {
  readonly #namesOf: (id: LeaseId) => Promise<readonly string[]>;
  readonly #nowMs: () => number;
  /** The least recently read lease comes first. */
  readonly #names: Map<LeaseId, readonly string[]> = new Map();
  #running: Promise<FoundLocks> | undefined;

  /** @param namesOf returns the locks that a lease holds or waits for, in base64. */
  constructor(namesOf: (id: LeaseId) => Promise<readonly string[]>, nowMs: () => number) {
    this.#namesOf = namesOf;
    this.#nowMs = nowMs;
  }

  /** Reads new leases first, and then the others in turn. Concurrent callers share a step. @param ids all leases. */
  step(ids: readonly LeaseId[]): Promise<FoundLocks> {
    this.#running ??= this.#step(ids).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #step(ids: readonly LeaseId[]): Promise<FoundLocks> {
    const living = new Set(ids);
    for (const id of this.#names.keys()) if (!living.has(id)) this.#names.delete(id);
    const due = [...ids.filter((id) => !this.#names.has(id)), ...this.#names.keys()].slice(0, leasesPerStep);
    const endMs = this.#nowMs() + stepMs;
    while (due.length > 0 && this.#nowMs() < endMs)
      await Promise.all(due.splice(0, leasesPerBatch).map((id) => this.#read(id)));
    return { names: sortedLockNames([...this.#names.values()].flat()), searched: this.#names.size };
  }

  async #read(id: LeaseId): Promise<void> {
    const names = await this.#namesOf(id);
    this.#names.delete(id);
    this.#names.set(id, names);
  }
}
