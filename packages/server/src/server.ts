import { shellCommand } from "@quorate/api";
import {
  type Disk,
  hexId,
  LogLimit,
  type MemberId,
  newScheduler,
  type SharedAccount,
  silentLogger,
} from "@quorate/base";
import { logWhenFull } from "@quorate/calls";
import {
  awaitCurrentKey,
  checkRunsOnce,
  type ClusterDirectory,
  Member,
  type MemberOptions,
  type MemberPorts,
  openMember,
  type StopReason,
  Storage,
  whyNotAside,
} from "@quorate/member";
import { checkConnection, type DialSettings, peerMemory, PeerTransport, statusCaller } from "@quorate/peer";
import { NodeClock, NodeDisk, NodeRandom, peerConnectionsMax, processors, type ZapLogger } from "@quorate/platform";
import { admitHttpAdmin } from "./auth/login.ts";
import { Passwords, startPasswordThread } from "./auth/passwords.ts";
import { checkTokens, type OpenedTokens, openTokens } from "./auth/token-opening.ts";
import { Users } from "./auth/users.ts";
import type { OpenStreams } from "./calls/open-streams.ts";
import { Refusals } from "./calls/refusals/refusals.ts";
import { ClientListeners } from "./client-listeners.ts";
import { logClusterVersion } from "./cluster-version-log.ts";
import { createDirectory } from "./directory.ts";
import { StallDetector } from "./disk/stall-detector.ts";
import { StallHandler } from "./disk/stall-handler.ts";
import { etcdVersion, type ServerConfig } from "./flags/index.ts";
import { Gateway } from "./gateway/gateway.ts";
import { Router } from "./http/router.ts";
import type { Attempt, ServerJoiner } from "./joining.ts";
import { checkAddresses } from "./listen-addresses.ts";
import { localAddress, logLocalAddress } from "./local-address.ts";
import { hasLog, memberOptions } from "./member-options.ts";
import { DiskMetrics } from "./metrics/disk.ts";
import { ServerMetrics } from "./metrics/server-metrics.ts";
import { slowCallLog, slowRequestLog } from "./metrics/slow-requests.ts";
import { warnOfNoFlock } from "./no-flock.ts";
import { MemberPeerHost } from "./peer-host.ts";
import { registerServices } from "./services/register.ts";
import { openWaitingPorts } from "./start/waiting-ports.ts";
import { StatusMonitor } from "./status/monitor.ts";
import { podArrival } from "./status/pod-arrival.ts";
import { whyNotReady } from "./status/readiness.ts";
import type { Surroundings } from "./surroundings.ts";
import { CertificateWatch } from "./tls/certificate-watch.ts";
import { openTlsPolicies, type TlsPolicies } from "./tls/policies.ts";
import { PortAccess } from "./tls/port-access.ts";
import type { Repeated } from "./upkeep/repeat.ts";
import { checkInitialData, defragmentAtStart, startUpkeep } from "./upkeep/upkeep.ts";

/** Time for the clients of a removed member to receive their last responses. */
const removedGraceMs = 500;

const passwordThreadsMax = 4;

/** Logs a warning if other users can open the data directory. */
function warnOfMode(dataDir: string, disk: Disk, logger: ZapLogger): void {
  if (process.platform === "win32") return; // Windows has access lists instead, and Node reports the same mode for all.
  const info = disk.info(dataDir);
  if (info?.kind !== "directory" || (info.mode & 0o077) === 0) return;
  const mode = info.mode.toString(8).padStart(4, "0");
  const error = `other users can open --data-dir ${dataDir} (mode ${mode}); run \`${shellCommand("chmod", "700", dataDir)}\``;
  logger.log("warn", "check file permission", { error });
}

/** What a server needs before it can be created. */
interface ServerParts {
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly storage: Storage;
  readonly tls: TlsPolicies;
  readonly access: PortAccess;
  readonly dial: DialSettings;
  readonly metrics: ServerMetrics;
  readonly jwt: OpenedTokens;
  readonly around: Surroundings;
}

