import { type MemberId, noMember, type Term } from "@quorate/base";
import type { MemberOptions } from "../options.ts";
import type { MemberContext } from "../context.ts";

/** What a member without a leader knows about the election. */
interface ElectionFacts {
  readonly lostMs: number;
  /** When this member last heard the lost leader. Undefined if it was that leader. */
  readonly heardMs: number | undefined;
  /** Whether a new term has begun after a quorum of pre-votes, or by a leadership transfer. */
  readonly hasNewTerm: boolean;
}

/** Returns the time until which a quorum would have elected the next leader. */
export function electionDueMs(
  { lostMs, heardMs, hasNewTerm }: ElectionFacts,
  { electionMs, heartbeatMs }: Pick<MemberOptions, "electionMs" | "heartbeatMs">,
): number {
  // This leaves time for a second round after a split vote.
  if (hasNewTerm) return lostMs + 3 * electionMs;
  // A leader steps down in its own term only without a quorum.
  if (heardMs === undefined) return lostMs;
  // By then, each voter has campaigned.
  return heardMs + 2 * (electionMs + heartbeatMs);
}

/**
 * Distinguishes an election from a lost quorum. Calls that require a leader wait for an election, but fail without a
 * quorum.
 */
export class ElectionTracker {
  readonly #context: MemberContext;
  readonly #listeners: (() => void)[] = [];
  #last: { readonly lead: MemberId; readonly term: Term } = { lead: noMember, term: 0 };
  #loss: Omit<ElectionFacts, "hasNewTerm"> | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Tells whether this member has no leader, but expects one soon. */
  get isRunning(): boolean {
    return this.#loss !== undefined;
  }

  /** Calls `listener` once, when the running election has given a leader or is overdue, or when the member stops. */
  whenOver(listener: () => void): void {
    if (this.isRunning) this.#listeners.push(listener);
    else listener();
  }

  onLeadChanged(lead: MemberId): void {
    const { clock, identity, localId } = this.#context;
    const before = this.#last.lead;
    if (lead !== noMember) this.end();
    else
      this.#loss = { lostMs: clock.nowMs(), heardMs: before === localId ? undefined : identity.peer(before).heardMs };
    this.onTick();
  }

  onTick(): void {
    const { clock, node, options } = this.#context;
    if (node.lead !== noMember) this.#last = { lead: node.lead, term: node.term };
    if (this.#loss === undefined) return;
    const hasNewTerm = node.term > this.#last.term && (options.preVote || node.wasTransferred);
    if (clock.nowMs() >= electionDueMs({ ...this.#loss, hasNewTerm }, options)) this.end();
  }

  end(): void {
    this.#loss = undefined;
    for (const listener of this.#listeners.splice(0)) listener();
  }
}
