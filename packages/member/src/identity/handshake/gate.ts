import { hexId, LogLimit, type MemberId, noMember, type Term } from "@quorate/base";
import { entryMemory, type Message, MessageType } from "@quorate/raft";
import type { CoreContext } from "../../core-context.ts";
import type { PeerState } from "./peer-state.ts";
import { memberOfRunId } from "../../peer-rpc/handshake.ts";
import type { Handshakes } from "./handshakes.ts";

/** What happens to a message. A held one is offered again later, or dropped. */
export type GateDecision = "pass" | "hold" | "drop";

/** A message that waits for a handshake. */
export interface HeldMessage {
  readonly message: Message;
  /** Offers the message to the gate again. */
  retry(): void;
  drop(): void;
}

/** Limits for held messages. Raft retries lost messages, so the gate holds them only to avoid a delayed election. */
const heldMax = { count: 1024, bytes: 16 * 1024 * 1024 } as const;

export const isFromLeader = ({ type }: Message): boolean =>
  type === MessageType.app ||
  type === MessageType.heartbeat ||
  type === MessageType.snap ||
  type === MessageType.readIndexResp ||
  type === MessageType.timeoutNow;

/**
 * Lets only those Raft messages pass whose sender has the known disk and this member's timeline.
 *
 * A fork can arise between two processes that have already met, if a third member was rolled back. But it needs a new
 * leader. So a member compares the logs again before it follows a leader in a new term.
 */
export class Gate {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #onConflict: (peer: PeerState) => void;
  readonly #log: LogLimit;
  #held: HeldMessage[] = [];
  #heldBytes = 0;
  #heldSinceMs = 0;
  #followed: { readonly term: Term; readonly id: MemberId } = { term: 0, id: noMember };

  constructor(context: CoreContext, handshakes: Handshakes, onConflict: (peer: PeerState) => void) {
    this.#context = context;
    this.#handshakes = handshakes;
    this.#onConflict = onConflict;
    this.#log = new LogLimit(context.logger, context.clock);
  }

  /** @param runId of the connection. Undefined for etcd, which cannot be checked. */
  check(message: Message, runId: string | undefined): GateDecision {
    const peer = runId === undefined ? this.#handshakes.find(message.from) : this.#handshakes.withRunId(runId);
    // Without a run ID, the message is not from the process of the handshake.
    if (peer !== undefined && (runId !== undefined || peer.handshake === undefined)) peer.wasHeard = true;
    if (runId === undefined) return "pass";
    if (peer === undefined) {
      const id = memberOfRunId(runId) ?? noMember;
      if (this.#handshakes.find(id)?.outdated !== undefined) return "drop";
      this.#handshakes.want(id);
      return "hold";
    }
    if (peer.conflict !== undefined) return "drop";
    if (!peer.isStored) return "hold";
    return message.term > peer.followedTerm ? this.#checkTerm(message, peer) : "pass";
  }

  #checkTerm(message: Message, peer: PeerState): GateDecision {
    const { term } = message;
    const { node } = this.#context;
    const handshakeTerm = peer.handshake?.term ?? 0;
    if (!isFromLeader(message)) {
      if (message.type === MessageType.vote && handshakeTerm < term) this.#onCandidate(message, peer);
      return "pass";
    }
    // A message of an old term is harmless: Raft only answers it with the newer term.
    if (term < node.term) return "pass";
    if (handshakeTerm > term) return "drop";
    if (handshakeTerm < term) {
      this.#handshakes.want(peer.id);
      return "hold";
    }
    this.#handshakes.judge(peer, true);
    if (peer.conflict !== undefined) {
      this.#onConflict(peer);
      return "drop";
    }
    if (this.#hasOtherLeader(peer, term)) return "drop";
    peer.followedTerm = term;
    this.#followed = { term, id: peer.id };
    return "pass";
  }

  /**
   * Prepares the handshake that this member needs if the candidate wins. The known one is enough if it describes the
   * candidate's present log. Otherwise a new one arrives while the vote is being fsynced.
   */
  #onCandidate({ term, index, logTerm }: Message, peer: PeerState): void {
    const { handshake } = peer;
    if (handshake?.lastIndex === index && handshake.lastTerm === logTerm)
      peer.handshake = { ...handshake, term, lead: noMember };
    else this.#handshakes.want(peer.id);
  }

  /** Tells whether a member other than `peer` may have led this term. The logs of two such leaders will diverge. */
  #hasOtherLeader(peer: PeerState, term: Term): boolean {
    const { node } = this.#context;
    const followedOther = this.#followed.term === term && this.#followed.id !== peer.id;
    const hasMore = node.termAt(node.lastIndex) === term && node.lastIndex > (peer.handshake?.lastIndex ?? 0);
    if (!followedOther && !hasMore) return false;
    // The peer's handshake may just be outdated, so request a new one.
    this.#handshakes.want(peer.id);
    if (followedOther) this.#log.log("warn", "ignored a second leader of one term", { term, from: hexId(peer.id) });
    return true;
  }

  hold(held: HeldMessage): void {
    const bytes = entryMemory(held.message.entries);
    if (this.#held.length >= heldMax.count || this.#heldBytes > heldMax.bytes) return held.drop();
    if (this.#heldSinceMs === 0) this.#heldSinceMs = this.#context.clock.nowMs();
    this.#held.push(held);
    this.#heldBytes += bytes;
  }

  #takeHeld(): HeldMessage[] {
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    return held;
  }

  /** Offers the held messages again, in their order. */
  release(): void {
    for (const held of this.#takeHeld()) held.retry();
    if (this.#held.length === 0) this.#heldSinceMs = 0;
  }

  /** Drops the held messages if they have waited for long. */
  onTick(): void {
    const { clock, options } = this.#context;
    if (this.#held.length === 0 || clock.nowMs() - this.#heldSinceMs < 2 * options.electionMs) return;
    this.#heldSinceMs = 0;
    for (const held of this.#takeHeld()) held.drop();
  }
}
