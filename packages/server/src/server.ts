import { setTimeout as sleep } from "node:timers/promises";
import { LogLimit, type MemberId, type TaskGroup } from "@quorate/base";
import type { ClusterKeyCheck, MemberSetup } from "@quorate/machine";
import { Member, type MemberPorts, type MemberStopReason, shutdownLimits } from "@quorate/member";
import { checkConnection, peerMemory, PeerTransport, statusCaller } from "@quorate/peer";
import { peerConnectionsMax, processors, type ZapLogger } from "@quorate/platform";
import type { ServerConfig } from "@quorate/config";
import { AuditLog } from "./audit/audit-log.ts";
import type { AuditOutput } from "./audit/audit-output.ts";
import { admitHttpAdmin } from "./auth/login.ts";
import { Passwords, startPasswordThread } from "./auth/passwords.ts";
import { Users } from "./auth/users.ts";
import { checkOpenedMember, findOptions, prepareServer, type ServerParts } from "./boot/open-parts.ts";
import type { ServerOverrides } from "./boot/overrides.ts";
import type { OpenStreams } from "./calls/open-streams.ts";
import { Refusals } from "./calls/refusals/refusals.ts";
import { FileLoss } from "./disk/file-loss.ts";
import { MissingFiles } from "./disk/missing-files.ts";
import { StallDetector } from "./disk/stall-detector.ts";
import { Router } from "./endpoints/router.ts";
import { versionJsonOf } from "./endpoints/version-json.ts";
import { type CommonNameRule, JsonGateway } from "./gateway/gateway.ts";
import { ClientListeners } from "./listeners/client-listeners.ts";
import { MemberPeerHost } from "./listeners/peer-host.ts";
import { listenToPeers } from "./listeners/peer-listener.ts";
import { RemovalDrain } from "./listeners/removal-drain.ts";
import { StallDrain } from "./listeners/stall-drain.ts";
import { DiskMetrics } from "./metrics/disk.ts";
import { ServerMetrics } from "./metrics/server-metrics.ts";
import { registerServices } from "./services/register.ts";
import { observedPolicy } from "./status/client-status.ts";
import { logClusterVersion } from "./status/cluster-version-log.ts";
import { StatusMonitor } from "./status/monitor.ts";
import { podArrival } from "./status/pod-arrival.ts";
import { whyNotReady } from "./status/readiness.ts";
import { RefusedClients } from "./status/refused-clients.ts";
import type { SlownessMeter } from "./status/slowness-meter.ts";
import { StallHandler } from "./status/stall-handler.ts";
import { CertificateWatch } from "./tls/certificate-watch.ts";
import type { TlsPolicies } from "./tls/policies.ts";
import { PortAccess } from "./tls/port-access.ts";
import { startBackgroundJobs } from "./background-jobs/background-jobs.ts";

/** Time for the clients of a removed member to receive their last responses. It fails their open calls after 1 s. */
const removedGraceMs = 1500;

const passwordThreadsMax = 4;

