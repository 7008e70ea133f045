import { type Fence, lostFence, stoppedFence } from "@quorate/api";
import {
  invariant,
  type LogIndex,
  type MemberId,
  noMember,
  type Random,
  type Term,
  type Timer,
  type RpcTimeout,
} from "@quorate/base";
import type { Message } from "@quorate/raft";
import { publishedDisk, supersedes } from "@quorate/datadir";
import { type Handshake, handshakeFence, isEmpty, showsQuorum } from "../peer-rpc/handshake.ts";
import type { CoreContext } from "../core-context.ts";
import { Adoption } from "./fencing/adoption.ts";
import { labelsOf } from "./fencing/advice.ts";
import { IdentityRenewal } from "./fencing/identity-renewal.ts";
import { LostDisk } from "./fencing/lost-disk.ts";
import { OwnFence } from "./fencing/own-fence.ts";
import { RejoinWatch } from "./fencing/rejoin-watch.ts";
import { hasDivergentWrites, haveDiverged, runsStart } from "./handshake/divergence.ts";
import { Gate, type HeldMessage, type GateDecision } from "./handshake/gate.ts";
import type { GuardedLink } from "./handshake/guarded-link.ts";
import { type HandshakeResult, Handshakes } from "./handshake/handshakes.ts";
import { hasPublished, laterMembers, OwnHandshake } from "./handshake/own-handshake.ts";
import type { PeerState } from "./handshake/peer-state.ts";
import { BranchWatch } from "./split-brain/branch-watch.ts";
import { ConflictHandler } from "./split-brain/conflict-handler.ts";
import { RaftSuspension } from "./split-brain/raft-suspension.ts";
import type { SelfStop } from "../stop-reason.ts";

/** What this member knows about the disk and the process of another one. */
export interface PeerFacts {
  /** `fenced`: another disk or timeline, or a copy that is not safe yet. */
  readonly trust: "unknown" | "etcd" | "trusted" | "fenced";
  /** Why this member refuses it, or why it has fenced itself. */
  readonly fence: Fence | undefined;
  /** Whether it has another disk or timeline. Unlike the wait of a copy, this does not end automatically. */
  readonly hasConflict: boolean;
  readonly handshake: Handshake | undefined;
  /** The last message or handshake, by `Clock.nowMs`. 0 if there was none. */
  readonly heardMs: number;
  /** When this member first met each recent process of the peer, oldest first. */
  readonly startsMs: readonly number[];
}

export interface IdentityListener {
  /** This member may vote now. */
  onMayVote(): void;
  onSelfStop(reason: SelfStop): void;
}

function fenceOf({ handshake, conflict, hasStartedEmpty, outdated }: PeerState): Fence | undefined {
  const lost = (reason: string): Fence => ({ kind: "lost", reason });
  if (outdated !== undefined) return { kind: "outdated", reason: outdated };
  if (hasStartedEmpty) return lost("its data is lost: it has tried to start with an empty data directory");
  if (handshake === undefined) return undefined;
  if (conflict === undefined) return handshakeFence(handshake);
  if (conflict.isOtherDiskLost && (isEmpty(handshake) || conflict.isRelated)) return lostFence;
  if (conflict.isOwnDiskLost) return lost("it knows another disk for this member");
  return lost(conflict.isOtherCluster ? "it runs another cluster" : "it belongs to another timeline");
}

/**
 * The identity of disks and timelines (ADR 12). It stands between the transport and Raft, and connects three folders:
 * `handshake/` learns who the others are, `fencing/` keeps a lost or older disk out of Raft, and `split-brain/` decides
 * which of two timelines goes on.
 *
 * ```
 *   applying ── the entries that were committed at the start are applied ─▶ asking
 *   asking ──── each member has answered or failed to, or an election timeout has passed ─▶ running
 * ```
 *
 * Until then, messages are held. A directory that has never run does not wait for answers.
 */
