import { KvError } from "@quorate/api";
import { type LogIndex, type MemberId, noMember } from "@quorate/base";
import { type Entry, isConfChange, type Message, MessageType, type Ready, type Snapshot } from "@quorate/raft";
import type { Applier } from "../applying/applier.ts";
import type { ChangeQueue } from "../membership/3-proposal/change-queue.ts";
import type { RunningContext } from "../context.ts";
import type { ElectionTracker } from "../elections/election-tracker.ts";
import type { Effect } from "../applying/effects.ts";
import type { FirstElection } from "../elections/first-election.ts";
import { ForwardedChanges } from "../membership/3-proposal/forwarded-changes.ts";
import { ForwardedProposals } from "../requests/forwarded-proposals.ts";
import type { LeaderMonitor } from "../elections/leader-monitor.ts";
import type { Leadership } from "../elections/leadership.ts";
import type { Lessor } from "../leases/lessor.ts";
import type { WalWriter } from "../applying/wal-writer.ts";
import type { PeerUpdater } from "../membership/4-effect/peer-updater.ts";
import type { Requests } from "../requests/requests.ts";
import type { SelfRemoval } from "../membership/4-effect/self-removal.ts";
import { SnapshotInstall } from "../snapshots/snapshot-install.ts";
import type { Snapshots } from "../snapshots/snapshots.ts";

/** The parts of the member that the loop uses. */
export interface LoopParts {
  readonly context: RunningContext;
  readonly requests: Requests;
  readonly writer: WalWriter;
  readonly applier: Applier;
  readonly snapshots: Snapshots;
  readonly changes: ChangeQueue;
  readonly clusterVersion: { check(): void; onApplied(): void };
  readonly election: ElectionTracker;
  readonly firstElection: FirstElection;
  readonly leaders: LeaderMonitor;
  readonly leadership: Leadership;
  readonly lessor: Lessor;
  readonly driver: { onApplied(): void };
  readonly peers: PeerUpdater;
  readonly selfRemoval: SelfRemoval;
}

/** Maximum number of outputs of Raft that one turn handles. */
const readiesPerTurn = 8;
/** Maximum of the proposals of one turn, or one larger one. After an election, hundreds of megabytes can wait. */
const proposedMax = { bytes: 4 * 1024 * 1024, count: 4096 } as const;
/** Proposals wait this number of election timeouts for a leader that cannot be reached. */
const unreachableElections = 2;

/**
 * The loop that owns the Raft state of a member. Each input requests a turn. The turn handles all inputs together:
 *
 * ```
 *   proposals, reads ─► Raft ─► messages, log ─► committed entries ─► applier ─► effects
 * ```
 */
export class Loop {
  readonly #parts: LoopParts;
  readonly forwarded: ForwardedProposals;
  #isScheduled = false;
  #isStopped = false;
  #install: SnapshotInstall | undefined;
  /** A newer snapshot that arrived during the installation of another one. */
  #nextSnapshot: { readonly ready: Ready; readonly snapshot: Snapshot } | undefined;
  #installed: Promise<void> = Promise.resolve();
  /** The indexes of snapshots that arrived during an installation. */
  readonly #arrived: Set<LogIndex> = new Set();

  constructor(parts: LoopParts) {
    this.#parts = parts;
    const changeParts = { queue: parts.changes, requests: parts.requests, leadership: parts.leadership };
    const changes = new ForwardedChanges(parts.context, changeParts);
    const { node, clock, options } = parts.context;
    const allows = (entry: Entry, from: MemberId): boolean => changes.allows(entry, from);
    this.forwarded = new ForwardedProposals(node, clock, options.electionMs, allows, options.memory.forwardedProposals);
    parts.context.schedule = () => this.schedule();
  }

  get isInstalling(): boolean {
    return this.#install !== undefined;
  }

  /** Requests a turn. Does nothing if one is already scheduled. */
  schedule(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#parts.context.clock.nextTurn(this.#turn);
  }

  stop(): void {
    this.#isStopped = true;
    this.#install?.stop();
  }

  /** Resolves when no snapshot is being installed. Call `stop` before. */
  settled(): Promise<void> {
    return this.#installed;
  }

  tick(): void {
    if (this.#isStopped) return;
    this.#guard(() => this.#parts.context.node.tick());
    this.schedule();
  }

  step(message: Message): void {
    if (this.#isStopped) return;
    this.#guard(() => {
      if (!this.forwarded.take(message)) this.#parts.context.node.step(message);
    });
    this.schedule();
  }

