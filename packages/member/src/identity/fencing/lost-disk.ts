/**
 * Records in the identity file that this member has lost its data, so that a restart does not end the fence.
 *
 * A wiped member cannot see the loss in its own files. It learns of the loss from a *witness*, a peer that knew its old
 * disk. Suppose that m1 and m3 are down, and m2 starts with an empty directory. m3 returns, tells m2 of the old disk,
 * and stops again. An operator now restarts m2 with `--force-new-cluster`. Without a record, m2 would continue as an
 * empty cluster, and would stop the members that hold the data.
 *
 * So m2 stores the fence and the URLs of its witnesses. Each later start is fenced and asks the witnesses first, and a
 * forced start of the empty directory is refused. This module deletes nothing. With `--rejoin`, it marks a directory
 * without client writes, which the next start discards.
 *
 * The price is that m2 stays fenced even if the old data is gone for good. `adoption.ts` has the exception for a member
 * that has never published.
 */
import { holdsClientWrite, type DiskLossRecord, publishedDisk } from "@quorate/datadir";
import type { CoreContext } from "../../core-context.ts";
import type { Handshakes } from "../handshake/handshakes.ts";
import type { SelfStop } from "../../stop-reason.ts";
import type { OwnFence } from "./own-fence.ts";

const witnessesMax = 8;

export class LostDisk {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #fence: OwnFence;
  readonly #onStop: (reason: SelfStop) => void;

  constructor(context: CoreContext, handshakes: Handshakes, fence: OwnFence, onStop: (reason: SelfStop) => void) {
    this.#context = context;
    this.#handshakes = handshakes;
    this.#fence = fence;
    this.#onStop = onStop;
  }

  /** Whether the directory takes no part in Raft, also after a restart. */
  get isFenced(): boolean {
    return this.#context.storage.identity.record.loss?.isFenced === true;
  }

  /** The peer URLs of the members that have fenced or stopped this directory. Each start asks them before it serves. */
  get witnesses(): readonly (readonly string[])[] {
    return this.#context.storage.identity.record.loss?.contacts ?? [];
  }

  isWitness(peerUrls: readonly string[]): boolean {
    return this.witnesses.some((urls) => urls.join() === peerUrls.join());
  }

  /** Whether this member has `--rejoin`, and its directory holds no write of a client. */
  get mayRejoin(): boolean {
    const { node, options, storage } = this.#context;
    const unapplied = node.entriesAfter(Math.max(storage.stateMachine.appliedState.index, node.firstIndex - 1));
    return (
      options.rejoin === true && node.pendingSnapshotIndex === 0 && !holdsClientWrite(storage.stateMachine, unapplied)
    );
  }

  addWitness(peerUrls: readonly string[]): void {
    this.#store(peerUrls, {});
  }

  /** Stores the fence. @param peerUrls the URLs of the witness. Empty if the log has shown the loss. */
  fence(peerUrls: readonly string[]): void {
    this.#store(peerUrls, { isFenced: true });
  }

  /**
   * Stops this member, so that the next start discards its directory and joins under a new ID.
   *
   * @param peerUrls the URLs of a member whose cluster has a quorum.
   */
  rejoin(peerUrls: readonly string[]): void {
    if (!this.#handshakes.isRunning || !this.mayRejoin) return;
    this.#store(peerUrls, { isDiscarded: true });
    this.#context.logger.log("warn", "--rejoin: the cluster does not know this directory; replacing this member", {
      "remote-peer-urls": peerUrls,
    });
    this.#onStop({ kind: "restart", cause: { kind: "discarded" } });
  }

  onTick(): void {
    const { localId, storage } = this.#context;
    const { disk } = storage.identity.record;
    const published = publishedDisk(storage.stateMachine, localId);
    // The log can show the loss too: peers that never met the old disk may send the entry that has published it.
    const isReplaced =
      published !== undefined && published.name !== disk.name && published.generation >= disk.generation;
    if (isReplaced && !this.isFenced) this.fence([]);
  }

  #store(peerUrls: readonly string[], changes: Partial<DiskLossRecord>): void {
    const { identity } = this.#context.storage;
    const before = identity.record.loss ?? { contacts: [], isFenced: false, isDiscarded: false };
    const isKnown = peerUrls.length === 0 || this.isWitness(peerUrls);
    const contacts = isKnown ? this.witnesses : [peerUrls, ...this.witnesses].slice(0, witnessesMax);
    const loss = { ...before, contacts, ...changes };
    if (JSON.stringify(loss) === JSON.stringify(identity.record.loss)) return;
    identity.save({ loss }).catch((error: unknown) => this.#context.fail(error));
    if (loss.isFenced) this.#fence.onLost();
  }
}
