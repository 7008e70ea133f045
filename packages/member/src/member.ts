import { type AuthorsResponse, KvError, type LeaderLoss, type Transfer } from "@quorate/api";
import {
  type Clock,
  type ClusterId,
  type DatabaseSink,
  type LeaseId,
  type LogIndex,
  type MemberId,
  MemoryBudget,
  MemoryPool,
  type MemorySizes,
  type Scheduler,
  type Term,
  toLeaseId,
  type SnapshotFailure,
} from "@quorate/base";
import type { Message, MessageChannel, RaftStatus } from "@quorate/raft";
import { encodeMemberJson, type ApplyResult, reportedVersion, type Requester, type StateMachine } from "@quorate/state";
import { WatchHub } from "@quorate/watch";
import { isPendingVoter, isSpareWith, listedForPeers, type Storage } from "@quorate/datadir";
import type { CloneGuard } from "./peer-rpc/clone-guard.ts";
import type { MemberOptions, MemberPorts, PeerCaller, PeerLink } from "./options.ts";
import { shutdownLimits } from "./controllers/policy/shutdown-limits.ts";
import type { ApplyListener } from "./applying/applier.ts";
import type { ElectionTracker } from "./elections/election-tracker.ts";
import type { Leadership } from "./elections/leadership.ts";
import type { Identity } from "./identity/identity.ts";
import type { LeaseRequests } from "./leases/lease-requests.ts";
import type { Lessor } from "./leases/lessor.ts";
import type { AttributePublisher } from "./controllers/publishing/attribute-publisher.ts";
import type { BlockedMachines } from "./controllers/joining/blocked-machines.ts";
import type { MembershipChanges } from "./membership/1-request/changes.ts";
import type { CommitTimes } from "./membership/facts/commit-times.ts";
import type { Links } from "./membership/facts/links.ts";
import { checkPeer } from "./controllers/joining/peer-check.ts";
import { answerIdentityCall } from "./messages/answers.ts";
import { IncomingMessages, type MessageRefusal } from "./messages/incoming-messages.ts";
import type { MemberOperations } from "./controllers/operations/operations.ts";
import { MemberParts } from "./parts.ts";
import type { ClusterSettings } from "./controllers/policy/cluster-settings.ts";
import type { Policy } from "./controllers/policy/policy.ts";
import type { Proposer } from "./requests/author.ts";
import type { FeatureCheck } from "./requests/feature-check.ts";
import type { Isolation } from "./requests/isolation.ts";
import type { Waiter } from "./requests/pending-proposals.ts";
import type { ReadWaiter } from "./requests/reads.ts";
import type { MemberListener } from "./listener.ts";
import type { MemberStopReason } from "./stop-reason.ts";

/** One member of a cluster, without network code: Raft, log, state, and changes of members. */
export class Member {
  readonly id: MemberId;
  readonly clusterId: ClusterId;
  readonly options: MemberOptions;
  readonly changes: MembershipChanges;
  readonly operations: MemberOperations;
  readonly policy: Pick<Policy, "status">;
  readonly settings: ClusterSettings;
  readonly commitTimes: Pick<CommitTimes, "after">;
  readonly blocked: Pick<BlockedMachines, "list">;
  readonly links: Links;
  /** Publishes this member's name and client URLs. */
  readonly publisher: AttributePublisher;
  /** Finds out whether all members support a kind of entry. */
  readonly features: FeatureCheck;
  /** Knows the disks and timelines of the members. */
  readonly identity: Identity;
  /** The stored URLs that this member must not call. */
  readonly cloneGuard: Pick<CloneGuard, "blocks">;
  readonly leadership: Leadership;
  readonly election: Pick<ElectionTracker, "isRunning" | "whenOver">;
  readonly isolation: Pick<Isolation, "state" | "ledMs" | "listener">;
  /** Revokes and renews leases while this member is the leader. */
  readonly lessor: Lessor;
  /** Renews leases and returns their remaining time. Forwards these requests to the leader. */
  readonly leases: LeaseRequests;
  /** Sends changes of keys to watchers. */
  readonly watches: WatchHub;
  /** The memory for the calls and the watches of clients. */
  readonly pool: MemoryPool;
  /** The memory of large responses to transactions. The service that sends them counts it. */
  readonly txnResponses: MemoryBudget;
  /** 5 s plus twice the election timeout. */
  readonly requestTimeoutMs: number;
  readonly #storage: Storage;
  readonly #parts: MemberParts;
  readonly #incoming: IncomingMessages;
  readonly #listener: MemberListener;

