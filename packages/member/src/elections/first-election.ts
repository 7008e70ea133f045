import { hexId, type MemberId, noMember } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import type { EarlyElection } from "./early-election.ts";
import { electionTicks, isOnlyVoter } from "../raft-config.ts";

/** The connections are checked twice per heartbeat interval, and at least this often. */
const checkIntervalMsMax = 50;
/** After this time without a quorum of connections, the member waits for the normal election timeout. */
const giveUpMs = 5_000;
/** An existing leader would send a heartbeat within this number of heartbeat intervals after it is connected. */
const listenTicks = 2;

/** The part of the loop that the first election uses. */
export interface FirstElectionLoop {
  /** Tells whether all committed entries are applied. Before that, a member must not start an election. */
  isCaughtUp(): boolean;
  /** Tells whether a voter is known to have a shorter log than another one, so that nobody needs to wait for it. */
  isBehind?(id: MemberId): boolean;
  tick(): void;
}

/**
 * Shortens the first wait for a leader after a start.
 *
 * ```
 *   started ── a quorum of voters is connected ─▶ waits two heartbeat intervals ── no leader ─▶ requests pre-votes
 * ```
 *
 * The voters request votes in the order of their IDs, as in `early-election.ts`. This does not disturb an existing
 * leader, because the other members refuse the pre-vote. Without pre-votes, the election timeout is shortened as in
 * etcd: to two heartbeat intervals plus the random part.
 */
export class FirstElection {
  readonly #context: MemberContext;
  readonly #loop: FirstElectionLoop;
  readonly #elections: Pick<EarlyElection, "campaignInTurn">;
  #startedMs = 0;
  #isOnlyVoterChecked = false;

  constructor(context: MemberContext, loop: FirstElectionLoop, elections: Pick<EarlyElection, "campaignInTurn">) {
    this.#context = context;
    this.#loop = loop;
    this.#elections = elections;
  }

  start(): void {
    this.#startedMs = this.#context.clock.nowMs();
    this.#checkLater();
  }

  /**
   * Call this at the start, and whenever entries were applied. If this member is the only voter, it starts an election
   * as soon as it has applied all entries that were committed at the start.
   */
  campaignIfOnlyVoter(): void {
    if (this.#isOnlyVoterChecked || !this.#loop.isCaughtUp()) return;
    this.#isOnlyVoterChecked = true;
    const { lead, localId, membership, node, options } = this.#context;
    const isFast = options.initialElectionTickAdvance && lead === noMember;
    if (isFast && isOnlyVoter(membership, localId)) node.campaign();
  }

  #checkLater(): void {
    const { options, tasks } = this.#context;
    tasks.after(Math.min(options.heartbeatMs / 2, checkIntervalMsMax), () => this.#check());
  }

  #check(): void {
    const { clock, node, logger, localId, options } = this.#context;
    const { heartbeatMs, preVote } = options;
    const elapsedMs = clock.nowMs() - this.#startedMs;
    if (node.lead !== noMember || node.role !== "follower" || elapsedMs > giveUpMs) return;
    const { voters, votersOutgoing } = node.status().config;
    const isReady = voters.includes(localId) && this.#loop.isCaughtUp();
    if (!isReady || !this.#isQuorum(voters) || !this.#isQuorum(votersOutgoing)) {
      this.#checkLater();
      return;
    }
    logger.log("info", "initialized peer connections; starting the first election early", {
      "local-member-id": hexId(localId),
      "active-remote-members": voters.filter((id) => this.#isActive(id) && id !== localId).length,
    });
    const behind = voters.filter((id) => this.#loop.isBehind?.(id) === true);
    // Term 1 means that the cluster is new. It probably has no leader yet, so the member does not wait for one.
    if (preVote) this.#elections.campaignInTurn(node.term === 1 ? 0 : listenTicks * heartbeatMs, behind);
    else this.#advanceTicks(Math.ceil(elapsedMs / heartbeatMs));
  }

  /** @param passed number of ticks since the start, rounded up. */
  #advanceTicks(passed: number): void {
    const ticks = electionTicks(this.#context.options) - listenTicks;
    for (let i = passed; i < ticks; i++) this.#loop.tick();
  }

  #isActive(id: MemberId): boolean {
    return id === this.#context.localId || this.#context.link.activeSince(id) > 0;
  }

  #isQuorum(voters: readonly MemberId[]): boolean {
    return voters.length === 0 || voters.filter((id) => this.#isActive(id)).length * 2 > voters.length;
  }
}
