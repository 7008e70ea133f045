/**
 * Finds leases and locks by their keys. The cluster refuses the list of leases, or the keys of one, if a single key of
 * them is hidden from the user. The scan takes one limited step for each request of a page.
 */
import type { KeyValue } from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import { LeaseKeys } from "./lease-keys.ts";

const stepMs = 500;
/** After a pass, the scan rests this many times as long as it has read. */
const restFactor = 10;

export interface ScannedLeases {
  readonly leases: ReadonlyMap<LeaseId, LeaseKeys>;
  /** False during the first pass. */
  readonly isComplete: boolean;
}

interface Pass {
  readonly keys: AsyncIterator<KeyValue>;
  readonly leases: Map<LeaseId, LeaseKeys>;
  spentMs: number;
}

export class LeaseScan {
  readonly #readAll: () => AsyncIterator<KeyValue>;
  readonly #nowMs: () => number;
  #pass: Pass | undefined;
  /** Of the last complete pass. */
  #leases: ScannedLeases["leases"] | undefined;
  #restEndMs = 0;
  #running: Promise<ScannedLeases> | undefined;

  /** @param readAll yields the keys that the user may read, in order. */
  constructor(readAll: () => AsyncIterator<KeyValue>, nowMs: () => number) {
    this.#readAll = readAll;
    this.#nowMs = nowMs;
  }

  /** Concurrent callers share a step. After an error, the pass begins again. */
  step(): Promise<ScannedLeases> {
    this.#running ??= this.#step().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #step(): Promise<ScannedLeases> {
    const startMs = this.#nowMs();
    if (this.#leases !== undefined && startMs < this.#restEndMs) return { leases: this.#leases, isComplete: true };
    const pass = this.#pass ?? { keys: this.#readAll(), leases: new Map<LeaseId, LeaseKeys>(), spentMs: 0 };
    this.#pass = undefined;
    const isDone = await this.#read(pass, startMs + stepMs);
    pass.spentMs += this.#nowMs() - startMs;
    if (isDone) {
      this.#leases = pass.leases;
      this.#restEndMs = this.#nowMs() + restFactor * pass.spentMs;
    } else this.#pass = pass;
    return { leases: this.#leases ?? pass.leases, isComplete: this.#leases !== undefined };
  }

  /** Returns true after the last key. */
  async #read({ keys, leases }: Pass, endMs: number): Promise<boolean> {
    while (this.#nowMs() < endMs) {
      const next = await keys.next();
      if (next.done === true) return true;
      const { key, lease } = next.value;
      if (lease !== 0n) leases.set(lease, (leases.get(lease) ?? new LeaseKeys(lease)).add(key));
    }
    return false;
  }
}
