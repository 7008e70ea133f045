import { AbortError, type Clock, type Logger, type Timer } from "@quorate/base";
import type { Batch } from "./batch.ts";
import type { PageStore } from "./store.ts";
import type { BackendOptions, BatchTx } from "./types.ts";

/** Receives the events of commits. */
export interface CommitListener {
  readonly path: string;
  onBeforeCommit: ((tx: BatchTx) => void) | undefined;
  readonly isBusy: (() => boolean) | undefined;
  readonly mayWait: ((ageMs: number) => boolean) | undefined;
  onCommitted: ((ms: number) => void) | undefined;
  onFailure: ((error: unknown) => void) | undefined;
}

/** Interval at which a waiting commit checks whether the owner has completed its change, in case it does not call `onFree`. */
const busyMs = 10;

/**
 * Decides when the batch is committed. One commit runs at a time. All calls of `commit` during it share the next one.
 *
 * ```
 *  idle ──commit──▶ running ──commit──▶ running, next waits ──▶ running …
 *                      └──── failed: permanent, because the content of the file is unknown
 * ```
 *
 * A commit contains only complete changes of the owner. If one takes many turns, the commit waits for its end.
 */
export class CommitPipeline {
  readonly #listener: CommitListener;
  readonly #batch: Batch;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #batchIntervalMs: number;
  readonly #sync: boolean;
  #timer: Timer | undefined;
  /** The batch is older than the batch interval, because its owner lets it wait. */
  #isPostponed = false;
  /** The running commit, and the one that waits for it. */
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;
  /** Commits wait for this promise while a defragmentation replaces the file. */
  #paused: Promise<void> | undefined;
  #endPause: () => void = () => undefined;
  /** The owner makes no more changes. Commits happen only when `commit` is called, and do not wait for it. */
  #isClosing = false;
  /** No commit starts any more. */
  #ended = false;
  /** Callbacks that end the waits in `whenFree`. */
  readonly #wakes: Set<() => void> = new Set();

  constructor(listener: CommitListener, batch: Batch, options: BackendOptions) {
    this.#listener = listener;
    this.#batch = batch;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#batchIntervalMs = options.batchIntervalMs;
    this.#sync = options.noSync !== true;
  }

  /** The error of the first failed commit. */
  get failure(): { readonly error: unknown } | undefined {
    return this.#failure;
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** @returns a promise that resolves when all writes before this call are durable. */
  commit(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure.error);
    if (this.#ended) return Promise.reject(new AbortError("the database is being closed or replaced"));
    if (this.#paused !== undefined) return this.#paused.then(() => this.commit());
    if (this.#next !== undefined) return this.#next;
    if (this.#running === undefined && !this.#isBusy) return this.#start();
    const next = this.#startLater();
    this.#next = next;
    return next;
  }

  async #startLater(): Promise<void> {
    await this.#running;
    await this.whenFree();
    if (this.#ended) throw new AbortError("the database is being closed or replaced");
    this.#next = undefined;
    await this.#start();
  }

  get #isBusy(): boolean {
    return !this.#isClosing && this.#listener.isBusy?.() === true;
  }

  /** Resolves when the owner is not in the middle of a change. */
  async whenFree(): Promise<void> {
    while (this.#isBusy && !this.#ended) {
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          timer.cancel();
          this.#wakes.delete(wake);
          resolve();
        };
        const timer = this.#clock.startTimer(busyMs, wake);
        this.#wakes.add(wake);
      });
    }
  }

  /** Whether somebody waits for the end of the owner's change. */
  get isAwaited(): boolean {
    return this.#wakes.size > 0;
  }

  /** Called between two changes. The owner must not begin the next one in the same turn. */
  onFree(): void {
    for (const wake of this.#wakes) wake();
  }

  /** Commits a full batch in the next turn, and any other batch after the batch interval. */
  onPending(full: boolean): void {
    if (full) this.#clock.nextTurn(() => this.#autoCommit());
    else if (!this.#ended) this.#commitAtAge(this.#batchIntervalMs);
  }

  #commitAtAge(ageMs: number): void {
    this.cancelTimer();
    this.#isPostponed = ageMs > this.#batchIntervalMs;
    this.#timer = this.#clock.startTimer(this.#batchIntervalMs, () => {
      if (this.#listener.mayWait?.(ageMs) === true) this.#commitAtAge(ageMs + this.#batchIntervalMs);
      else this.#autoCommit();
    });
  }

  /** Starts the commit of a batch that is older than the batch interval. */
  commitPostponed(): void {
    if (this.#isPostponed) this.#autoCommit();
  }

  #autoCommit(): void {
    if (this.#isClosing || this.#ended || this.#failure !== undefined) return;
    // `fail` has already reported the error.
    this.commit().catch(() => undefined);
  }

  #start(): Promise<void> {
    this.cancelTimer();
    const batch = this.#batch;
    const store = batch.store;
    try {
      this.#listener.onBeforeCommit?.(batch);
      if (batch.pending === 0) return Promise.resolve();
      batch.buildTree();
    } catch (error) {
      return Promise.reject(this.fail(error));
    }
    const run = this.#publish(store);
    this.#running = run;
    return run;
  }

  async #publish(store: PageStore): Promise<void> {
    const startedMs = this.#clock.nowMs();
    try {
      await store.publish(this.#sync);
      this.#listener.onCommitted?.(this.#clock.nowMs() - startedMs);
    } catch (error) {
      throw this.fail(error);
    } finally {
      this.#running = undefined;
    }
  }

  /** Records that a commit has failed, and returns the error. */
  fail(error: unknown): unknown {
    if (this.#failure === undefined) {
      const { path } = this.#listener;
      this.#failure = { error };
      this.#logger.log("error", "failed to commit the database", { path, error: String(error) });
      this.#listener.onFailure?.(error);
    }
    return error;
  }

  /** Delays new commits until `resume`, and waits for those that have started. */
  async pause(): Promise<void> {
    this.#paused = new Promise<void>((resolve) => {
      this.#endPause = resolve;
    });
    await this.#next;
    await this.#running;
  }

  /** Lets commits continue after `pause`. */
  resume(): void {
    this.#paused = undefined;
    this.#endPause();
  }

  /** Called when the owner makes no more changes. From now on, commits happen only when `commit` is called. */
  disableAutoCommit(): void {
    this.#isClosing = true;
    this.cancelTimer();
  }

  cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isPostponed = false;
  }

  /** Starts no more commits. The running one continues. */
  end(): void {
    this.#ended = true;
    this.cancelTimer();
  }

  /** Resolves when no commit is running, even if the last one failed. */
  async waitUntilIdle(): Promise<void> {
    await this.#next?.catch(() => undefined);
    await this.#running?.catch(() => undefined);
  }
}
