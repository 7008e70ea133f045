import { compareIds, hexId, type MemberId, noMember, type Timer } from "@quorate/base";
import type { MemberContext } from "../context.ts";

/**
 * Starts an election soon after the process of the leader has ended, without waiting for an election timeout.
 *
 * ```
 *   has a leader ── the leader's port is closed ─▶ has no leader ── after its delay ─▶ requests pre-votes
 *      ▲                                               │
 *      └──────── hears from a leader ◀─────────────────┘
 * ```
 *
 * A follower that finds the leader's port closed forgets its leader. So it also grants votes to other members at once.
 * This is safe even if the leader is still running: the other members then refuse the pre-vote, and no new term starts.
 *
 * The voters request votes in the order of their IDs, one heartbeat interval after each other. If two requested votes
 * at the same time, both could win, one term after the other.
 *
 * Without pre-votes, a mistake would depose a healthy leader. So members then wait for the normal election timeout.
 */
export class EarlyElection {
  readonly #context: MemberContext;
  #timer: Timer | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Called when all ports of the member `id` are closed. */
  onGone(id: MemberId): void {
    const { logger, node, localId, options } = this.#context;
    if (!options.preVote || id === noMember || id === localId || node.lead !== id) return;
    logger.log("info", "the process of the leader has ended; starting an election early", {
      "local-member-id": hexId(localId),
      "former-leader-member-id": hexId(id),
    });
    node.forgetLeader();
    this.#context.schedule();
    // The short delay gives the other members time to notice it too.
    this.campaignInTurn(0.1 * options.heartbeatMs, [id]);
  }

  /**
   * Requests votes after the voters with lower IDs had time to do so. Does nothing if there is a leader or a new term
   * by then.
   *
   * @param afterMs delay of the voter with the lowest ID.
   * @param skipped voters that are not running or cannot win, so the others do not wait for them.
   */
  campaignInTurn(afterMs: number, skipped: readonly MemberId[] = []): void {
    const { node, localId, options, tasks } = this.#context;
    this.#timer?.cancel();
    const { voters, votersOutgoing } = node.status().config;
    const left = [...new Set([...voters, ...votersOutgoing])]
      .filter((voter) => !skipped.includes(voter))
      .sort(compareIds);
    const position = left.indexOf(localId);
    if (position < 0) return;
    const { term } = node;
    this.#timer = tasks.after(afterMs + options.heartbeatMs * position, () => {
      // A new term means that another candidate has started an election.
      if (node.lead !== noMember || node.role !== "follower" || node.term !== term) return;
      node.campaign();
      this.#context.schedule();
    });
  }
}
