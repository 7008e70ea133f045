import { KvError } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import { type Clock, invariant, type Logger, type Timer } from "@quorate/base";
import type { MvccStore } from "@quorate/mvcc";

/** A state that was replaced by a received snapshot. */
export interface ReplacedState {
  /** Accepts no more writes. */
  readonly backend: Backend;
  readonly store: MvccStore;
}

interface OpenState extends ReplacedState {
  readonly endMs: number;
  timer: Timer | undefined;
}

/** Readers of a replaced database have this time to finish. A copy of 8 GiB at 100 MB/s takes 90 s. */
const readersMaxMs = 5 * 60_000;
/** Maximum of open replaced databases. With one more, the oldest is closed. */
const replacedMax = 2;
const checkIntervalMs = 100;

const replacedError = (): KvError =>
  new KvError("timeout", {
    explanation:
      "this member installed a snapshot of the leader and closed the database that this request was reading; send the request again.",
  });

/**
 * Databases that were replaced by received snapshots. Each stays open until its last reader has finished. Its file has
 * no name any more but still uses disk space. Readers that take too long fail with a `KvError`.
 */
export class ReplacedDatabases {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #states: OpenState[] = [];
  readonly #closing: Set<Promise<void>> = new Set();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Takes ownership of a state. It is closed at once if it has no readers. */
  add({ backend, store }: ReplacedState): void {
    const oldest = this.#states.length >= replacedMax ? this.#states[0] : undefined;
    if (oldest !== undefined) this.#close(oldest, replacedError());
    const state: OpenState = { backend, store, endMs: this.#clock.nowMs() + readersMaxMs, timer: undefined };
    this.#states.push(state);
    this.#closeWhenUnread(state);
  }

  #closeWhenUnread(state: OpenState): void {
    const readers = state.backend.openReads() + state.store.openReads;
    if (readers === 0 || this.#clock.nowMs() >= state.endMs) {
      if (readers > 0) {
        this.#logger.log("warn", "closing a replaced database although requests still read it", {
          path: state.backend.path,
          readers,
        });
      }
      this.#close(state, replacedError());
      return;
    }
    state.timer = this.#clock.startTimer(checkIntervalMs, () => this.#closeWhenUnread(state));
  }

  #close(state: OpenState, reason: KvError): void {
    state.timer?.cancel();
    this.#states.splice(this.#states.indexOf(state), 1);
    const closing = state.backend.close(reason).then(
      () => {
        this.#closing.delete(closing);
      },
      (error: unknown) => {
        this.#closing.delete(closing);
        this.#logger.log("warn", "failed to close a replaced database", { error: String(error) });
      },
    );
    this.#closing.add(closing);
  }

  /** Checks the limit and the databases. For tests and simulation. */
  verify(): void {
    invariant(this.#states.length <= replacedMax, "too many replaced databases are open");
    for (const { backend } of this.#states) backend.verify();
  }

  /** Closes all databases. Their readers fail with "stopped". */
  async close(): Promise<void> {
    for (const state of this.#states.slice()) this.#close(state, new KvError("stopped"));
    await Promise.all(this.#closing);
  }
}
