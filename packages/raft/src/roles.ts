import { type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import { CandidateRole } from "./candidate.ts";
import type { CampaignCause, RetreatCause } from "./events.ts";
import { FollowerRole } from "./follower.ts";
import { LeaderRole } from "./leader.ts";
import type { NodeState } from "./node-state.ts";
import { type Message, MessageType } from "./types.ts";
import { answerVote, type BallotKind, campaignObstacle, isTransferVote, voteRefusal } from "./voting.ts";

/**
 * Makes every change of role, term and vote. A change of role drops the old value, with all that it still owed.
 *
 * ```
 *   follower ── timeout ─▶ preCandidate ── quorum ─▶ candidate ── quorum ─▶ leader
 *      │ ▲                                           ▲
 *      └─│──── transfer, or no pre-votes ────────────┘
 *        └──── from each role, for a `RetreatCause`
 * ```
 */
export class RoleMachine {
  readonly #node: NodeState;
  #current: FollowerRole | CandidateRole | LeaderRole;
  /** The last term that began with a leadership transfer. */
  #transferTerm: Term | undefined;
  /** The last term in which this member knew a leader. */
  #ledTerm: Term | undefined;

  constructor(node: NodeState) {
    this.#node = node;
    this.#current = new FollowerRole(node, noMember);
  }

  get current(): FollowerRole | CandidateRole | LeaderRole {
    return this.#current;
  }

  /** The current role, if it is that of the leader. */
  get leader(): LeaderRole | undefined {
    return this.#current.name === "leader" ? this.#current : undefined;
  }

  get wasTransferred(): boolean {
    return this.#transferTerm === this.#node.term;
  }

  get isTransferring(): boolean {
    if (this.#current.name === "leader") return this.#current.transferTarget !== noMember;
    return this.wasTransferred && this.#ledTerm !== this.#node.term;
  }

  tick(): void {
    this.#node.now += 1;
    const role = this.#current;
    if (role.name === "leader") {
      if (!role.tick()) this.retreat("noQuorum");
    } else if (role.isExpired && !this.campaign("timeout")) this.retreat("mayNotCampaign");
  }

  retreat(cause: RetreatCause, lead: MemberId = noMember): FollowerRole {
    const { name } = this.#current;
    const { term } = this.#node;
    if (name !== "follower")
      this.#node.emit({ kind: name === "leader" ? "steppedDown" : "campaignEnded", term, cause });
    this.#current = new FollowerRole(this.#node, lead);
    return this.#current;
  }

  raiseTerm(term: Term): void {
    if (term <= this.#node.term) return;
    this.retreat("newerTerm");
    this.#node.term = term;
    this.#node.vote = noMember;
  }

  /** Follows the sender of an append, a heartbeat or a snapshot. Returns undefined if it cannot be the leader. */
  follow(message: Message): FollowerRole | undefined {
    const node = this.#node;
    const { type, from, term } = message;
    if (term < node.term) {
      // With these settings, no request for a vote would tell the old leader of this term.
      const mustTell = node.config.preVote || node.config.checkQuorum;
      if (mustTell && type !== MessageType.snap) node.sendWhenDurable(MessageType.appResp, from);
      return undefined;
    }
    this.raiseTerm(term);
    const role = this.#current;
    if (role.name === "leader") {
      node.ignore(message, "secondLeader");
      return undefined;
    }
    this.#ledTerm = term;
    if (role.name !== "follower" || role.lead !== from) return this.retreat("otherLeader", from);
    role.restartTimer();
    return role;
  }

  /** Starts an election if this member may, and tells whether it did. */
  campaign(cause: CampaignCause): boolean {
    if (this.#current.name === "leader" || !this.#mayCampaign()) return false;
    this.#node.emit({ kind: "campaignStarted", term: this.#node.term, cause });
    if (cause === "transfer") this.#openBallot("transfer");
    else this.#openBallot(this.#node.config.preVote ? "preVote" : "vote");
    return true;
  }

  #mayCampaign(): boolean {
    const obstacle = campaignObstacle(this.#node);
    if (obstacle !== undefined) this.#node.emit({ kind: "campaignBlocked", term: this.#node.term, obstacle });
    return obstacle === undefined;
  }

  #openBallot(kind: BallotKind): void {
    const node = this.#node;
    if (kind !== "preVote") {
      node.term += 1;
      node.vote = node.id;
    }
    if (kind === "transfer") this.#transferTerm = node.term;
    this.#current = new CandidateRole(node, kind);
    this.#actOnResult(this.#current);
  }

  #actOnResult(candidate: CandidateRole): void {
    const { result } = candidate;
    if (result === "open") return;
    if (result === "lost") this.retreat("outvoted");
    else if (candidate.name === "candidate") {
      this.#ledTerm = this.#node.term;
      this.#current = new LeaderRole(this.#node);
      this.#node.emit({ kind: "elected", term: this.#node.term, voters: candidate.supporters });
    } else if (this.#mayCampaign()) this.#openBallot("vote");
    else this.retreat("mayNotCampaign");
  }

  /** A batch that was cut in `term` is durable. */
  onDurable(term: Term): void {
    const role = this.#current;
    if (role.name === "follower") return;
    if (role.name === "leader") return role.onDurable();
    role.onDurable(term);
    this.#actOnResult(role);
  }

  onVoteRequest(request: Message): void {
    const node = this.#node;
    const { from: candidate, term } = request;
    const isPreVote = request.type === MessageType.preVote;
    const isTransfer = isTransferVote(request);
    if (term < node.term && !isPreVote) return;
    if (term > node.term && node.config.checkQuorum && this.#current.hasLiveLeader && !isTransfer) {
      // Rule 12. The term stays too, so that a removed or disconnected member cannot depose the leader (§4.2.3).
      return node.emit({ kind: "voted", term, candidate, isPreVote, refusal: "hasLeader" });
    }
    if (!isPreVote) this.raiseTerm(term);
    if (isTransfer) this.#transferTerm = term;
    this.#learnCommit(request.commit, request.rejectHint);
    const refusal = voteRefusal(node, this.#current.lead, request);
    if (refusal === undefined && !isPreVote) {
      node.vote = candidate;
      if (this.#current.name === "follower") this.#current.restartTimer();
      else this.retreat("otherLeader");
    }
    answerVote(node, request, refusal === undefined);
    node.emit({ kind: "voted", term, candidate, isPreVote, refusal });
  }

  onVoteAnswer(answer: Message): void {
    // A granted pre-vote names a term that nobody has entered yet.
    if (answer.reject || answer.type === MessageType.voteResp) this.raiseTerm(answer.term);
    if (answer.reject) this.#learnCommit(answer.commit, answer.logTerm);
    const role = this.#current;
    if (role.name === "follower" || role.name === "leader") return;
    role.onAnswer(answer);
    this.#actOnResult(role);
  }

  /** Takes the hint that an entry is committed, if the log has that very entry. */
  #learnCommit(index: LogIndex, term: Term): void {
    const { log, feed } = this.#node;
    const { name } = this.#current;
    if (name === "leader" || index <= log.commit || log.termAt(index) !== term) return;
    log.raiseCommit(index);
    // Rule 4: the ballot has the voters from before the change.
    if (name !== "follower" && feed.hasUnappliedChange()) this.retreat("mayNotCampaign");
  }
}
