import { invariant } from "@quorate/base";
import type { Message, Ready } from "@quorate/raft";
import type { MemberContext } from "../context.ts";

/**
 * Called for each durable batch, in the order of `append`. Now its messages can be sent, and Raft can count its
 * entries.
 */
export type OnDurable = (token: number, messages: readonly Message[]) => void;

interface Written {
  readonly token: number;
  readonly messages: readonly Message[];
  readonly mustSync: boolean;
  /** If set, called instead of `onDurable`. */
  readonly onSynced?: () => void;
}

/**
 * Writes the WAL with group commit. Each batch is written to the file at once. One fsync covers all batches that were
 * written before it started. Later batches wait for the next fsync.
 */
export class WalWriter {
  readonly #context: Pick<MemberContext, "clock" | "fail" | "observer" | "storage">;
  readonly #onDurable: OnDurable;
  readonly #written: Written[] = [];
  #syncing = false;
  #syncStartedMs = 0;
  #failed = false;

  constructor(context: Pick<MemberContext, "clock" | "fail" | "observer" | "storage">, onDurable: OnDurable) {
    this.#context = context;
    this.#onDurable = onDurable;
  }

  /** Writes the entries and the hard state of `ready`. Its snapshot, if any, must be saved before. */
  append(ready: Ready): void {
    invariant(!this.#failed, "the WAL is written after it has failed");
    if (ready.hardState !== undefined || ready.entries.length > 0)
      this.#context.storage.wal.append(ready.hardState, ready.entries);
    this.#written.push({ token: ready.token, messages: ready.messagesAfterAppend, mustSync: ready.mustSync });
    if (!this.#syncing) this.#next();
  }

  /** Calls `onSynced` when everything that was written before is durable. Forces an fsync if necessary. */
  whenSynced(onSynced: () => void): void {
    invariant(!this.#failed, "the WAL is fsynced after it has failed");
    this.#written.push({ token: 0, messages: [], mustSync: true, onSynced });
    if (!this.#syncing) this.#next();
  }

  /** The start of the running fsync, or undefined if there is none. */
  get syncStartedMs(): number | undefined {
    return this.#syncing ? this.#syncStartedMs : undefined;
  }

  #next(): void {
    this.#release(this.#countWithoutSync());
    if (this.#written.length === 0) return;
    const covered = this.#written.length;
    const startedMs = this.#context.clock.nowMs();
    this.#syncStartedMs = startedMs;
    this.#syncing = true;
    this.#context.storage.wal.sync().then(
      () => {
        this.#syncing = false;
        this.#context.observer?.onWalSync?.(this.#context.clock.nowMs() - startedMs);
        this.#release(covered);
        this.#next();
      },
      (error: unknown) => {
        this.#failed = true;
        this.#context.fail(error);
      },
    );
  }

  /** Returns the number of batches at the beginning that need no fsync. */
  #countWithoutSync(): number {
    let count = 0;
    while (count < this.#written.length && !(this.#written[count] as Written).mustSync) count += 1;
    return count;
  }

  #release(count: number): void {
    for (const batch of this.#written.splice(0, count)) {
      if (batch.onSynced === undefined) this.#onDurable(batch.token, batch.messages);
      else batch.onSynced();
    }
  }
}