/** A running server: one member and its listeners. */
export class QuorateServer {
  readonly member: Member;
  readonly config: ServerConfig;
  readonly #logger: ZapLogger;
  readonly #transport: PeerTransport;
  readonly #listeners: ClientListeners;
  readonly #streams: OpenStreams;
  readonly #drain: RemovalDrain;
  readonly #metrics: ServerMetrics;
  readonly #fileLoss: FileLoss;
  readonly #diskMetrics: DiskMetrics;
  readonly #certificates: CertificateWatch;
  readonly #access: PortAccess;
  readonly #status: StatusMonitor;
  readonly #slowness: SlownessMeter;
  readonly #clusterKeyCheck: ClusterKeyCheck;
  readonly #lateCheck: ServerParts["lateCheck"];
  readonly #users: Users;
  readonly #gateway: JsonGateway | undefined;
  readonly #passwords: Passwords;
  readonly #audit: AuditOutput | undefined;
  #backgroundJobs: TaskGroup | undefined;
  #hasServed = false;
  #isRemoved = false;
  #peerPort: number | undefined;
  /** Settles when a closing member has transferred its vote and its leadership, or has given that up. */
  #transfer: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  private constructor(parts: ServerParts, onStop: (reason: MemberStopReason) => void) {
    const {
      config,
      logger,
      options,
      ports,
      storage,
      tls,
      access,
      dial,
      metrics,
      slowness,
      jwt,
      overrides,
      clusterKeyCheck,
    } = parts;
    this.config = config;
    this.#logger = logger;
    this.#metrics = metrics;
    this.#slowness = slowness;
    this.#access = access;
    this.#clusterKeyCheck = clusterKeyCheck;
    this.#lateCheck = parts.lateCheck;
    this.#audit = overrides.audit;
    const host = new MemberPeerHost({
      memberId: storage.memberId,
      clusterId: storage.clusterId,
      peerUrls: config.initialAdvertisePeerUrls.map((url) => url.text),
      member: () => this.member,
      access,
      metrics,
      versionJson: () => versionJsonOf(this.member, "peer"),
      admitAdmin: (authorization) =>
        admitHttpAdmin(this.#users, this.#passwords, {
          header: (name) => (name === "authorization" ? authorization : undefined),
          peer: { address: "" },
          signal: AbortSignal.timeout(this.member.requestTimeoutMs),
        }),
      statusView: (report) => this.#status.ownView(report),
    });
    this.#transport = new PeerTransport(host, {
      clock: ports.clock,
      scheduler: ports.scheduler,
      logger: new LogLimit(logger.for("rafthttp/transport.go:1"), ports.clock),
      dialTimeoutMs: 1000 + config.electionTimeoutMs,
      onRoundTrip: (peer, ms) => {
        metrics.peers.onRoundTrip(peer, ms);
        slowness.onRoundTrip(peer, ms);
      },
      limits: { connectionsMax: peerConnectionsMax(), ...peerMemory(options.memory) },
      ...dial,
    });
    this.member = new Member(options, ports, storage, metrics.snapshots.watching(this.#transport), {
      onLeaving: () => this.#drain.begin(),
      // A removed member keeps running until the other members know of the removal. Its clients are disconnected at once.
      onRemoved: () => {
        this.#isRemoved = true;
        this.#status.stop();
        this.#listeners.close(removedGraceMs).catch((error: unknown) => onStop({ kind: "fatal", error }));
      },
      onRetired: () => undefined,
      onStop,
      onTick: () => {
        stalls.onTick();
        this.#status.onTick();
      },
    });
    this.#users = new Users(this.member, jwt, config.clientTls.clientCertAuth);
    const threads = Math.min(processors().usable, passwordThreadsMax);
    this.#passwords = new Passwords(
      ports.clock,
      this.member.pool.requests,
      config.bcryptCost,
      threads,
      overrides.startPasswordThread ?? startPasswordThread,
    );
    const detector = new StallDetector(options);
    const files = new MissingFiles(ports.disk, () => [`${config.dataDir}/member/snap/db`, ...storage.wal.openPaths]);
    this.#fileLoss = new FileLoss(files, detector, ports.clock, logger);
    this.#diskMetrics = new DiskMetrics(ports.disk, detector, config, this.#fileLoss);
    this.#status = new StatusMonitor(this.member, {
      logger,
      post: statusCaller(dial),
      activeSince: (id) => this.#transport.activeSince(id),
      dialError: (id) => this.#transport.dialError(id),
      checkConnection: (url, timeoutMs) => checkConnection(url, dial, timeoutMs),
      diskState: () => detector.state,
      slowness: () => slowness.current,
      outdatedKey: () => clusterKeyCheck.reason,
    });
    const stalls = new StallHandler(this.member, {
      detector,
      disk: ports.disk,
      status: this.#status,
      logger,
      turnClientsAway: (explanation) => stallDrain.begin(explanation),
    });
    const arrival = podArrival(options.advertisePeerUrls, this.#status, this.#transport);
    const router = new Router({
      member: this.member,
      logger: new LogLimit(logger, ports.clock),
      health: metrics.health,
      enableV2: config.enableV2,
      cors: config.cors,
      advertisedUrls: config.advertiseClientUrls.map(({ text }) => text),
      hosts: config.hostWhitelist,
      versionJson: () => versionJsonOf(this.member, "client"),
      metricsText: () => this.#metricsText(),
      gateway: () => this.#gateway,
      admitAdmin: (call) => admitHttpAdmin(this.#users, this.#passwords, call),
      notReady: () => this.#whyNotReady(),
      // A Service may publish the address of an added pod only when it is ready. `quorate start` needs it published before.
      notReached: async () => (this.member.hasServedUnreached && config.peers === "" ? undefined : await arrival()),
      stall: () => stalls.refusal,
      writeStall: () => this.#status.writeStall,
      fileLoss: () => this.#fileLoss.whyNoWrites(),
    });
    const { clock, scheduler } = ports;
    this.#certificates = new CertificateWatch(clock, logger, { client: tls.client, peer: tls.peer }, tls.ring);
    const refused = new RefusedClients(clock);
    this.#listeners = new ClientListeners(config, {
      router,
      logger,
      scheduler,
      memory: this.member.pool,
      tls: { ...tls, client: tls.client && observedPolicy(tls.client, refused, this.#certificates.clients) },
      observer: metrics.calls,
    });
    const commonNameRule = (): CommonNameRule => {
      if (tls.ring !== undefined) return "user";
      return config.clientTls.clientCertAuth && this.#users.auth.isEnabled ? "refused" : "ignored";
    };
    this.#gateway = config.enableGrpcGateway
      ? new JsonGateway(this.#listeners.grpc, commonNameRule, config.maxTxnOps)
      : undefined;
    this.#certificates.start();
    this.#streams = this.#register(ports, overrides, tls, refused, onStop);
    this.#drain = new RemovalDrain(this.member, { listeners: this.#listeners, streams: this.#streams, logger });
    const stallDrain = new StallDrain(this.member, { listeners: this.#listeners, streams: this.#streams });
    this.#listeners.onClosing = () => {
      stallDrain.stop();
      this.#drain.stop();
      this.#streams.close();
    };
    logClusterVersion(this.member, config, logger);
  }

  #register(
    { clock, scheduler, random }: MemberPorts,
    { onWrite }: ServerOverrides,
    { ring }: TlsPolicies,
    clients: RefusedClients,
    onStop: (reason: MemberStopReason) => void,
  ): OpenStreams {
    const { grpc } = this.#listeners;
    const { traffic } = this.#metrics.calls;
    const audit = this.#audit && new AuditLog(this.member, this.#audit);
    const refusals = new Refusals(this.member, this.#status, this.#logger, { clients, traffic, audit });
    grpc.beforeDeadline = (call) => refusals.beforeDeadline(call);
    return registerServices(this.#gateway === undefined ? [grpc] : [grpc, this.#gateway], {
      member: this.member,
      config: this.config,
      logger: this.#logger,
      metrics: this.#metrics.requests,
      status: this.#status,
      users: this.#users,
      passwords: this.#passwords,
      answers: grpc.answers,
      traffic,
      clock,
      scheduler,
      random,
      refusals,
      ring,
      certificates: this.#certificates.clients,
      clusterKeyCheck: this.#clusterKeyCheck,
      fileLoss: this.#fileLoss,
      onWrite,
      audit,
      onFatal: (error) => onStop({ kind: "fatal", error }),
    });
  }

  /**
   * Prepares one start of a member for the supervisor. Its `start` opens the listeners for peers and metrics. Call
   * `serveClients` to accept clients.
   *
   * @throws BootError or the listener's error, one line for the operator.
   */
  static async setUp(
    config: ServerConfig,
    logger: ZapLogger,
    overrides: ServerOverrides,
  ): Promise<MemberSetup<QuorateServer>> {
    const parts = await prepareServer(config, logger, overrides);
    let isNew = false;
    return {
      ports: parts.ports,
      options: async (isFirst) => {
        const found = await findOptions(parts, isFirst);
        ({ isNew } = found);
        return found.options;
      },
      start: async (opened, onStop) =>
        await QuorateServer.#start(await checkOpenedMember(parts, { ...opened, isNew }), onStop),
    };
  }

  static async #start(parts: ServerParts, onStop: (reason: MemberStopReason) => void): Promise<QuorateServer> {
    const { config, logger, ports, storage, dial } = parts;
    const server = new QuorateServer(parts, onStop);
    try {
      server.#peerPort = await listenToPeers(server.#transport, server.member, config, logger);
      await server.#listeners.openMetrics();
    } catch (error) {
      await server.#listeners.close(0);
      await server.#transport.close();
      await storage.close();
      throw error;
    }
    server.#status.start();
    server.#slowness.start();
    server.member.start();
    server.#backgroundJobs = startBackgroundJobs(server.member, config, { clock: ports.clock, logger, dial });
    return server;
  }

  /**
   * Serves clients after the member has published its attributes, its cluster key is current, and a pending voter has its
   * vote or lacks only the leader's call. If that takes longer than an election timeout, the client ports open before, so
   * that one can ask why.
   */
  async serveClients(): Promise<void> {
    const isOver = (): boolean => this.#closing !== undefined || this.#isRemoved;
    await new Promise<unknown>((resolve, reject) => {
      const timer = this.member.clock.startTimer(this.config.electionTimeoutMs, () => {
        if (isOver()) return;
        this.#status.refresh();
        this.#listeners.openForStatus().catch(reject);
      });
      Promise.all([this.member.whenReady(), this.#clusterKeyCheck.whenCurrent(isOver)])
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
    if (isOver()) return;
    this.#lateCheck?.();
    this.#status.refresh();
    this.#hasServed = true;
    await this.#listeners.open();
  }

  /** The ports of the first URLs, which the system chooses for port 0. Undefined until they are open. */
  get ports(): { readonly client: number | undefined; readonly peer: number | undefined } {
    return { client: this.#listeners.port, peer: this.#peerPort };
  }

  get hasServed(): boolean {
    return this.#hasServed;
  }

  isConnected(id: MemberId): boolean {
    return this.#status.isConnected(id);
  }

  #whyNotReady(): string | undefined {
    const reason = this.#clusterKeyCheck.reason ?? this.#drain.refusal;
    if (reason !== undefined) return reason;
    const { fence } = this.member.identity;
    return this.#listeners.isServing && fence === undefined
      ? undefined
      : whyNotReady(this.#status.latest, fence?.reason);
  }

  #metricsText(): string {
    return this.#metrics.text({
      member: this.member,
      transport: this.#transport,
      config: this.config,
      certificates: this.#certificates,
      access: this.#access,
      disk: this.#diskMetrics,
      auditDropped: this.#audit?.dropped ?? 0,
      status: this.#status,
    });
  }

  /** Stops the parts in etcd's order: clients, leadership, raft and storage, peers. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Like `close`, but gives up on a hung disk after the `shutdownLimits`. Never rejects. */
  async shutDown(): Promise<void> {
    const closed = this.close();
    const limit = async (): Promise<void> => {
      await Promise.all([this.#transfer, sleep(shutdownLimits.graceMs, undefined, { ref: false })]);
      await sleep(shutdownLimits.closeMs, undefined, { ref: false });
    };
    await Promise.race([closed, limit()]).catch(() => undefined);
  }

  async #close(): Promise<void> {
    const facts = { name: this.config.name, "data-dir": this.config.dataDir };
    this.#logger.log("info", "closing etcd server", facts);
    this.#backgroundJobs?.stop();
    this.#slowness.stop();
    this.#status.stop();
    const clients = this.#listeners.close(Math.min(this.member.requestTimeoutMs, shutdownLimits.graceMs));
    // Waiting lock calls delete their keys first, because a leader that transfers its leadership refuses these writes.
    this.#transfer = Promise.race([this.#streams.whenWorkIsOver(), clients]).then(() =>
      this.member.transferVoteAndLeadership(),
    );
    await this.#transfer;
    await clients;
    try {
      await this.member.stop();
    } finally {
      // This process may start another server at the same ports.
      await this.#transport.close();
      this.#certificates.stop();
      this.#passwords.close();
    }
    this.#logger.log("info", "closed etcd server", facts);
  }
}
