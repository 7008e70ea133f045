import { budgets, type Clock, TaskGroup, TurnBudget } from "@quorate/base";
import type { CompactionProgress, MvccStore } from "@quorate/mvcc";
import type { StorageOptions } from "../options.ts";

type CompactionOptions = Pick<StorageOptions, "compactionBatchLimit" | "compactionSleepMs">;

/** Rows or index records that one step handles. The time is checked after each step. */
const rowsPerStep = 64;
/** Maximum of steps per turn. A turn's changes are committed together, and each row may be on a different page. */
const stepsPerTurn = 8;
/** While deletes have to wait, the runner checks again after this time. */
const heldRetryMs = 10;
/** The runner also pauses after this working time, because steps that only read the index remove no rows. */
const workMsMax = 8;
const batchLimitDefault = 1000;
const sleepMsDefault = 10;

/**
 * Deletes compacted rows in the background, a few steps per turn of the loop.
 *
 * As in etcd, it pauses after each batch. All members compact at the same time. Without pauses they could use all
 * processors of a shared machine, and requests would wait.
 */
export class CompactionRunner {
  onFailure: ((error: unknown) => void) | undefined;
  readonly #store: MvccStore;
  readonly #clock: Clock;
  readonly #tasks: TaskGroup;
  readonly #batchLimit: number;
  readonly #sleepMs: number;
  readonly #isHeld: () => boolean;
  /** Rows that had been removed at the last pause. */
  #removedBefore = 0;
  /** Working time since the last pause. */
  #workedMs = 0;
  #running = false;
  #idleWaiters: (() => void)[] = [];

  /** @param isHeld tells whether deletes have to wait, for example for a commit of earlier deletes. */
  constructor(store: MvccStore, clock: Clock, options: CompactionOptions, isHeld: () => boolean) {
    this.#store = store;
    this.#clock = clock;
    this.#tasks = new TaskGroup(clock, (error) => this.onFailure?.(error));
    this.#batchLimit = options.compactionBatchLimit ?? batchLimitDefault;
    this.#sleepMs = options.compactionSleepMs ?? sleepMsDefault;
    this.#isHeld = isHeld;
  }

  /** Starts working if there is a compaction. */
  start(): void {
    if (this.#running || this.#tasks.isStopped || !this.#store.compacting) return;
    this.#running = true;
    this.#clock.nextTurn(this.#step);
  }

  stop(): void {
    this.#tasks.stop();
    this.#resolveIdle();
  }

  /** Resolves when no compaction is left, or when the runner stops. */
  async idle(): Promise<void> {
    if (!this.#tasks.isStopped && this.#store.compacting) {
      this.start();
      await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
    }
  }

  #resolveIdle(): void {
    for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }

  #work(): CompactionProgress {
    const startedMs = this.#clock.nowMs();
    const budget = new TurnBudget(this.#clock, budgets.compaction);
    let progress = this.#store.stepCompaction(rowsPerStep);
    for (let steps = 1; steps < stepsPerTurn && progress === "working"; steps++) {
      if (budget.isOver) break;
      progress = this.#store.stepCompaction(rowsPerStep);
    }
    this.#workedMs += this.#clock.nowMs() - startedMs;
    return progress;
  }

  /** Tells whether a batch is complete. If so, the next batch starts. */
  #endsBatch(): boolean {
    const removed = this.#store.compactedRows;
    if (removed - this.#removedBefore < this.#batchLimit && this.#workedMs < workMsMax) return false;
    this.#removedBefore = removed;
    this.#workedMs = 0;
    return true;
  }

  readonly #step = (): void => {
    if (this.#tasks.isStopped) return;
    try {
      const progress = this.#isHeld() ? "held" : this.#work();
      if (progress === "idle") {
        this.#running = false;
        this.#resolveIdle();
      } else if (progress === "held") this.#tasks.after(heldRetryMs, this.#step);
      else if (this.#endsBatch()) this.#tasks.after(this.#sleepMs, this.#step);
      else this.#clock.nextTurn(this.#step);
    } catch (error) {
      this.#tasks.stop();
      this.onFailure?.(error);
    }
  };
}
