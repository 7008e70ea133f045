import type { MemoryPool } from "@quorate/base";
import { RawNode } from "@quorate/raft";
import { RequestIds, type Storage } from "@quorate/datadir";
import { Applier } from "./applying/applier.ts";
import { AttributePublisher } from "./controllers/publishing/attribute-publisher.ts";
import { AddressChange } from "./controllers/addresses/address-change.ts";
import { BlockedMachines } from "./controllers/joining/blocked-machines.ts";
import { FlagComparison } from "./controllers/addresses/flag-comparison.ts";
import { recordRestoredUrl } from "./controllers/addresses/restored-url.ts";
import { ChangeQueue } from "./membership/3-proposal/change-queue.ts";
import { MembershipChanges } from "./membership/1-request/changes.ts";
import { ClusterVersionMonitor } from "./controllers/versions/cluster-version-monitor.ts";
import { DowngradeMonitor } from "./controllers/versions/downgrade-monitor.ts";
import { RunningContext } from "./context.ts";
import { EarlyElection } from "./elections/early-election.ts";
import { ElectionTracker } from "./elections/election-tracker.ts";
import { FirstElection } from "./elections/first-election.ts";
import { RejoinHandler } from "./controllers/joining/rejoin-handler.ts";
import type { SelfStop } from "./stop-reason.ts";
import { LeaderMonitor } from "./elections/leader-monitor.ts";
import { Leadership } from "./elections/leadership.ts";
import { LeaseRequests } from "./leases/lease-requests.ts";
import { Lessor } from "./leases/lessor.ts";
import { SeedPeerWatch } from "./controllers/seed-peers/seed-peer-watch.ts";
import { RecoveryHandler } from "./controllers/recovery/recovery-handler.ts";
import { WalWriter } from "./applying/wal-writer.ts";
import { Loop, type LoopParts } from "./loop/loop.ts";
import { OperationRequestHandler } from "./controllers/operations/request-handler.ts";
import { OperationDriver } from "./controllers/operations/driver.ts";
import { LeaderLog } from "./controllers/operations/leader-log.ts";
import { MemberOperations } from "./controllers/operations/operations.ts";
import type { MemberOptions, MemberPorts, PeerLink } from "./options.ts";
import { ExtensionStateController } from "./controllers/publishing/extension-state-controller.ts";
import { PeerUpdater } from "./membership/4-effect/peer-updater.ts";
import { ClusterSettings } from "./controllers/policy/cluster-settings.ts";
import { Policy } from "./controllers/policy/policy.ts";
import { VoteTransfer } from "./controllers/policy/vote-transfer.ts";
import { Isolation } from "./requests/isolation.ts";
import { ProposalErrors } from "./requests/proposal-errors.ts";
import { raftEventLogger } from "./elections/raft-events.ts";
import { raftConfig } from "./raft-config.ts";
import { Readiness } from "./membership/facts/readiness.ts";
import { Requests } from "./requests/requests.ts";
import { SelfRemoval, type SelfRemovalListener } from "./membership/4-effect/self-removal.ts";
import { UnreachedNewcomer } from "./membership/facts/unreached-newcomer.ts";
import { VoterPromoter } from "./membership/1-request/voter-promoter.ts";
import { Snapshots } from "./snapshots/snapshots.ts";
import { SpaceController } from "./controllers/space/space-controller.ts";

/** Callbacks of the parts to their member. */
export interface PartsListener extends SelfRemovalListener {
  onFatal(error: unknown): void;
  /** The member is about to be removed. Resolves when it has no open requests of clients. */
  onLeaving(): Promise<void>;
  onSelfStop(reason: SelfStop): void;
}

/** Creates the parts of one member and connects them. Nothing runs until the first turn of the loop. */
export class MemberParts implements LoopParts {
  readonly context: RunningContext;
  readonly requests: Requests;
  readonly changes: ChangeQueue;
  readonly changeRequests: MembershipChanges;
  readonly readiness: Readiness;
  readonly promoter: VoterPromoter;
  readonly unreached: UnreachedNewcomer;
  readonly driver: OperationDriver;
  readonly operations: MemberOperations;
  readonly policy: Policy;
  readonly voteTransfer: VoteTransfer;
  readonly settings: ClusterSettings;
  readonly addressChange: AddressChange;
  /** Compares the command line with the cluster. */
  readonly commandLine: FlagComparison | SeedPeerWatch;
  readonly recovery: RecoveryHandler;
  readonly rejoinHandler: RejoinHandler;
  readonly blocked: BlockedMachines;
  readonly applier: Applier;
  readonly snapshots: Snapshots;
  readonly space: SpaceController;
  readonly leaders: LeaderMonitor;
  readonly leadership: Leadership;
  readonly earlyElection: EarlyElection;
  readonly election: ElectionTracker;
  readonly isolation: Isolation;
  readonly firstElection: FirstElection;
  readonly lessor: Lessor;
  readonly leases: LeaseRequests;
  readonly peers: PeerUpdater;
  readonly extensionState: ExtensionStateController;
  readonly publisher: AttributePublisher;
  readonly clusterVersion: ClusterVersionMonitor;
  readonly downgrade: DowngradeMonitor;
  readonly selfRemoval: SelfRemoval;
  readonly writer: WalWriter;
  readonly loop: Loop;