/** A running server: one member and its listeners. */
export class QuorateServer {
  readonly member: Member;
  readonly config: ServerConfig;
  readonly #logger: ZapLogger;
  readonly #transport: PeerTransport;
  readonly #listeners: ClientListeners;
  readonly #streams: OpenStreams;
  readonly #metrics: ServerMetrics;
  readonly #diskMetrics: DiskMetrics;
  readonly #certificates: CertificateWatch;
  readonly #access: PortAccess;
  readonly #status: StatusMonitor;
  readonly #users: Users;
  readonly #gateway: Gateway | undefined;
  readonly #passwords: Passwords;
  #upkeep: Repeated | undefined;
  #hasServed = false;
  #isRetired = false;
  #peerPort: number | undefined;
  #closing: Promise<void> | undefined;

  private constructor(
    config: ServerConfig,
    logger: ZapLogger,
    { options, ports, storage, tls, access, dial, metrics, jwt, around }: ServerParts,
    onStop: (reason: StopReason) => void,
  ) {
    this.config = config;
    this.#logger = logger;
    this.#metrics = metrics;
    this.#access = access;
    const versionJson = (): string => this.#versionJson();
    const host = new MemberPeerHost({
      memberId: storage.memberId,
      clusterId: storage.clusterId,
      peerUrls: config.initialAdvertisePeerUrls.map((url) => url.text),
      member: () => this.member,
      access,
      metrics,
      versionJson,
      admitAdmin: (authorization) =>
        admitHttpAdmin(this.#users, this.#passwords, {
          authorization,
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
      onRoundTrip: metrics.peers.onRoundTrip,
      limits: { connectionsMax: peerConnectionsMax(), ...peerMemory(options.memory) },
      ...dial,
    });
    this.member = new Member(options, ports, storage, metrics.snapshots.watching(this.#transport), onStop);
    this.#users = new Users(this.member, jwt, config.clientTls.clientCertAuth);
    const threads = Math.min(processors().usable, passwordThreadsMax);
    this.#passwords = new Passwords(
      ports.clock,
      config.bcryptCost,
      threads,
      around.startPasswordThread ?? startPasswordThread,
    );
    const detector = new StallDetector(options);
    this.#diskMetrics = new DiskMetrics(ports.disk, detector, config, storage);
    this.#status = new StatusMonitor(this.member, {
      logger,
      post: statusCaller(dial),
      activeSince: (id) => this.#transport.activeSince(id),
      dialError: (id) => this.#transport.dialError(id),
      checkConnection: (url, timeoutMs) => checkConnection(url, dial, timeoutMs),
      diskState: () => detector.state,
    });
    const stalls = new StallHandler(this.member, {
      detector,
      disk: ports.disk,
      status: this.#status,
      logger,
      turnClientsAway: (explanation) => {
        this.#listeners.pause();
        this.#streams.endAll(explanation);
        return () => this.#listeners.resume();
      },
    });
    this.member.onTick = () => stalls.onTick();
    const router = new Router({
      member: this.member,
      logger: new LogLimit(logger, ports.clock),
      health: metrics.health,
      enableV2: config.enableV2,
      cors: config.cors,
      hosts: config.hostWhitelist,
      versionJson,
      metricsText: () => this.#metricsText(),
      gateway: () => this.#gateway,
      admitAdmin: (call) =>
        admitHttpAdmin(this.#users, this.#passwords, {
          authorization: call.header("authorization"),
          peer: call.peer,
          signal: call.signal,
        }),
      notReady: () => this.#whyNotReady(),
      notReached: podArrival(options.advertisePeerUrls, this.#status, this.#transport),
      stall: () => stalls.refusal,
    });
    const { clock, scheduler } = ports;
    this.#listeners = new ClientListeners(config, {
      router,
      logger,
      scheduler,
      memory: options.memory,
      tls,
      observer: metrics.calls,
    });
    const namesUsers = (): boolean => config.clientTls.clientCertAuth && this.#users.auth.isEnabled;
    this.#gateway = config.enableGrpcGateway ? new Gateway(this.#listeners.grpc, namesUsers) : undefined;
    this.#certificates = new CertificateWatch(clock, logger, { client: tls.client, peer: tls.peer }, tls.ring);
    this.#certificates.start();
    // A removed member keeps running until the other members know of the removal. Its clients are disconnected at once.
    this.member.onRetired = () => {
      this.#isRetired = true;
      this.#status.stop();
      this.#listeners.close(removedGraceMs).catch((error: unknown) => onStop({ kind: "fatal", error }));
    };
    this.member.onLeaving = () => {
      this.#isRetired = true;
      return this.#listeners.close(this.member.requestTimeoutMs);
    };
    this.#streams = this.#register(ports, around, tls, onStop);
    logClusterVersion(this.member, logger);
    logWhenFull({ ...this.#sharedAccounts, passwords: this.#passwords.places }, { logger, clock });
  }

  get #sharedAccounts(): Readonly<Record<string, SharedAccount>> {
    return {
      ...this.#listeners.grpc.sharedAccounts,
      ...(this.#gateway && { json_responses: this.#gateway.responses }),
      watches: this.member.watches.memory,
    };
  }

  #register(
    { clock, scheduler, random }: MemberPorts,
    { onWrite }: Surroundings,
    { ring }: TlsPolicies,
    onStop: (reason: StopReason) => void,
  ): OpenStreams {
    const { grpc } = this.#listeners;
    const refusals = new Refusals(this.member, this.#status, this.#logger);
    grpc.answers.onDropped = ({ answers, bytes, peer }) => {
      this.#logger.log("warn", "dropped responses that clients did not read", {
        answers,
        bytes,
        "remote-addr": `${peer.address}:${peer.port}`,
        advice: "read each response, or request smaller ranges with --limit",
      });
    };
    grpc.beforeDeadline = (call) => refusals.beforeDeadline(call);
    const streams = registerServices(this.#gateway === undefined ? [grpc] : [grpc, this.#gateway], {
      member: this.member,
      config: this.config,
      logger: this.#logger,
      metrics: this.#metrics.requests,
      status: this.#status,
      users: this.#users,
      passwords: this.#passwords,
      answers: grpc.answers,
      traffic: this.#metrics.calls.traffic,
      clock,
      scheduler,
      random,
      refusals,
      ring,
      onWrite,
      onFatal: (error) => onStop({ kind: "fatal", error }),
    });
    this.#listeners.onClosing = () => streams.close();
    return streams;
  }

  /**
   * Opens the data directory, and starts the member and the listeners for peers and metrics. Call `serveClients` to
   * accept clients.
   *
   * @param onStop called once if the member stops by itself.
   * @throws BootError or the listener's error, one line for the operator.
   */
  static start(
    config: ServerConfig,
    logger: ZapLogger,
    onStop: (reason: StopReason) => void,
    around: Surroundings = {},
  ): Promise<QuorateServer> {
    const attempt = ({ disk, isChanged, ...given }: Attempt): Promise<QuorateServer> => {
      const once = isChanged ? undefined : around.once;
      return QuorateServer.#start(given.config, logger, given.onStop, { disk, ...around, once }, given.hold);
    };
    return around.joining?.supervise?.(logger, onStop, attempt) ?? QuorateServer.#start(config, logger, onStop, around);
  }

  static async #start(
    config: ServerConfig,
    logger: ZapLogger,
    onStop: (reason: StopReason) => void,
    around: Surroundings,
    hold?: Attempt["hold"],
  ): Promise<QuorateServer> {
    const { joining, portFor, clock = new NodeClock() } = around;
    await checkAddresses(config);
    const tls = around.tls ?? (await (joining?.tls?.(config, logger) ?? openTlsPolicies(config, logger)));
    const dial: DialSettings = { tls: tls.peer, localAddress: localAddress(config), portFor };
    logLocalAddress(config, logger);
    const slowMs = config.warningApplyDurationMs;
    const jwt = await openTokens(config, clock);
    const metrics = new ServerMetrics(slowMs, slowRequestLog(logger, clock, slowMs));
    metrics.calls.hasHistograms = config.hasExtensiveMetrics;
    metrics.calls.onSlow = slowCallLog(logger, clock, config.warningUnaryRequestDurationMs);
    clock.onTurn = (ms) => metrics.loop.onTurn(ms);
    clock.onTimer = (lateMs) => metrics.loop.onTimer(lateMs);
    const scheduler = newScheduler(clock);
    const ports: MemberPorts = {
      clock,
      scheduler,
      random: new NodeRandom(),
      disk: around.disk ?? new NodeDisk(() => warnOfNoFlock(logger)),
      logger: logger.for("etcdserver/server.go:1", "raft"),
      directory: createDirectory(scheduler, logger, dial) satisfies ClusterDirectory,
      observer: metrics.store.observer,
      ...(joining?.peers && { peers: joining.peers(config) }),
      listen: async (host) => {
        const listening = await openWaitingPorts({ config, logger, scheduler, tls }, host);
        joining?.onWaiting?.();
        return listening;
      },
    };
    await hold?.(ports);
    warnOfMode(config.dataDir, ports.disk, logger);
    const isNew = !hasLog(config, ports.disk);
    const discovers =
      isNew && joining === undefined && (config.discovery.srv !== "" || config.discovery.endpoints.length > 0);
    const complete = discovers
      ? await (await import("./discovery/discover.ts")).discover(config, ports.directory, logger)
      : config;
    const access = new PortAccess(config, tls);
    const options = { ...memberOptions(complete, ports.disk), ...access.terms, clusterKey: tls.ring, ...around.once };
    const joiner = joining?.joiner?.({ config, logger });
    const storage = await openMember(options, { ...ports, logger, ...(joiner && { joiner }) });
    try {
      checkTokens(jwt, storage.machine.auth, logger);
      const quiet = { ...ports, directory: createDirectory(scheduler, silentLogger, dial) };
      // This process has just run the member, and the lost ones would only delay it.
      if (options.isRecovering !== true) {
        await awaitCurrentKey(options, quiet, storage);
        await checkRunsOnce(options, quiet, storage);
      }
      await defragmentAtStart(storage, logger, config.bootstrapDefragThresholdMegabytes);
      if (config.featureGates.InitialCorruptCheck && !isNew) await checkInitialData(storage, logger, dial);
    } catch (error) {
      await storage.close();
      throw error;
    }
    const server: QuorateServer = new QuorateServer(
      config,
      logger,
      { options, ports, storage, tls, access, dial, metrics, jwt, around },
      (reason) => {
        if (reason.kind !== "removed" || joiner === undefined) return onStop(reason);
        server.#mayReturn(joiner, ports.disk).then(
          (returns) => onStop(returns ? { kind: "rejoin", once: { removedId: storage.memberId } } : reason),
          (error: unknown) => onStop({ kind: "fatal", error }),
        );
      },
    );
    try {
      await server.#listenToPeers();
      await server.#listeners.openMetrics();
    } catch (error) {
      await server.#listeners.close(0);
      await server.#transport.close();
      await storage.close();
      throw error;
    }
    server.#status.start();
    server.member.start();
    server.#upkeep = startUpkeep(server.member, config, { clock, logger, dial });
    return server;
  }

  /** Tells whether the cluster that has removed this member waits for this machine again, and the directory has room. */
  async #mayReturn(joiner: ServerJoiner, disk: Disk): Promise<boolean> {
    const { id, clusterId, options } = this.member;
    const isAdded = await joiner.isAddedAgain(clusterId, { id, hasServed: this.#hasServed });
    if (!isAdded || this.#closing !== undefined) return false;
    const obstacle = whyNotAside(disk, options.dataDir);
    const outcome = obstacle === undefined ? "it starts again" : `it cannot set its old files aside: ${obstacle}`;
    this.#logger.log("warn", `join: this member was removed and added again; ${outcome}`, {
      "removed-member-id": hexId(id),
      "data-dir": options.dataDir,
    });
    return obstacle === undefined;
  }

  async #listenToPeers(): Promise<void> {
    const { config, member } = this;
    const logger = this.#logger;
    const id = { "local-member-id": hexId(member.id) };
    logger.log("info", "starting etcd server", {
      ...id,
      "local-server-version": etcdVersion,
      "cluster-id": hexId(member.clusterId),
      "cluster-version": member.machine.membership.clusterVersion || "to_be_decided",
    });
    const listening = await this.#transport.listen(config.listenPeerUrls.map((url) => url.text));
    logger.log("info", "now serving peer/client/metrics", {
      ...id,
      "initial-advertise-peer-urls": config.initialAdvertisePeerUrls.map((url) => url.text),
      "listen-peer-urls": config.listenPeerUrls.map((url) => url.text),
      "advertise-client-urls": config.advertiseClientUrls.map((url) => url.text),
      "listen-client-urls": config.listenClientUrls.map((url) => url.text),
      "listen-metrics-urls": config.listenMetricsUrls.map((url) => url.text),
    });
    this.#peerPort = Number(listening.addresses[0]?.split(":").at(-1)) || undefined;
    for (const address of listening.addresses) logger.log("info", "serving peer traffic", { address });
  }

  /**
   * Serves clients after the member has published its attributes, and a pending voter has its vote. If that takes longer
   * than an election timeout, the client ports open before, so that an operator can ask why.
   */
  async serveClients(): Promise<void> {
    const isOver = (): boolean => this.#closing !== undefined || this.#isRetired;
    await new Promise<void>((resolve, reject) => {
      const timer = this.member.clock.startTimer(this.config.electionTimeoutMs, () => {
        if (isOver()) return;
        this.#status.refresh();
        this.#listeners.openForStatus().catch(reject);
      });
      this.member
        .whenReady()
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
    if (isOver()) return;
    this.#status.refresh();
    this.#hasServed = true;
    await this.#listeners.open();
  }

  /** The ports of the first URLs, which the system chooses for port 0. Undefined until they are open. */
  get ports(): { readonly client: number | undefined; readonly peer: number | undefined } {
    return { client: this.#listeners.port, peer: this.#peerPort };
  }

  get isClosing(): boolean {
    return this.#closing !== undefined;
  }

  isConnected(id: MemberId): boolean {
    return this.#status.isConnected(id);
  }

  #whyNotReady(): string | undefined {
    const { fence } = this.member.identity;
    return this.#listeners.isServing && fence === undefined ? undefined : whyNotReady(this.#status.latest, fence);
  }

  #metricsText(): string {
    return this.#metrics.text({
      member: this.member,
      grpc: this.#listeners.grpc,
      shared: this.#sharedAccounts,
      gatewayBytes: this.#gateway?.unreadBytes ?? 0,
      transport: this.#transport,
      config: this.config,
      certificates: this.#certificates,
      access: this.#access,
      disk: this.#diskMetrics,
      status: this.#status,
    });
  }

  #versionJson(): string {
    const { membership, appliedState } = this.member.machine;
    const storageVersion = appliedState.knownStorageVersion;
    return JSON.stringify({
      etcdserver: this.member.version,
      etcdcluster: membership.clusterVersion === "" ? "not_decided" : membership.clusterVersion,
      storage: storageVersion === "" ? "unknown" : storageVersion,
    });
  }

  /** Stops the parts in etcd's order: clients, leadership, raft and storage, peers. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const facts = { name: this.config.name, "data-dir": this.config.dataDir };
    this.#logger.log("info", "closing etcd server", facts);
    this.#upkeep?.stop();
    this.#status.stop();
    // As in etcd, running calls get the time after which they would fail anyway.
    const clients = this.#listeners.close(this.member.requestTimeoutMs);
    // Waiting lock calls delete their keys first, because a leader that transfers its leadership refuses these writes.
    await Promise.race([this.#streams.whenWorkIsOver(), clients]);
    await this.member.handOver();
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
