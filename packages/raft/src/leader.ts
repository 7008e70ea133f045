import { type MemberId, noMember } from "@quorate/base";
import { hasVote, reachedByQuorum } from "./member-table.ts";
import type { NodeState } from "./node-state.ts";
import { AppendPayloads } from "./payloads.ts";
import { OwnEntries, type ProposeResult } from "./proposals.ts";
import { ReadRounds } from "./read-rounds.ts";
import { ReplicaState } from "./replica.ts";
import type { ProgressStatus } from "./status.ts";
import { type ConfChangeSingle, ConfChangeType, type Entry, type Message, MessageType } from "./types.ts";

/** A leadership transfer (§3.10). The log does not grow meanwhile, so that the target can catch up. */
interface LeadershipTransfer {
  readonly target: ReplicaState;
  readonly deadline: number;
  /** The target ignores the request until it has applied its own promotion. So each heartbeat repeats it. */
  isTold: boolean;
}

const matchOf = (replica: ReplicaState): number => replica.match;
const heardAtOf = (replica: ReplicaState): number => replica.heardAt;
const readRoundOf = (replica: ReplicaState): number => replica.readRound;

/** The leader of one term. Inputs only change what it knows. `flush` derives all commits and messages from that. */
export class LeaderRole {
  readonly name = "leader" as const;
  readonly lead: MemberId;
  readonly hasLiveLeader = true;
  readonly #node: NodeState;
  readonly #entries: OwnEntries;
  readonly #reads: ReadRounds;
  /** One for each member, in the order of the IDs. */
  #replicas: readonly ReplicaState[] = [];
  /** The leader's own row, unless it was removed. Its acknowledgements come from the disk. */
  #self: ReplicaState | undefined;
  #peers: readonly ReplicaState[] = [];
  #transfer: LeadershipTransfer | undefined;
  #heartbeatAt: number;
  #quorumCheckedAt: number;
  #owesHeartbeat = false;
  #hasNews = true;

  constructor(node: NodeState) {
    this.lead = node.id;
    this.#node = node;
    this.#reads = new ReadRounds(node);
    this.#heartbeatAt = node.now + node.config.heartbeatTicks;
    this.#quorumCheckedAt = node.now;
    // The replicas come first, so that their first append brings the entry that opens the term.
    this.onMembersChanged([]);
    this.#entries = new OwnEntries(node);
  }

  get transferTarget(): MemberId {
    return this.#transfer?.target.seat.id ?? noMember;
  }

  get needsFlush(): boolean {
    return this.#hasNews || this.#owesHeartbeat || this.#owesExit;
  }

