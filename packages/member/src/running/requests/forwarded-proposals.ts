import { type Clock, Fifo, largestLimits, type MemberId, MemoryBudget } from "@quorate/base";
import { type Entry, entryMemory, type Message, MessageType, type RawNode } from "@quorate/raft";

/** Approximate memory of a message without its entries. */
const messageBytes = 300;
/** Proposals that are passed on in one turn, and one more. */
const releasedBytesMax = 1024 * 1024;
/**
 * While more entries than this are not applied yet, a leader drops proposals of other members. Raft itself limits only
 * the size of their data, as in etcd.
 */
const unappliedMax = 1_000_000;

type ProposalNode = Pick<RawNode, "id" | "role" | "lastIndex" | "applied" | "isTransferring" | "step">;

interface HeldProposal {
  readonly message: Message;
  readonly bytes: number;
  readonly atMs: number;
}

/**
 * Limits the proposals that other members send to this one. It keeps them while the leader is handing over. Raft would
 * drop them, and their clients would get an error.
 */
export class ForwardedProposals {
  readonly #node: ProposalNode;
  readonly #isAllowed: (entry: Entry, sender: MemberId) => boolean;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #held: Fifo<HeldProposal> = new Fifo();
  /** Proposals that do not fit are dropped. Their senders get an error after a timeout. */
  readonly memory: MemoryBudget;

  /**
   * @param timeoutMs Older proposals are not passed on, for example if this member was suspended. Their clients have got
   *   an error.
   * @param isAllowed tells whether a leader may append an entry.
   */
  constructor(
    node: ProposalNode,
    clock: Clock,
    timeoutMs: number,
    isAllowed: (entry: Entry, sender: MemberId) => boolean,
    bytesMax: number = largestLimits.forwardedProposals,
  ) {
    this.memory = new MemoryBudget(bytesMax);
    this.#timeoutMs = timeoutMs;
    this.#node = node;
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** @returns whether the message is kept or dropped. Otherwise pass it to Raft. */
  take(message: Message): boolean {
    if (message.type !== MessageType.prop) return false;
    const { isTransferring, role, lastIndex, applied } = this.#node;
    if (!isTransferring) {
      if (role !== "leader") return false;
      if (lastIndex - applied > unappliedMax) return true;
      if (!message.entries.every((entry) => this.#isAllowed(entry, message.from))) return true;
      // The removal of this leader starts a transfer.
      if (!this.#node.isTransferring) return false;
    }
    const bytes = messageBytes + entryMemory(message.entries);
    if (this.memory.tryAdd(bytes)) this.#held.push({ message, bytes, atMs: this.#clock.nowMs() });
    return true;
  }

  /**
   * Passes some of the proposals to Raft if there is a leader again.
   *
   * @returns whether others must follow in the next turn.
   */
  release(): boolean {
    let left = releasedBytesMax;
    while (left > 0 && !this.#node.isTransferring) {
      const held = this.#held.shift();
      if (held === undefined) return false;
      this.memory.add(-held.bytes);
      left -= held.bytes;
      const { message, atMs } = held;
      if (this.#clock.nowMs() - atMs > this.#timeoutMs || this.take(message)) continue;
      // The original sender may have been removed meanwhile. The next leader would then tell this member that it was removed.
      this.#node.step({ ...message, from: this.#node.id });
    }
    return this.#held.length > 0 && !this.#node.isTransferring;
  }
}