  constructor(
    options: MemberOptions,
    ports: MemberPorts,
    storage: Storage,
    link: PeerLink,
    pool: MemoryPool,
    listener: PartsListener,
  ) {
    const config = raftConfig(options, storage.memberId, ports, {
      onEvent: raftEventLogger(storage.memberId, ports),
      snapshot: (to) => this.snapshots.forFollower(to),
      storedEntries: (to, first) => this.snapshots.catchUps.storedEntries(to, first),
      allowsVote: (term, lastIndex, lastTerm) => this.context.identity.allowsVote(term, lastIndex, lastTerm),
    });
    const context = new RunningContext(
      {
        options,
        ports,
        storage,
        link,
        node: new RawNode(config, storage.initial),
        ids: new RequestIds(storage.memberId, ports.clock.wallMs()),
        requestTimeoutMs: 5000 + 2 * options.electionMs,
        drainClients: () => listener.onLeaving(),
      },
      (error) => listener.onFatal(error),
      {
        onMayVote: () => {
          this.firstElection.campaignIfOnlyVoter();
          this.loop.schedule();
        },
        onSelfStop: (reason) => listener.onSelfStop(reason),
      },
    );
    this.context = context;
    this.readiness = new Readiness(context, (id) => this.snapshots.catchUps.reportOn(id));
    this.leadership = new Leadership(context, (id) => this.readiness.isHealthy(id));
    this.leaders = new LeaderMonitor(context);
    this.requests = new Requests(context, new ProposalErrors(context, this.leaders), () => this.applier.applied);
    this.changes = new ChangeQueue(context);
    const changeParts = { queue: this.changes, requests: this.requests, leadership: this.leadership };
    this.changeRequests = new MembershipChanges(context, changeParts, this.readiness);
    this.rejoinHandler = new RejoinHandler(context, this.changeRequests, this.requests, this.leadership);
    this.blocked = new BlockedMachines(ports.clock);
    this.promoter = new VoterPromoter(context, this.changeRequests, this.readiness);
    this.unreached = new UnreachedNewcomer(context, this.requests);
    this.applier = new Applier(context, this);
    this.snapshots = new Snapshots(context, this.applier, this.requests.proposals, pool);
    const log = new LeaderLog(context, this.applier, this.requests);
    this.driver = new OperationDriver(context, log, this.readiness, this.leadership);
    const { driver, leadership, readiness, rejoinHandler, snapshots } = this;
    const requestHandler = new OperationRequestHandler(context, {
      driver,
      log,
      readiness,
      catchUps: snapshots.catchUps,
    });
    this.operations = new MemberOperations(context, { driver, log, requestHandler, leadership }, this.requests);
    this.policy = new Policy(context, { driver, readiness, requestHandler, rejoinHandler, requests: this.requests });
    this.voteTransfer = new VoteTransfer(context, this.policy);
    this.settings = new ClusterSettings(context, this.requests, this.leadership);
    this.earlyElection = new EarlyElection(context);
    this.election = new ElectionTracker(context);
    this.isolation = new Isolation(context, this.election, this.requests);
    this.firstElection = new FirstElection(
      context,
      {
        isCaughtUp: () => this.applier.applied >= context.node.commit && context.identity.mayVote,
        isBehind: (id) => context.identity.isBehind(id),
        tick: () => this.loop.tick(),
      },
      this.earlyElection,
    );
    this.space = new SpaceController(context, ports, this.requests);
    this.lessor = new Lessor(context, this.requests);
    this.leases = new LeaseRequests(context, this.lessor, this.requests, this.leadership, this.isolation);
    this.peers = new PeerUpdater(context);
    this.addressChange = new AddressChange(context, this.changeRequests, this.peers);
    const onStop = (reason: SelfStop): void => listener.onSelfStop(reason);
    this.commandLine =
      ports.mode.kind === "start"
        ? new SeedPeerWatch(context, ports.mode.peers, this.addressChange, onStop)
        : new FlagComparison(context);
    this.recovery = new RecoveryHandler(context, this.requests, onStop);
    this.extensionState = new ExtensionStateController(context, this.requests);
    this.publisher = new AttributePublisher(
      context,
      this.requests,
      this.leadership,
      () => this.extensionState.extensionChange(),
      // `quorate start` records its address through `SeedPeerWatch`.
      async () => (ports.mode.kind === "start" ? undefined : await recordRestoredUrl(context, this.changeRequests)),
    );
    this.clusterVersion = new ClusterVersionMonitor(context, this.requests);
    this.downgrade = new DowngradeMonitor(context, this.requests);
    this.selfRemoval = new SelfRemoval(context, listener);
    this.writer = new WalWriter(context, (token, messages) => this.loop.onDurable(token, messages));
    this.loop = new Loop(this);
  }
}