  get #owesExit(): boolean {
    return this.#entries.owesExit && this.#transfer === undefined;
  }

  status(): ProgressStatus[] {
    return this.#replicas.map((replica) => replica.status());
  }

  /** Returns the replica of another member for an input. The next flush looks at the result. */
  touch(id: MemberId): ReplicaState | undefined {
    this.#hasNews = true;
    for (const peer of this.#peers) if (peer.seat.id === id) return peer;
    return undefined;
  }

  /** Returns false if no quorum has answered between two checks, which are one election timeout apart (§6.2). */
  tick(): boolean {
    const { now, config } = this.#node;
    if (now >= this.#heartbeatAt) {
      this.#heartbeatAt = now + config.heartbeatTicks;
      this.#owesHeartbeat = true;
      if (this.#transfer !== undefined) this.#transfer.isTold = false;
    }
    if (this.#transfer !== undefined && now >= this.#transfer.deadline) {
      this.#node.emit({ kind: "transferExpired", to: this.transferTarget });
      this.#transfer = undefined;
    }
    const since = this.#quorumCheckedAt;
    if (!config.checkQuorum || now < since + config.electionTicks) return true;
    this.#quorumCheckedAt = now;
    return reachedByQuorum(this.#replicas, heardAtOf) >= since;
  }

  hurryHeartbeat(): void {
    this.#owesHeartbeat = true;
  }

  propose(proposals: readonly Entry[]): ProposeResult {
    if (this.#self === undefined) return { kind: "dropped", reason: "notInConfiguration" };
    if (this.#transfer !== undefined) return { kind: "dropped", reason: "transferring" };
    this.#hasNews = true;
    return this.#entries.propose(proposals);
  }

  read(from: MemberId, context: Uint8Array): "accepted" | "tooManyReads" {
    this.#hasNews = true;
    return this.#reads.add(from, context) ? "accepted" : "tooManyReads";
  }

  transferTo(id: MemberId): void {
    const target = this.touch(id);
    if (target === undefined || !hasVote(target.seat) || target === this.#transfer?.target) return;
    this.#transfer = { target, deadline: this.#node.now + this.#node.config.electionTicks, isTold: false };
  }

  /** Takes the answer to an append, a snapshot or a heartbeat. */
  onAnswer(answer: Message): void {
    const node = this.#node;
    if (answer.index > node.log.lastIndex) return node.ignore(answer, "beyondLog");
    const replica = this.touch(answer.from);
    if (replica === undefined) return;
    replica.heardAt = node.now;
    if (answer.type === MessageType.heartbeatResp) {
      replica.readRound = Math.max(replica.readRound, this.#reads.echoedIn(answer.context));
      replica.onHeartbeatAnswered();
    } else if (!answer.reject) replica.onAcknowledged(answer.index);
    else if (answer.commit > 0) replica.onLossReported(answer.rejectHint);
    else replica.onRefused(answer);
  }

  onDurable(): void {
    const { durable } = this.#node.log;
    if (this.#self?.match !== durable) this.#hasNews = true;
    this.#self?.onAcknowledged(durable);
  }

  onEntriesRead(): void {
    this.#hasNews = true;
    for (const peer of this.#peers) peer.awaitsEntries = false;
  }

  /** Gives each seat of the node's table a replica. `edits` have led to that table. */
  onMembersChanged(edits: readonly ConfChangeSingle[]): void {
    const node = this.#node;
    const known = new Map(this.#replicas.map((replica) => [replica.seat.id, replica]));
    for (const { type, nodeId } of edits) {
      // Rule 8, for a removal and an addition in the same change.
      if (type === ConfChangeType.removeNode && node.members.seats.get(nodeId)?.stays === true) known.delete(nodeId);
    }
    this.#replicas = [...node.members.seats.values()].map((seat) => {
      const replica = known.get(seat.id) ?? new ReplicaState(node, seat);
      replica.seat = seat;
      return replica;
    });
    this.#self = this.#replicas.find(({ seat }) => seat.id === node.id);
    this.#peers = this.#replicas.filter((replica) => replica !== this.#self);
    if (this.#self !== undefined) this.#self.heardAt = this.#self.readRound = Number.POSITIVE_INFINITY;
    this.onDurable();
    if (!this.#peers.some((peer) => peer === this.#transfer?.target && hasVote(peer.seat))) this.#transfer = undefined;
    this.#hasNews = true;
  }

  flush(): void {
    if (!this.needsFlush) return;
    this.#hasNews = false;
    if (this.#owesExit) this.#entries.appendExit();
    this.#entries.onStoredByQuorum(reachedByQuorum(this.#replicas, matchOf));
    // Rule 9: an earlier leader may have committed more than this one knows before its first commit.
    if (this.#entries.hasCommitted) this.#flushReads();
    const payloads = new AppendPayloads(this.#node);
    for (const peer of this.#peers) peer.flush(payloads);
    if (this.#owesHeartbeat) this.#flushHeartbeats();
    if (this.#transfer?.isTold === false && this.#transfer.target.match === this.#node.log.lastIndex) {
      this.#transfer.isTold = true;
      this.#node.send(MessageType.timeoutNow, this.transferTarget);
    }
  }

  #flushReads(): void {
    const reads = this.#reads;
    const hasStarted = reads.maybeStart();
    if (reads.hasOpenRound) reads.confirm(reachedByQuorum(this.#replicas, readRoundOf));
    // A sole voter has just confirmed the round by itself.
    if (hasStarted && reads.hasOpenRound) this.#owesHeartbeat = true;
  }

  #flushHeartbeats(): void {
    this.#owesHeartbeat = false;
    const context = this.#reads.heartbeatContext();
    for (const { seat, match } of this.#peers) {
      const heartbeat = this.#node.send(MessageType.heartbeat, seat.id);
      // Rule 10: a heartbeat can overtake appends, and etcd takes its commit index without a check.
      heartbeat.commit = Math.min(this.#node.log.commit, match);
      heartbeat.context = context;
    }
  }
}