export class Identity {
  readonly branches: BranchWatch;
  readonly pause: RaftSuspension;
  readonly #context: CoreContext;
  readonly #link: GuardedLink;
  readonly #listener: IdentityListener;
  readonly #own: OwnHandshake;
  readonly #handshakes: Handshakes;
  readonly #gate: Gate;
  readonly #fence: OwnFence;
  readonly #lostDisk: LostDisk;
  readonly #conflicts: ConflictHandler;
  readonly #adoption: Adoption;
  readonly #rejoinWatch: RejoinWatch;
  readonly #renewal: IdentityRenewal;
  readonly #startCommit: LogIndex;
  #phase: "applying" | "asking" | "running" | "stopped" = "applying";
  /** Number of the witnesses of `LostDisk` that have not answered yet. */
  #witnessesLeft = 0;
  #timer: Timer | undefined;
  #onApplied: () => void = () => undefined;
  readonly #applied: Promise<void> = new Promise((resolve) => {
    this.#onApplied = resolve;
  });

  constructor(context: CoreContext, link: GuardedLink, random: Random, listener: IdentityListener) {
    const { node } = context;
    this.#context = context;
    this.#link = link;
    this.#listener = listener;
    this.#startCommit = node.commit;
    const own = new OwnHandshake(context, random.u64(), () => this.fence);
    const handshakes = new Handshakes(context, link.transport, own, {
      onHandshake: (peer, handshake, report) => this.#onHandshake(peer, handshake, report),
      onStrayHandshake: (handshake) => void this.branches.onHandshake(handshake),
      onProgress: () => this.#onProgress(),
    });
    link.handshakes = handshakes;
    this.#own = own;
    this.#handshakes = handshakes;
    this.#gate = new Gate(context, handshakes, (peer) => this.#onConflict(peer));
    this.#fence = new OwnFence(context, { link: link.transport, handshakes, own, random }, () => this.#onLifted());
    const onStop = (reason: SelfStop): void => {
      listener.onSelfStop(reason);
      invariant(this.#phase === "stopped", "a member runs on after the turn in which it has decided to stop");
    };
    const lostDisk = new LostDisk(context, handshakes, this.#fence, onStop);
    this.#lostDisk = lostDisk;
    const mayHaveSuccessor = (): boolean => this.mayHaveSuccessor;
    this.#conflicts = new ConflictHandler(context, { handshakes, own, lostDisk }, { mayHaveSuccessor, onStop });
    this.pause = new RaftSuspension(context.clock);
    this.branches = new BranchWatch(context, own, {
      onStop,
      onResume: (branchPeer) => {
        // Members that resume together could otherwise elect one of themselves, before they have heard their leader.
        if (branchPeer !== undefined && showsQuorum(branchPeer))
          this.pause.begin(branchPeer.term - 1, context.rpc.deadlines.lastMs);
        this.#onLifted();
      },
    });
    this.#renewal = new IdentityRenewal(context);
    this.#adoption = new Adoption(context, handshakes, own, this.#fence);
    this.#rejoinWatch = new RejoinWatch(context, handshakes, (urls) => lostDisk.rejoin(urls));
  }

  /** Names this process on each of its Raft connections. */
  get runId(): string {
    return this.#own.runId;
  }

  /** Why this member neither votes nor acknowledges now. */
  get fence(): Fence | undefined {
    return this.#fence.current ?? (this.branches.isStopped ? stoppedFence : undefined);
  }

  /** Number of times that this process was fenced. */
  get fencedCount(): number {
    return this.#fence.count;
  }

  /** Whether a report of this member's removal must wait, because `--rejoin` may find a successor at its address. */
  get mayHaveSuccessor(): boolean {
    return this.#rejoinWatch.mayHaveSuccessor;
  }

  get mayVote(): boolean {
    return this.#phase === "running" && !this.#fence.isUp && this.branches.allowsVotes;
  }

  /** Raft asks this before each vote and pre-vote, also for itself. */
  allowsVote(term: Term, lastIndex: LogIndex, lastTerm: Term): boolean {
    if (!this.mayVote || this.pause.isOn) return false;
    this.#assertUnfenced();
    return this.#fence.allowsVote(term, { term: lastTerm, index: lastIndex });
  }

  /** Asserts that the identity record has no fence. A member may take part in Raft only if its next start could too. */
  #assertUnfenced(): void {
    const { copy, isStopped, loss } = this.#context.storage.identity.record;
    invariant(loss?.isFenced !== true, "a member whose disk is lost takes part in Raft");
    invariant(copy === undefined, "a copy without a floor takes part in Raft");
    invariant(isStopped !== true, "a member that has stopped serving takes part in Raft");
  }

  /** Tells whether a voter is known to have no chance in the first election after a start. */
  isBehind(id: MemberId): boolean {
    const handshake = id === this.#context.localId ? this.#own.for() : this.#handshakes.find(id)?.handshake;
    return handshake !== undefined && !this.#fence.allowsLog({ term: handshake.lastTerm, index: handshake.lastIndex });
  }

  peer(id: MemberId): PeerFacts {
    const peer = this.#handshakes.find(id);
    if (peer === undefined)
      return {
        trust: "unknown",
        fence: undefined,
        hasConflict: false,
        handshake: undefined,
        heardMs: 0,
        startsMs: [],
      };
    const { handshake, startsMs } = peer;
    const trust = peer.isFenced ? "fenced" : handshake !== undefined ? "trusted" : peer.runsEtcd ? "etcd" : "unknown";
    const heardMs = peer.wasHeard ? this.#context.clock.nowMs() : peer.heardMs;
    return {
      trust,
      fence: fenceOf(peer),
      hasConflict: peer.conflict !== undefined || peer.hasStartedEmpty,
      handshake,
      heardMs,
      startsMs,
    };
  }

  /** Exchanges handshakes with a member over a new connection. Another member may answer at its URLs. */
  async call(id: MemberId): Promise<HandshakeResult> {
    await this.#applied;
    return await this.#handshakes.call(id, { over: "new" });
  }

  /** Exchanges handshakes with the process at `urls` over a new connection. @param id the member that is there. */
  async exchangeHandshakes(urls: readonly string[], wait?: RpcTimeout, id?: MemberId): Promise<HandshakeResult> {
    await this.#applied;
    return await this.#handshakes.exchangeHandshakes(urls, { ...wait, over: "new" }, id);
  }

  /** See `Branch.seedPeers`. */
  setSeedPeers(urls: readonly string[]): void {
    this.#own.seedPeers = urls;
  }

  /** Tells whether the member at `urls` may end this one by reporting its removal. Another branch may not. */
  async mayReportRemoval(urls: readonly string[]): Promise<boolean> {
    const result = await this.exchangeHandshakes(urls);
    if (result.kind !== "handshake") return result.kind === "unimplemented";
    const own = this.#own.for();
    const { handshake } = result;
    // The peer must know of the removal. A missing member proves nothing, because the peer may be an older copy.
    if (this.branches.onHandshake(handshake) || handshake.receiver?.membership !== "removed") return false;
    return !(runsStart(own) && haveDiverged(own, handshake) && hasDivergentWrites(own, handshake));
  }

  /** Returns this member's handshake, also after the stop. */
  lastHandshake(): Handshake {
    return this.#own.for();
  }

  /** Returns this member's handshake. Undefined if this member has stopped before. */
  async handshake(): Promise<Handshake | undefined> {
    await this.#applied;
    return this.#phase === "stopped" ? undefined : this.#own.for();
  }

  /** Takes the handshake of a caller, and returns that of this member. Undefined if this member has stopped before. */
  async answer(handshake: Handshake): Promise<Handshake | undefined> {
    await this.#applied;
    return this.#phase === "stopped" ? undefined : this.#handshakes.answer(handshake);
  }

  /** Decides about a message of another member. @param runId of its connection. */
  check(message: Message, runId: string | undefined): GateDecision {
    if (this.#phase === "applying") return "hold";
    // The reports of the others decide which leader may be followed.
    if (this.#phase === "asking" && !this.#fence.isUp) return "hold";
    const decision = this.#gate.check(message, runId);
    if (decision !== "pass") return decision;
    if (this.branches.isStopped || !this.pause.lets(message)) return "drop";
    if (this.#fence.isUp) {
      this.#fence.onMessage(message);
      return "drop";
    }
    this.#assertUnfenced();
    return "pass";
  }

  hold(held: HeldMessage): void {
    this.#gate.hold(held);
  }

  /** Call this at the start, and whenever entries were applied. */
  onApplied(index: LogIndex): void {
    if (this.#phase !== "applying" || index < this.#startCommit) return;
    const { options, tasks } = this.#context;
    this.#phase = "asking";
    this.#handshakes.isRunning = true;
    this.branches.isRunning = true;
    this.#onApplied();
    this.#fence.start();
    for (const id of this.#handshakes.urls.keys()) this.#handshakes.want(id);
    for (const urls of this.#lostDisk.witnesses) this.#askWitness(urls);
    this.#timer = tasks.after(options.electionMs, () => this.#run());
    this.#onProgress();
  }

  /** Greets a peer that has stopped this member before, so that the peer can stop it again before it serves. */
  #askWitness(urls: readonly string[]): void {
    this.#witnessesLeft += 1;
    this.#handshakes
      .exchangeHandshakes(urls)
      .then(() => {
        this.#witnessesLeft -= 1;
        this.#onProgress();
      })
      .catch((error: unknown) => this.#context.fail(error));
  }

  #onProgress(): void {
    if (this.#phase === "stopped") return;
    const refused = this.#handshakes.all().filter(({ conflict, outdated }) => (conflict ?? outdated) !== undefined);
    this.#link.blocked = new Set(refused.map(({ id }) => id));
    if (this.#phase === "asking" && this.#witnessesLeft === 0 && this.#hasAsked()) this.#run();
    this.#fence.reconcile();
    this.#gate.release();
  }

  #hasAsked(): boolean {
    const { localId, membership, storage } = this.#context;
    const isTried = (id: MemberId): boolean => id === localId || this.#handshakes.find(id)?.wasTried === true;
    // A learner that has run may be a voter by now, if this directory is old.
    const asked = membership.list().filter(({ id, isLearner }) => !isLearner || hasPublished(storage.stateMachine, id));
    // The only voter cannot call the members that have joined since, so it waits for their calls.
    const callers = asked.length === 1 ? laterMembers(this.#context) : [];
    return storage.identity.isFirstRun || [...asked.map(({ id }) => id), ...callers].every(isTried);
  }

  #run(): void {
    if (this.#phase !== "asking") return;
    this.#phase = "running";
    this.#timer?.cancel();
    this.#gate.release();
    if (this.mayVote) this.#listener.onMayVote();
  }

  #onLifted(): void {
    // The others count this member again when they have its new handshake.
    for (const id of this.#handshakes.urls.keys()) this.#handshakes.want(id);
    if (this.mayVote) this.#listener.onMayVote();
    this.#context.schedule();
  }

  #onHandshake(peer: PeerState, handshake: Handshake, report: "no" | "first" | "later"): void {
    const { cloneGuard, options, storage } = this.#context;
    if (peer.conflict !== undefined) return this.#onConflict(peer);
    // The machine of another branch may have joined this one.
    if (!this.branches.isIdle) this.branches.onHandshake(handshake);
    if (handshake.receiver?.peerUrls.some((url) => options.advertisePeerUrls.includes(url)) === true)
      cloneGuard.onConfirmingPeer(handshake);
    this.#fence.onKnownDisk(handshake.receiver?.disk);
    const isSuperseded = supersedes(handshake.receiver?.disk, storage.identity.record.disk);
    if (isSuperseded || handshake.receiver?.membership === "removed") this.#conflicts.reconcile();
    if (report !== "no") this.#fence.onReport(handshake, report === "first", storage.identity.isFirstRun);
  }

  #onConflict(peer: PeerState): void {
    this.#link.blocked = new Set([...this.#link.blocked, peer.id]);
    if (peer.handshake === undefined || !this.branches.onHandshake(peer.handshake)) this.#conflicts.reconcile();
  }

  /** Called when a process has refused to start as the member `id`, because its directory is empty. */
  onEmptyStart(id: MemberId): void {
    const peer = this.#handshakes.find(id);
    // Otherwise the member runs, and the process was a second one.
    if (peer === undefined || peer.hasStartedEmpty || this.#link.transport.activeSince(id) > 0) return;
    peer.hasStartedEmpty = true;
    this.#context.logger.log("warn", "a member has lost its data, and has refused to start", {
      member: labelsOf(this.#context, [id]),
      advice: "start it with its old data directory, or with --rejoin while the other members have a quorum",
    });
  }

  onLeadChanged(lead: MemberId): void {
    if (lead !== noMember) this.#fence.onLeader();
    this.branches.pollNow();
  }

  /** Called when all ports of a member are closed. */
  onGone(id: MemberId): void {
    const { lead, localId } = this.#context;
    this.#fence.onGone(id);
    if (this.#phase === "running") this.#renewal.reconcile();
    // The voters with lower IDs campaign first. Fetch their handshakes now, so that the election does not wait.
    if (id === lead)
      for (const other of this.#handshakes.urls.keys())
        if (other !== id && other < localId) this.#handshakes.want(other);
  }

  onTick(): void {
    this.#gate.onTick();
    if (this.#phase === "applying") return;
    this.#handshakes.onTick();
    this.#renewal.reconcile();
    this.#fence.onKnownDisk(publishedDisk(this.#context.storage.stateMachine, this.#context.localId));
    this.#fence.reconcile();
    this.#adoption.reconcile();
    this.#rejoinWatch.onTick();
    this.branches.onTick();
    this.#lostDisk.onTick();
    this.#conflicts.onTick();
  }

  stop(): void {
    this.#phase = "stopped";
    this.#handshakes.isRunning = false;
    this.branches.isRunning = false;
    this.#onApplied();
  }
}
