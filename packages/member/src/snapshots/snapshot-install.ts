import { AbortError, type Term } from "@quorate/base";
import type { Message, Ready, Snapshot } from "@quorate/raft";
import type { Applier } from "../applying/applier.ts";
import type { MemberContext } from "../context.ts";
import type { Effect } from "../applying/effects.ts";
import type { WalWriter } from "../applying/wal-writer.ts";
import type { Snapshots } from "./snapshots.ts";

/** A durable batch of Raft's output. Raft learns that it is durable when the installation is complete. */
export interface DelayedBatch {
  readonly token: number;
  /** The messages that were not sent yet. */
  readonly messages: readonly Message[];
}

/** The parts of the member that an installation uses. */
export interface InstallParts {
  readonly context: MemberContext;
  readonly writer: WalWriter;
  readonly applier: Applier;
  readonly snapshots: Snapshots;
}

/**
 * Installs one snapshot from another member. Its database was received before.
 *
 * ```
 *   recording   The Raft snapshot is written to a file. Then its record and Raft's batch are written to the WAL.
 *               Other output of Raft waits, because later entries must follow the record.
 *   replacing   The received database replaces the current one, which answers reads meanwhile.
 *               Raft continues: this member votes, and acknowledges entries. But no entries are applied.
 * ```
 *
 * If the process ends in between, the next start completes the installation. So the snapshot can be acknowledged before
 * its database is open. This can take minutes, and the leader may need this member for its quorum.
 */
export class SnapshotInstall {
  /** While this is true, the output of Raft must wait. */
  isRecording = true;
  /** Batches that the loop passes to Raft after `run` has resolved. */
  readonly delayed: DelayedBatch[] = [];
  readonly #parts: InstallParts;
  /** The batch of Raft's output that contains the snapshot. */
  readonly #ready: Ready;
  readonly #snapshot: Snapshot;
  readonly #batchIsDurable: PromiseWithResolvers<void> = Promise.withResolvers();
  #isStopped = false;

  constructor(parts: InstallParts, ready: Ready, snapshot: Snapshot) {
    this.#parts = parts;
    this.#ready = ready;
    this.#snapshot = snapshot;
    this.#batchIsDurable.promise.catch(() => undefined); // It may reject before `run` waits for it.
  }

  /** Installs the snapshot. Rejects with an `AbortError` after `stop`. */
  async run(): Promise<Effect> {
    const { context, applier, snapshots } = this.#parts;
    const { storage, logger } = context;
    const { index, term }: { readonly index: number; readonly term: Term } = this.#snapshot.metadata;
    const checkStopped = (): void => this.#checkStopped();
    logger.log("info", "applying snapshot", {
      "current-applied-index": applier.applied,
      "incoming-leader-snapshot-index": index,
      "incoming-leader-snapshot-term": term,
    });
    await snapshots.whenSaved();
    await storage.saveSnapshot(this.#snapshot, () => this.#appendBatch());
    const state = await storage.openReceived(this.#snapshot, checkStopped);
    // The rest runs in one turn, so that the state and the applied index change together.
    storage.replaceState(state, this.#snapshot.metadata);
    applier.replaceState(storage.stateMachine, index, term);
    logger.log("info", "applied snapshot", { "current-snapshot-index": index });
    return { kind: "stateReplaced", lastIncluded: snapshots.onInstalled(index) };
  }

  /** Appends Raft's batch to the WAL, lets Raft continue, and waits until the batch is durable. */
  async #appendBatch(): Promise<void> {
    this.#checkStopped();
    // The commit index of the snapshot must be on disk before the database is replaced. Otherwise a restart would
    // ignore the record of the snapshot, and the database would be newer than the log.
    this.#parts.writer.append({ ...this.#ready, mustSync: true });
    this.isRecording = false;
    this.#parts.context.schedule();
    await this.#batchIsDurable.promise;
  }

  #checkStopped(): void {
    if (this.#isStopped) throw new AbortError("the member was stopped");
  }

  /**
   * Called when a batch is durable. Sends its messages, unless the log needs too much memory. Then the leader must wait.
   *
   * @returns false if the batch is older than the snapshot.
   */
  delay(token: number, messages: readonly Message[], send: (messages: readonly Message[]) => void): boolean {
    if (token < this.#ready.token) return false;
    const isLogFull = this.#parts.snapshots.isLogFull;
    if (!isLogFull) send(messages);
    this.delayed.push({ token, messages: isLogFull ? messages : [] });
    if (token === this.#ready.token) this.#batchIsDurable.resolve();
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#batchIsDurable.reject(new AbortError("the member was stopped"));
  }
}