  /** @param storage must be open. The member closes it. */
  constructor(options: MemberOptions, ports: MemberPorts, storage: Storage, link: PeerLink, listener: MemberListener) {
    this.options = options;
    this.id = storage.memberId;
    this.clusterId = storage.clusterId;
    this.#storage = storage;
    this.#listener = listener;
    this.txnResponses = new MemoryBudget(options.memory.txnResponses);
    this.pool = new MemoryPool(options.memory.pool, options.requestBytesMax);
    const watchMemory = { watches: this.pool.watches, eventBytesMax: options.memory.watchEvents };
    this.watches = new WatchHub(storage.changes, ports.clock, (error) => this.#fatal(error), watchMemory);
    const parts = new MemberParts(options, ports, storage, link, this.pool, {
      onRemoved: () => listener.onRemoved(),
      onRetired: () => this.#retire(),
      onLeaving: () => listener.onLeaving(),
      onDone: (known) => this.#stopItself({ kind: "removed", known }),
      onFatal: (error) => this.#fatal(error),
      onSelfStop: (reason) => this.#stopItself(reason),
    });
    this.#parts = parts;
    this.#incoming = new IncomingMessages(parts, storage, options);
    this.requestTimeoutMs = parts.context.requestTimeoutMs;
    this.changes = parts.changeRequests;
    this.operations = parts.operations;
    this.policy = parts.policy;
    this.settings = parts.settings;
    this.commitTimes = parts.readiness.commits;
    this.blocked = parts.blocked;
    this.links = parts.readiness.links;
    this.identity = parts.context.identity;
    this.cloneGuard = parts.context.cloneGuard;
    this.publisher = parts.publisher;
    this.features = parts.requests.features;
    this.leadership = parts.leadership;
    this.election = parts.election;
    this.isolation = parts.isolation;
    this.lessor = parts.lessor;
    this.leases = parts.leases;
  }

  /** Starts the member. The transport must already accept messages. */
  start(): void {
    const { applier, clusterVersion, downgrade, firstElection, loop, peers, publisher, selfRemoval } = this.#parts;
    const { events } = this.#storage;
    // While the member stops or installs a snapshot, nothing continues a partly applied entry. Then commits must not wait
    // for its end.
    const isApplying = (): boolean => !this.#stopped && !loop.isInstalling;
    events.isInEntry = () => applier.isInEntry && isApplying();
    events.onBeforeCommit = () => applier.finishEntry();
    events.onFailure = (error) => this.#fatal(error);
    events.onCommitted = () => loop.schedule();
    peers.start(this.#storage.remotes);
    this.identity.onApplied(applier.applied);
    this.#parts.commandLine.onTick(false);
    if (this.stateMachine.membership.isRemoved(this.id)) {
      // The other members may still need the vote and the commit index of this member.
      selfRemoval.begin(true);
      this.#retire();
    } else {
      firstElection.campaignIfOnlyVoter();
      if (this.options.initialElectionTickAdvance) firstElection.start();
      publisher.start();
      clusterVersion.start();
      downgrade.start();
      this.#storage.startCompaction();
    }
    this.#startTicks();
    loop.schedule();
  }

  get #stopped(): boolean {
    return this.#parts.context.tasks.isStopped;
  }

  get stateMachine(): StateMachine {
    return this.#storage.stateMachine;
  }

  /** The version of etcd that this member reports, for example `3.6.14`. */
  get version(): string {
    return reportedVersion(this.options.serverVersion, this.stateMachine.membership.clusterVersion);
  }

  get storage(): Storage {
    return this.#storage;
  }

  get clock(): Clock {
    return this.#parts.context.clock;
  }

  get scheduler(): Scheduler {
    return this.#parts.context.scheduler;
  }

  get lead(): MemberId {
    return this.#parts.context.lead;
  }

  get isLeader(): boolean {
    return this.lead === this.id;
  }

  get isLearner(): boolean {
    return this.stateMachine.membership.get(this.id)?.isLearner === true;
  }

  /** A spare or a standby is a learner that serves clients like a follower. */
  get isSpare(): boolean {
    return isSpareWith(this.stateMachine, this.id, this.options.reserve);
  }

  get isPendingVoter(): boolean {
    return isPendingVoter(this.stateMachine, this.id);
  }

  /** False for a learner, unless it is a spare, or an added member that only its closed peer port keeps from its vote. */
  get mayServeClients(): boolean {
    return !this.isLearner || this.isSpare || this.#parts.unreached.serves;
  }

  /** Whether this process has begun to serve clients without its vote, because the leader could not call it. */
  get hasServedUnreached(): boolean {
    return this.#parts.unreached.hasBegun;
  }

  /** Resolves when this member has published its attributes, and has each vote that is due to it and can reach it. */
  async whenReady(): Promise<void> {
    await this.publisher.whenPublished();
    await this.#parts.promoter.whenNotPending(() => this.hasServedUnreached);
    if (!this.hasServedUnreached) await this.#parts.voteTransfer.beforeReady();
  }

  /** Call this before `stop`. Gives the vote of this member to a spare, and its leadership to a voter, if it can. */
  async transferVoteAndLeadership(): Promise<void> {
    const endMs = this.clock.nowMs() + shutdownLimits.graceMs;
    await this.#parts.voteTransfer.beforeStop();
    await this.leadership.transferBeforeStop(Math.max(endMs, this.clock.nowMs() + shutdownLimits.transferMs));
  }

  get applied(): LogIndex {
    return this.#parts.applier.applied;
  }

  get appliedTerm(): Term {
    return this.#parts.applier.appliedTerm;
  }

  get lastIndex(): LogIndex {
    return this.#parts.context.node.lastIndex;
  }

  /** The term of the last entry of the log. */
  get lastTerm(): number {
    const { node } = this.#parts.context;
    return node.termAt(node.lastIndex) ?? 0;
  }

  get committed(): LogIndex {
    return this.#parts.context.node.commit;
  }

  get term(): Term {
    return this.#parts.context.node.term;
  }

  raftStatus(): RaftStatus {
    return this.#parts.context.node.status();
  }

  leaderLosses(): LeaderLoss[] {
    return this.#parts.leaders.losses();
  }

  /** Counters for `/metrics`. */
  counters(): {
    readonly leaderChanges: number;
    readonly proposalsFailed: number;
    readonly lateHeartbeats: number;
    readonly proposalsPending: number;
    readonly readIndexesFailed: number;
    readonly readIndexesSlow: number;
    readonly snapshotsInstalling: number;
  } {
    return {
      leaderChanges: this.#parts.leaders.leaderChanges,
      proposalsFailed: this.#parts.requests.errors.count,
      lateHeartbeats: this.#parts.leaders.lateHeartbeats,
      proposalsPending: this.#parts.requests.proposals.queuedCount + this.#parts.requests.proposals.waitingCount,
      readIndexesFailed: this.#parts.requests.reads.failed,
      readIndexesSlow: this.#parts.requests.reads.slow,
      snapshotsInstalling: this.#parts.loop.isInstalling ? 1 : 0,
    };
  }

  /** Whether this member leads with `compact-near-quota`, and finds enough to compact when it must. */
  get compactionKeepsUp(): boolean {
    return this.#parts.space.compactionKeepsUp;
  }

  /** Returns the bytes that the memory budgets outside the pool use. */
  memoryUsed(): Partial<MemorySizes> {
    const { context, loop, requests } = this.#parts;
    return {
      watchEvents: this.watches.eventBytes,
      txnResponses: this.txnResponses.bytes,
      proposals: requests.proposals.bytes,
      forwardedProposals: loop.forwarded.memory.bytes,
      log: context.node.logBytes,
      authors: this.#parts.applier.authors.bytes,
      ...this.#incoming.memoryUsed(),
      ...this.#storage.backend.memoryUsed(),
    };
  }

  #startTicks(): void {
    const { changes, context, leaders, leadership, lessor, loop, requests, snapshots, writer } = this.#parts;
    // Ticks that are missed because of a long turn are not repeated. They could cause an unnecessary election.
    context.tasks.every(this.options.heartbeatMs, () => {
      this.identity.onTick();
      if (this.#stopped) return;
      leaders.onTick();
      loop.tick();
      this.#parts.election.onTick();
      this.#parts.isolation.onTick();
      requests.expire();
      changes.proposeNext();
      this.#parts.readiness.onTick();
      this.#parts.promoter.onTick();
      this.#parts.unreached.onTick(this.publisher.isPublished);
      this.#parts.rejoinHandler.onTick();
      this.#parts.driver.advance();
      this.#parts.policy.onTick();
      this.#parts.addressChange.onTick(this.publisher.isPublished);
      this.#parts.commandLine.onTick(this.publisher.isPublished);
      if (this.publisher.isPublished) {
        this.#parts.extensionState.onTick();
        this.#parts.space.onTick();
      }
      lessor.tick();
      snapshots.onTick();
      context.storage.backend.onTick();
      leadership.onTick(writer.syncStartedMs);
      this.#listener.onTick();
    });
  }

  /** See `Requests.propose`. */
  propose(kind: number, body: Uint8Array, waiter: Waiter<ApplyResult>, who: Requester, onlyTerm?: Term): void {
    this.#parts.requests.propose(kind, body, waiter, who, onlyTerm);
  }

  /** See `Requests.whenProposed`. */
  whenProposed(kind: number, body: Uint8Array, who: Proposer): Promise<ApplyResult> {
    return this.#parts.requests.whenProposed(kind, body, who);
  }

  /** Tells who made these revisions, as far as this member has received their writes. */
  findAuthors(revisions: readonly number[]): Omit<AuthorsResponse, "header"> {
    return this.#parts.applier.authors.find(this.stateMachine, revisions);
  }

  /** Sets the only listener for applied changes. */
  listen(listener: ApplyListener): void {
    this.#parts.applier.listener = listener;
  }

  /** Waits until this member has applied all entries that were committed at the time of the call. */
  linearizable(waiter: ReadWaiter): void {
    this.#parts.requests.linearizable(waiter);
  }

  whenLinearizable(): Promise<void> {
    return this.#parts.requests.whenLinearizable();
  }

  /** Returns an ascending ID for a new lease. It is positive, and unique unless clients choose their own IDs. */
  newLeaseId(): LeaseId {
    const { ids } = this.#parts.context;
    return toLeaseId(BigInt.asUintN(63, ids.whole(ids.nextSerial())));
  }

  /**
   * Handles a Raft message from another member. Ignores removed members.
   *
   * @param channel posted messages are checked more strictly, because anybody can send them.
   * @param runId of the sender's connection. Undefined for etcd.
   * @returns why the message was refused. Undefined if it was accepted or ignored.
   */
  step(message: Message, channel: MessageChannel = "streamed", runId?: string): MessageRefusal {
    return this.#incoming.step(message, channel, runId);
  }

  /** The same, but a large message is checked in several turns. Only then the result is a promise. */
  receive(message: Message, channel: MessageChannel, runId?: string): MessageRefusal | Promise<MessageRefusal> {
    return this.#incoming.receive(message, channel, runId);
  }

  /** Rejects with a `KvError` unless the running members reach a machine that answers with `token`. */
  checkPeer(urls: readonly string[], token: string): Promise<void> {
    return checkPeer(this.#parts.context, urls, token);
  }

  /** Answers `/quorate/identity`. Undefined if the request is malformed. */
  answerIdentity(body: string, caller: PeerCaller = { kind: "anonymous" }): Promise<string | undefined> {
    return answerIdentityCall(this.#parts, body, caller);
  }

  /** Lets committed entries wait while the responses to earlier ones need much memory. */
  holdEntries(areHeld: boolean): void {
    if (areHeld) this.#parts.applier.pause();
    else {
      this.#parts.applier.resume();
      this.#parts.loop.schedule();
    }
  }

  reportUnreachable(id: MemberId): void {
    if (this.#stopped) return;
    this.#parts.context.node.reportUnreachable(id);
    this.#parts.loop.schedule();
  }

  /** Called when all ports of the member `id` are closed, so that its process has probably ended. */
  reportGone(id: MemberId): void {
    if (this.#stopped) return;
    this.identity.onGone(id);
    this.#parts.earlyElection.onGone(id);
  }

  reportSnapshot(id: MemberId, ok: boolean, failure?: SnapshotFailure): void {
    if (this.#stopped) return;
    this.#parts.snapshots.onSent(id, ok, failure);
    this.#parts.loop.schedule();
  }

  /** Returns how far a member that lags has caught up. Only the leader knows it. */
  transferTo(id: MemberId): Transfer | undefined {
    return this.#parts.snapshots.catchUps.reportOn(id);
  }

  /** The body of `GET /members`. */
  membersJson(): string {
    const members = listedForPeers(this.stateMachine);
    return `${members.length === 0 ? "null" : `[${members.map(encodeMemberJson).join(",")}]`}\n`;
  }

  /**
   * Called when another member reports that this one was removed. If other voters confirm this, it stops as after its own
   * removal entry.
   */
  reportRemoved(): void {
    if (!this.identity.mayHaveSuccessor) this.#parts.selfRemoval.onReported();
  }

  #fatal(error: unknown): void {
    this.#stopItself({ kind: "fatal", error });
  }

  #stopItself(reason: MemberStopReason): void {
    if (this.#stopped) return;
    this.#halt();
    this.#listener.onStop(reason);
  }

  #halt(): void {
    this.#parts.context.tasks.stop();
    this.identity.stop();
    this.#parts.loop.stop();
    this.watches.stop();
    this.#parts.election.end();
    this.#endService();
  }

  #retire(): void {
    this.#parts.changes.onRetired();
    this.#endService();
    this.#listener.onRetired();
  }

  /** Fails all current and later requests of clients. */
  #endService(): void {
    const stopped = new KvError("stopped");
    this.#parts.context.serviceTasks.stop();
    this.lessor.demote();
    this.#parts.requests.stop(stopped);
    this.#parts.changes.stop(stopped);
    this.leadership.stop(stopped);
  }

  /** Checks the internal counters of queues and caches. For tests and simulation. */
  verify(): void {
    this.#parts.requests.proposals.verify();
    this.#storage.verify();
  }

  /** Stops at once without closing files, like a killed process. */
  abandon(): void {
    if (!this.#stopped) this.#halt();
  }

  /** Stops, commits the applied entries to the database, and closes the storage. Idempotent. */
  async stop(): Promise<void> {
    if (!this.#stopped) this.#halt();
    await this.#parts.loop.settled();
    await this.#parts.snapshots.settled();
    await this.#storage.close();
  }

  /** Returns the file for a received database. Write it before the message with the snapshot is handled. */
  receiveDatabase(index: LogIndex): DatabaseSink {
    return this.#parts.snapshots.receive(index);
  }

  get isReceivingSnapshot(): boolean {
    return this.#parts.snapshots.isReceiving;
  }
}
