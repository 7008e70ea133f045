import { type MemberId, noMember, type Term } from "@quorate/base";
import { hasVote, reachedByQuorum, type Seat } from "./member-table.ts";
import type { NodeState } from "./node-state.ts";
import { type Message, MessageType } from "./types.ts";
import { type BallotKind, requestVote } from "./voting.ts";

/** In this order, the answer that a quorum has reached is the result of the election. */
const Answer = { no: 0, open: 1, yes: 2 } as const;

/** One round of votes (§3.4) or pre-votes (§9.6). Rule 4 keeps the voters the same during it. */
export class CandidateRole {
  readonly name: "preCandidate" | "candidate";
  readonly lead: MemberId = noMember;
  readonly hasLiveLeader = false;
  readonly #node: NodeState;
  readonly #kind: BallotKind;
  readonly #ballot: readonly { readonly seat: Seat; answer: number }[];
  /** Undefined until the own vote counts. So a slow disk does not use up the time for the answers. */
  #deadline: number | undefined;
  #hasAsked = false;

  constructor(node: NodeState, kind: BallotKind) {
    this.name = kind === "preVote" ? "preCandidate" : "candidate";
    this.#node = node;
    this.#kind = kind;
    this.#ballot = [...node.members.seats.values()].filter(hasVote).map((seat) => ({ seat, answer: Answer.open }));
    if (kind === "preVote") this.#countOwnVote();
  }

  get isExpired(): boolean {
    return this.#deadline !== undefined && this.#node.now >= this.#deadline;
  }

  get needsFlush(): boolean {
    return !this.#hasAsked;
  }

  get result(): "won" | "lost" | "open" {
    const reached = reachedByQuorum(this.#ballot, ({ answer }) => answer);
    if (reached === Answer.no) return "lost";
    return reached === Answer.yes && this.#deadline !== undefined ? "won" : "open";
  }

  get supporters(): MemberId[] {
    return this.#ballot.filter(({ answer }) => answer === Answer.yes).map(({ seat }) => seat.id);
  }

  flush(): void {
    if (this.#hasAsked) return;
    this.#hasAsked = true;
    for (const { seat } of this.#ballot) if (seat.id !== this.#node.id) requestVote(this.#node, seat.id, this.#kind);
  }

  /** The first batch of the candidate's term also has its vote (rule 1). */
  onDurable(term: Term): void {
    if (this.#deadline === undefined && term === this.#node.term) this.#countOwnVote();
  }

  onAnswer({ type, from, term, reject }: Message): void {
    const isPreVote = this.#kind === "preVote";
    if (type !== (isPreVote ? MessageType.preVoteResp : MessageType.voteResp)) return;
    if (term === this.#node.term + (isPreVote && !reject ? 1 : 0)) this.#record(from, reject ? Answer.no : Answer.yes);
  }

  #countOwnVote(): void {
    this.#record(this.#node.id, Answer.yes);
    this.#deadline = this.#node.now + this.#node.drawTimeout();
  }

  #record(id: MemberId, answer: number): void {
    const row = this.#ballot.find(({ seat }) => seat.id === id);
    if (row !== undefined && row.answer !== Answer.yes) row.answer = answer;
  }
}
