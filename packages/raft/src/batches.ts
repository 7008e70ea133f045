import { Fifo, invariant, type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import type { NodeState, ReadState } from "./node-state.ts";
import type { Role } from "./status.ts";
import type { Entry, HardState, Message, Snapshot } from "./types.ts";

interface SoftState {
  readonly lead: MemberId;
  readonly role: Role;
}

/** The output of one turn. Store the snapshot, the entries and the hard state in this order. Change none of the lists. */
export interface Ready {
  /** Set if it has changed. */
  readonly softState: SoftState | undefined;
  /** Set if it has changed. */
  readonly hardState: HardState | undefined;
  /** They replace all stored entries with the same or a higher index. */
  readonly entries: readonly Entry[];
  /** It replaces the log and the state machine. The caller may skip the committed entries of earlier batches. */
  readonly snapshot: Snapshot | undefined;
  /** Apply them in order, and call `onApplied`. */
  readonly committedEntries: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Send them at once. */
  readonly messages: readonly Message[];
  /** Send them when this batch and all earlier ones are durable. */
  readonly messagesAfterAppend: readonly Message[];
  /** If false, the batch counts as durable without an fsync of its own. */
  readonly mustSync: boolean;
  /** Pass it to `onAppended` when the batch is durable. 0 if there is nothing to store, and no message waits. */
  readonly token: number;
}

/** What becomes true when a batch is durable. */
interface Write {
  readonly token: number;
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly rewrites: number;
  readonly snapshotIndex: LogIndex | undefined;
  readonly messages: readonly Message[];
}

/** Cuts a node's output into batches, and follows them until they are durable. */
export class OutputBatches {
  readonly #node: NodeState;
  readonly #writes: Fifo<Write> = new Fifo();
  #lastToken = 0;
  // The states that the caller has seen.
  #soft: SoftState = { lead: noMember, role: "follower" };
  #hard: HardState;

  constructor(node: NodeState, stored: HardState) {
    this.#node = node;
    this.#hard = stored;
  }

  get #hasNewTermOrVote(): boolean {
    return this.#node.term !== this.#hard.term || this.#node.vote !== this.#hard.vote;
  }

  #isNew(role: Role, lead: MemberId): boolean {
    return role !== this.#soft.role || lead !== this.#soft.lead;
  }

  hasNext(role: Role, lead: MemberId): boolean {
    const { log, feed, messages, messagesAfterAppend, readStates } = this.#node;
    return (
      messages.length + messagesAfterAppend.length + readStates.length > 0 ||
      log.hasUnwritten ||
      // A snapshot raises the commit index too.
      log.commit !== this.#hard.commit ||
      feed.hasNext ||
      this.#hasNewTermOrVote ||
      this.#isNew(role, lead)
    );
  }

  take(role: Role, lead: MemberId): Ready {
    const node = this.#node;
    const { log, term, vote, snapshot, messages, messagesAfterAppend, readStates } = node;
    node.snapshot = undefined;
    node.messages = [];
    node.messagesAfterAppend = [];
    node.readStates = [];

    const entries = log.takeUnwritten();
    const { commit, lastIndex, rewrites } = log;
    const hasNewTermOrVote = this.#hasNewTermOrVote;
    const mustSync = hasNewTermOrVote || entries.length > 0 || snapshot !== undefined;
    const hardState = hasNewTermOrVote || commit !== this.#hard.commit ? { term, vote, commit } : undefined;
    const softState = this.#isNew(role, lead) ? { lead, role } : undefined;
    this.#hard = hardState ?? this.#hard;
    this.#soft = softState ?? this.#soft;

    let token = 0;
    if (mustSync || hardState !== undefined || messagesAfterAppend.length > 0) {
      token = ++this.#lastToken;
      const snapshotIndex = snapshot?.metadata.index;
      this.#writes.push({ token, term, lastIndex, rewrites, snapshotIndex, messages: messagesAfterAppend });
    }
    const committedEntries = node.feed.take();
    return {
      softState,
      hardState,
      entries,
      snapshot,
      committedEntries,
      readStates,
      messages,
      messagesAfterAppend,
      mustSync,
      token,
    };
  }

  onDurable(token: number): Write {
    const write = this.#writes.shift();
    invariant(write?.token === token, "batches became durable out of order");
    this.#node.log.onDurable(write.lastIndex, write.rewrites);
    if (write.snapshotIndex !== undefined) this.#node.feed.onInstalled(write.snapshotIndex);
    return write;
  }
}
