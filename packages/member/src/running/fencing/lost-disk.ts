import { holdsClientWrite } from "../../data-dir/client-entries.ts";
import { type Loss, publishedDisk } from "../../data-dir/identity-file.ts";
import type { CoreContext } from "../core-context.ts";
import type { Handshakes } from "../handshake/handshakes.ts";
import type { SelfStop } from "../stop-reason.ts";
import type { OwnFence } from "./own-fence.ts";

const witnessesMax = 8;

/** Stores what this member learns about the loss of its disk, before the member acts on it. It deletes nothing. */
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
    const unapplied = node.entriesAfter(Math.max(storage.machine.appliedState.index, node.firstIndex - 1));
    return options.rejoin === true && node.pendingSnapshotIndex === 0 && !holdsClientWrite(storage.machine, unapplied);
  }

  addWitness(peerUrls: readonly string[]): void {
    this.#store(peerUrls, {});
  }

  /** @param peerUrls of the witness. Empty if the log has shown the loss. */
  fence(peerUrls: readonly string[]): void {
    this.#store(peerUrls, { isFenced: true });
  }

  /** Ends this start, so that the next one replaces this member. @param peerUrls of a member of a cluster with a quorum. */
  rejoin(peerUrls: readonly string[]): void {
    if (!this.#handshakes.isRunning || !this.mayRejoin) return;
    this.#store(peerUrls, { isDiscarded: true });
    this.#context.logger.log("warn", "--rejoin: the cluster does not know this directory; replacing this member", {
      "remote-peer-urls": peerUrls,
    });
    this.#onStop({ kind: "rejoin" });
  }

  onTick(): void {
    const { localId, storage } = this.#context;
    const { disk } = storage.identity.record;
    const published = publishedDisk(storage.machine, localId);
    // Members that did not know the old disk have sent the log with its publication.
    const isReplaced =
      published !== undefined && published.name !== disk.name && published.generation >= disk.generation;
    if (isReplaced && !this.isFenced) this.fence([]);
  }

  #store(peerUrls: readonly string[], changes: Partial<Loss>): void {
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