  /** Removes the received database of the snapshot at `index` if Raft has ignored the snapshot. */
  removeUnused(index: LogIndex): void {
    // An installation still needs its database when Raft has accepted a newer snapshot. So look again at its end.
    if (this.isInstalling) this.#arrived.add(index);
    else if (this.#parts.context.node.pendingSnapshotIndex !== index) this.#parts.snapshots.removeUnused(index);
  }

  /** Runs `action`. If it throws, the member stops. */
  #guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    this.#parts.context.fail(error);
  }

  #hasReady(): boolean {
    return this.#install?.isRecording !== true && this.#parts.context.node.hasReady();
  }

  readonly #turn = (): void => {
    this.#isScheduled = false;
    if (this.#isStopped) return;
    this.#guard(() => {
      const { context, applier } = this.#parts;
      if (this.forwarded.release()) this.schedule();
      this.#propose();
      this.#askReads();
      for (let i = 0; i < readiesPerTurn && this.#hasReady(); i++) this.#handle(context.node.ready());
      const hasMore = applier.run();
      for (const effect of applier.takeEffects()) this.#dispatch(effect);
      if (hasMore || this.#hasReady()) this.schedule();
    });
  };

  /** Passes a change of state to the parts of the member that must know about it. */
  #dispatch(effect: Effect): void {
    const { context, requests, applier, changes, firstElection, leadership, lessor, peers, selfRemoval } = this.#parts;
    const { localId, node, storage } = context;
    switch (effect.kind) {
      case "leaderChanged":
        context.lead = effect.lead;
        context.identity.onLeadChanged(effect.lead);
        requests.reads.onLeadChanged(effect.lead);
        this.#parts.leaders.onLeadChanged(effect.lead, node.term);
        leadership.onLeadChanged(effect.lead);
        this.#parts.election.onLeadChanged(effect.lead);
        if (effect.lead !== localId) lessor.demote();
        return;
      case "leaderEntryApplied":
        requests.proposals.repeatBefore(effect.term);
        changes.repeatBefore(effect.term);
        this.schedule();
        if (context.lead !== localId || effect.term !== node.term) return;
        lessor.promote(effect.term);
        this.#parts.clusterVersion.check();
        return;
      case "membersChanged":
        peers.onChange(effect.change);
        if (effect.change.kind !== "removed" || effect.change.id !== localId) return;
        selfRemoval.begin(effect.index <= storage.initial.hardState.commit);
        return;
      case "jointEntryApplied":
        this.#parts.snapshots.jointGuard.onApplied(effect.index);
        return;
      case "applied":
        node.onApplied(effect.index);
        context.identity.onApplied(effect.index);
        firstElection.campaignIfOnlyVoter();
        requests.reads.onApplied(effect.index);
        storage.startCompaction();
        this.#parts.snapshots.onApplied(effect.index);
        this.#parts.driver.onApplied();
        this.#parts.clusterVersion.onApplied();
        return;
      case "stateReplaced":
        peers.replacePeers();
        requests.proposals.failUpTo(effect.lastIncluded, () => requests.errors.unknownAfterSnapshot());
        changes.onStateReplaced();
        requests.reads.onApplied(applier.applied);
        if (context.membership.isRemoved(localId)) selfRemoval.begin(false);
        return;
    }
  }

  #propose(): void {
    const { context, requests } = this.#parts;
    const { node } = context;
    const { proposals } = requests;
    proposals.failOtherTerms(node.role === "leader" ? node.term : 0);
    // Without a leader, proposals wait until there is one or until they time out.
    if (proposals.queuedCount === 0 || node.lead === noMember || this.#waitsForReachableLeader()) return;
    proposals.failAbandoned();
    const some = proposals.queuedData(proposedMax);
    if (some.length === 0) return;
    const result = node.propose(some);
    if (result.kind === "accepted") {
      proposals.markProposed(node.term, some.length);
      if (proposals.queuedCount > 0) this.schedule();
      return;
    }
    // They wait for the next leader.
    if (result.reason === "noLeader" || result.reason === "transferring") return;
    proposals.failQueued(new KvError("raftProposalDropped"));
  }

  /**
   * Whether proposals must wait because the leader is disconnected or silent. A forwarded proposal would probably be lost,
   * with an unknown outcome. One that stays here can still go to another member.
   */
  #waitsForReachableLeader(): boolean {
    const { clock, identity, node, link, options } = this.#parts.context;
    if (node.lead === node.id) return false;
    const isSilent = clock.nowMs() - identity.peer(node.lead).heardMs > options.electionMs / 2;
    const waitingMs = this.#parts.requests.proposals.queuedForMs();
    return (isSilent || link.activeSince(node.lead) === 0) && waitingMs < unreachableElections * options.electionMs;
  }

  #askReads(): void {
    const { context, requests } = this.#parts;
    const { lead, link, node } = context;
    requests.reads.ask(lead, link.activeSince(lead), (readContext) => node.readIndex(readContext));
  }

  #handle(ready: Ready): void {
    const { context, requests, applier, writer } = this.#parts;
    if (ready.softState !== undefined && ready.softState.lead !== context.lead) {
      this.#dispatch({ kind: "leaderChanged", lead: ready.softState.lead });
      this.schedule();
    }
    if (ready.readStates.length > 0) {
      requests.reads.onConfirmed(ready.readStates, applier.applied);
      if (requests.reads.wantsToAsk) this.schedule();
    }
    this.#parts.snapshots.jointGuard.onAppended(ready.entries);
    this.#send(ready.messages);
    if (ready.snapshot !== undefined) {
      this.#startInstall(ready, ready.snapshot);
      return;
    }
    if (ready.token > 0) writer.append(ready);
    if (ready.committedEntries.length === 0) return;
    applier.queue(ready.committedEntries);
    if (ready.committedEntries.some(isConfChange)) this.#pauseUntilCommitIsDurable();
  }

  /**
   * Delays the application of a change of members until the commit index is durable. A removed member stops when the
   * others have applied its removal. If they forgot after a power cut that the removal is committed, they could need
   * the removed member for a quorum.
   */
  #pauseUntilCommitIsDurable(): void {
    const { applier, writer } = this.#parts;
    applier.pause();
    writer.whenSynced(() => {
      applier.resume();
      this.schedule();
    });
  }

  /**
   * Returns the messages to send now. Drops those to removed members. Snapshots are sent with their databases instead.
   */
  #outgoing(messages: readonly Message[]): readonly Message[] {
    const { membership } = this.#parts.context;
    const { snapshots } = this.#parts;
    let isPlain = !snapshots.jointGuard.isActive;
    for (const message of messages) {
      if (message.type === MessageType.snap || membership.isRemoved(message.to)) isPlain = false;
    }
    if (isPlain) return messages;
    const left: Message[] = [];
    for (const message of messages) {
      if (membership.isRemoved(message.to)) continue;
      if (message.type === MessageType.snap) snapshots.send(message);
      else if (snapshots.jointGuard.allows(message)) left.push(message);
      else this.#withhold(message);
    }
    return left;
  }

  #withhold({ to }: Message): void {
    const { context, snapshots } = this.#parts;
    context.node.reportUnreachable(to);
    // Otherwise its handshake is still on its way.
    if (context.identity.peer(to).trust !== "unknown") snapshots.dropJointEntries();
  }

  #startInstall(ready: Ready, snapshot: Snapshot): void {
    if (this.#install !== undefined) {
      this.#install.isRecording = true;
      this.#nextSnapshot = { ready, snapshot };
      return;
    }
    const { applier } = this.#parts;
    const install = new SnapshotInstall(this.#parts, ready, snapshot);
    this.#install = install;
    applier.pause();
    this.#installed = install.run().then(
      (effect) => {
        applier.resume();
        if (!this.#isStopped) this.#endInstall(install, effect);
      },
      (error: unknown) => this.#fail(error),
    );
  }

  #endInstall({ delayed }: SnapshotInstall, effect: Effect): void {
    this.#install = undefined;
    this.#guard(() => {
      this.#dispatch(effect);
      for (const { token, messages } of delayed) this.#release(token, messages);
      const next = this.#nextSnapshot;
      this.#nextSnapshot = undefined;
      if (next !== undefined) this.#startInstall(next.ready, next.snapshot);
      const arrived = [...this.#arrived];
      this.#arrived.clear();
      for (const index of arrived) this.removeUnused(index);
    });
    this.schedule();
  }

  /** Called when a batch of the WAL is durable. Sends its messages, and tells Raft. */
  onDurable(token: number, messages: readonly Message[]): void {
    if (this.#isStopped) return;
    this.#guard(() => {
      if (this.#install?.delay(token, messages, this.#send) !== true) this.#release(token, messages);
    });
    this.schedule();
  }

  #release(token: number, messages: readonly Message[]): void {
    this.#send(messages);
    this.#parts.context.node.onAppended(token);
  }

  readonly #send = (messages: readonly Message[]): void => {
    if (messages.length > 0) this.#parts.context.link.send(this.#outgoing(messages));
  };
}
