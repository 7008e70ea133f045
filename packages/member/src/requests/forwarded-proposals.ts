import { type Clock, Fifo, largestLimits, type MemberId, MemoryBudget, type Term } from "@quorate/base";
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
/** A leadership transfer takes at most one election timeout. A proposal gets this old only if the member was suspended. */
const heldElectionsMax = 5;

type ProposalNode = Pick<
  RawNode,
  "role" | "term" | "lastIndex" | "applied" | "isTransferring" | "wasTransferred" | "step" | "adopt"
>;

interface HeldProposal {
  readonly message: Message;
  readonly bytes: number;
  readonly atMs: number;
}

/**
 * Limits the proposals that other members send to this one, and keeps them during a leadership transfer. Raft
 * would drop them.
 *
 * If the transfer fails, this leader appends them. If it succeeds, those with a term are dropped, and their senders repeat
 * them (rules 15 and 16). etcd sends no term and repeats nothing, so its proposals go to the next leader.
 */
export class ForwardedProposals {
  readonly #node: ProposalNode;
  readonly #isAllowed: (entry: Entry, sender: MemberId) => boolean;
  readonly #clock: Clock;
  readonly #electionMs: number;
  readonly #held: Fifo<HeldProposal> = new Fifo();
  /** The leadership transfer that this member runs, or during which its last leadership has ended. */
  #transfer: { readonly term: Term; readonly startedMs: number } | undefined;
  /** Proposals that do not fit are dropped. */
  readonly memory: MemoryBudget;

  /** @param isAllowed tells whether a leader may append an entry. */
  constructor(
    node: ProposalNode,
    clock: Clock,
    electionMs: number,
    isAllowed: (entry: Entry, sender: MemberId) => boolean,
    bytesMax: number = largestLimits.forwardedProposals,
  ) {
    this.memory = new MemoryBudget(bytesMax);
    this.#electionMs = electionMs;
    this.#node = node;
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** @returns whether the message is kept, passed on or dropped. Otherwise pass it to Raft. */
  take(message: Message): boolean {
    if (message.type !== MessageType.prop) return false;
    const node = this.#node;
    // This comes before `isAllowed`, which can append an entry or start a leadership transfer.
    if (message.term !== 0 && message.term !== node.term) return true;
    if (node.role !== "leader") {
      if (message.term !== 0 || !this.#hasJustTransferred()) return true;
      if (node.isTransferring) this.#hold(message);
      else node.adopt(message);
      return true;
    }
    if (!node.isTransferring) {
      if (node.lastIndex - node.applied > unappliedMax) return true;
      if (!message.entries.every((entry) => this.#isAllowed(entry, message.from))) return true;
    }
    // The removal of this leader may just have started a leadership transfer.
    if (node.isTransferring) this.#hold(message);
    return node.isTransferring;
  }

  #hold(message: Message): void {
    const bytes = messageBytes + entryMemory(message.entries);
    if (this.memory.tryAdd(bytes)) this.#held.push({ message, bytes, atMs: this.#clock.nowMs() });
  }

  /** Later, the sender may have failed the write. It would then overwrite the client's next one. */
  #hasJustTransferred(): boolean {
    if (this.#transfer?.term !== this.#node.term - 1 || !this.#node.wasTransferred) return false;
    return this.#clock.nowMs() - this.#transfer.startedMs <= this.#electionMs;
  }

  /**
   * Call this in each turn. After a leadership transfer, it passes some of the proposals to Raft.
   *
   * @returns whether others must follow in the next turn.
   */
  release(): boolean {
    const node = this.#node;
    if (node.role === "leader") {
      if (!node.isTransferring) this.#transfer = undefined;
      else if (this.#transfer?.term !== node.term) this.#transfer = { term: node.term, startedMs: this.#clock.nowMs() };
    }
    let left = releasedBytesMax;
    while (left > 0 && !node.isTransferring) {
      const held = this.#held.shift();
      if (held === undefined) return false;
      this.memory.add(-held.bytes);
      left -= held.bytes;
      const isStale = this.#clock.nowMs() - held.atMs > heldElectionsMax * this.#electionMs;
      if (!isStale && !this.take(held.message)) node.step(held.message);
    }
    return this.#held.length > 0 && !node.isTransferring;
  }
}
