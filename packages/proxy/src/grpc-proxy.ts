/** A gRPC proxy in front of a cluster. */
import {
  type Clock,
  type Logger,
  MemoryPool,
  newScheduler,
  type ProxyMemorySizes,
  TaskGroup,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { GuardLog, lastingPaths } from "@quorate/calls";
import { Caller, type CallerOptions, Client, type Connect, type TlsOptions, type User } from "@quorate/client";
import { GrpcServer, type GrpcServerObserver, type KeepaliveOptions } from "@quorate/grpc";
import {
  type ConnectionAdmission,
  ConnectionBudget,
  countedConnection,
  HttpConnections,
  oneByOne,
  Port,
  TlsGate,
  type TlsPolicy,
  onBytesPassed,
} from "@quorate/platform";
import { createServer, type Server } from "node:http";
import type { Socket } from "node:net";
import { keepChecking, warnUnlessUsers } from "./cluster-check.ts";
import { registerProxyCluster } from "./cluster.ts";
import { type ProxyContext, proxyRefusals, proxyRoutes } from "./context.ts";
import { addressText, parseAddress } from "./addresses/address.ts";
import { AddressError, GatewayError, networkText } from "./addresses/errors.ts";
import { httpHandler } from "./http.ts";
import { registerKeepAlive } from "./keep-alive.ts";
import { KvProxy } from "./kv.ts";
import { Leasing } from "./leasing/leasing.ts";
import { ClusterLeaderMonitor } from "./leader-monitor.ts";
import { registerLocks } from "./locks.ts";
import { ProxyMetrics } from "./metrics.ts";
import { Namespace } from "./namespace.ts";
import { ignoreDenial } from "./permissions.ts";
import { ProxyRegistration, type RegistrationOptions } from "./registration.ts";
import { registerForwarded } from "./services.ts";
import { registerProxyWatch } from "./watch/register.ts";

/** File descriptors for connections to the cluster. Clients cannot use them up. */
const reserved = { descriptors: 64, purpose: "connections to the cluster" };

export interface GrpcProxySettings {
  /** `host:port` */
  readonly listenAddress: string;
  /** An additional listener for metrics and health. */
  readonly metrics: { readonly address: string; readonly isTls: boolean } | undefined;
  /** The address that clients get in the member list. Empty: they get the members of the cluster. */
  readonly advertiseAddress: string;
  /** Registers the proxy, so that clients of one proxy learn the others. */
  readonly registration: Omit<RegistrationOptions, "address"> | undefined;
  readonly namespace: string;
  readonly endpoints: readonly string[];
  /** TLS to the members. */
  readonly tls: TlsOptions | undefined;
  /** For the member list, the health checks, the registration and the lease of the proxy. */
  readonly user: User | undefined;
  readonly connect: Connect;
  /** TLS to the clients. */
  readonly clientTls: TlsPolicy | undefined;
  /** The certificate in `tls` may name a user. Like `user`, it counts only for the calls of the proxy itself. */
  readonly hasUserCertificate?: boolean;
  /** Interval at which the proxy looks for new members. */
  readonly syncIntervalMs: number;
  readonly requestBytesMax: number;
  readonly memory: ProxyMemorySizes;
  /** The total from which `memory` was derived. */
  readonly memoryLimitBytes: number;
  /** Maximum size of a response of the cluster. */
  readonly responseBytesMax: number;
  readonly concurrentStreamsMax: number;
  readonly keepalive: Partial<KeepaliveOptions>;
  readonly clusterKeepalive: { readonly timeMs: number; readonly timeoutMs: number };
  /** Serializable answers never go back to an older revision. */
  readonly ordersSerializable: boolean;
  /** Keeps the values of read keys in memory, and owns them under this prefix. Empty: forwards all such reads. */
  readonly leasingPrefix: string;
  /** Logs each call. */
  readonly logsCalls: boolean;
}

export interface GrpcProxyPorts {
  readonly logger: Logger;
  readonly clock: Clock;
}

function observerOf({ logsCalls }: GrpcProxySettings, logger: Logger): GrpcServerObserver {
  if (!logsCalls) return {};
  return { callEnded: (method, _isStream, code) => logger.log("info", "finished call", { method, code }) };
}

/** TLS for a connection of the proxy to itself. It shows its own certificate if clients need one. */
function ownTls(policy: TlsPolicy): TlsOptions {
  const { cert, key } = policy.material().server;
  const pem = (value: unknown): string => (value instanceof Uint8Array ? utf8Decode(value) : String(value));
  // The proxy does not verify its own certificate: it may be valid only for other names.
  return { insecureSkipVerify: true, ...(policy.requireClientCertificate && { cert: pem(cert), key: pem(key) }) };
}

class GrpcProxy {
  readonly #settings: GrpcProxySettings;
  readonly #ports: GrpcProxyPorts;
  readonly #context: ProxyContext;
  readonly #http: Server;
  readonly #grpc: GrpcServer;
  readonly #registration: ProxyRegistration | undefined;
  readonly #leasing: Leasing | undefined;
  readonly #budget: ConnectionBudget;

  constructor(settings: GrpcProxySettings, ports: GrpcProxyPorts) {
    this.#settings = settings;
    this.#ports = ports;
    const guardLog = new GuardLog(ports);
    const { endpoints, tls, user, connect, requestBytesMax, responseBytesMax, clusterKeepalive } = settings;
    const options: CallerOptions = {
      endpoints,
      tls,
      connect,
      requestBytesMax,
      responseBytesMax,
      // Responses on their way from the cluster share the limit of those that clients have not read yet.
      responseMemory: { reserve: (bytes, resume) => this.#grpc.answers.reserve(bytes, resume) },
      keepaliveTimeMs: clusterKeepalive.timeMs,
      keepaliveTimeoutMs: clusterKeepalive.timeoutMs,
    };
    const { hasUserCertificate = false } = settings;
    const own = user !== undefined || hasUserCertificate ? new Caller({ ...options, user }) : undefined;
    const caller = new Caller({
      ...options,
      // Quorate and etcd ignore the user of the certificate in a call with this field.
      ...(hasUserCertificate && { metadata: [["grpcgateway-accept", "*/*"]] }),
      memberListMetadata: own && (() => own.metadataWith([])),
      onMembers: (learnt) => {
        ports.logger.log("info", "using the members of the cluster", { endpoints: learnt });
        own?.findMembers().catch(() => undefined);
      },
    });
    const scheduler = newScheduler(ports.clock);
    const pool = new MemoryPool(settings.memory.pool, requestBytesMax);
    const { memoryLimitBytes } = settings;
    this.#budget = new ConnectionBudget({ clock: ports.clock, pool, memoryLimitBytes, log: guardLog, reserved });
    this.#context = {
      ...ports,
      scheduler,
      memory: settings.memory,
      pool,
      caller,
      client: new Client(own ?? caller),
      namespace: new Namespace(utf8Encode(settings.namespace)),
      metrics: new ProxyMetrics(),
      refusals: proxyRefusals(ports.clock),
      answers: () => this.#grpc.answers,
    };
    const { registration, advertiseAddress: address } = settings;
    this.#registration = registration && new ProxyRegistration(this.#context, { ...registration, address });
    this.#leasing = settings.leasingPrefix === "" ? undefined : new Leasing(this.#context, settings.leasingPrefix);
    this.#http = createServer(
      oneByOne(scheduler, httpHandler({ context: this.#context, tls, checkSelf: () => this.#checkSelf() })),
    );
    new HttpConnections(this.#http, ports.clock, guardLog.onDisconnected);
    this.#grpc = new GrpcServer({
      clock: ports.clock,
      scheduler,
      memory: pool,
      countedConnection,
      lastingPaths,
      observer: observerOf(settings, ports.logger),
      onBytesPassed,
      http1: this.#http,
      receiveMessageBytesMax: requestBytesMax + 512 * 1024,
      maxConcurrentStreams: settings.concurrentStreamsMax,
      keepalive: settings.keepalive,
    });
    guardLog.follow(pool);
    this.#grpc.answers.onDropped = guardLog.onDropped;
    this.#grpc.onDisconnected = guardLog.onDisconnected;
    this.#register();
  }

  #register(): void {
    const context = this.#context;
    const routes = proxyRoutes(this.#grpc, context);
    const leader = new ClusterLeaderMonitor(context);
    const { ordersSerializable } = this.#settings;
    new KvProxy(context, { ordersSerializable, leasing: this.#leasing }).register(routes);
    registerProxyWatch(routes, context, leader);
    registerKeepAlive(routes, context, leader);
    registerLocks(routes, context);
    const { advertiseAddress: address } = this.#settings;
    registerProxyCluster(routes, context, { address, registration: this.#registration });
    registerForwarded(routes, context);
  }

  async #checkSelf(): Promise<void> {
    const { advertiseAddress, listenAddress, clientTls } = this.#settings;
    const tls = clientTls && ownTls(clientTls);
    const endpoints = [advertiseAddress || listenAddress];
    const client = new Client({ endpoints, tls, followMembers: false });
    try {
      await client.status({ timeoutMs: 5000 }).catch(ignoreDenial);
    } finally {
      await client.close();
    }
  }

  /** @throws GatewayError if an address is not available. */
  async open(): Promise<void> {
    const { listenAddress, metrics, syncIntervalMs, tls, clientTls } = this.#settings;
    const { clock, logger } = this.#ports;
    const serve = (socket: Socket): void => this.#grpc.attach(socket);
    // With a cluster key, the members have TLS. The module loads the library for certificates.
    const policy =
      tls !== undefined && clientTls?.requireClientCertificate === true
        ? await (await import("./revocations.ts")).withRevocations(clientTls, this.#context, tls)
        : clientTls;
    await this.#listen(listenAddress, this.#budget, serve, policy, ["h2", "http/1.1"]);
    logger.log("info", "listening for gRPC proxy client requests", { address: listenAddress });
    if (metrics !== undefined) {
      const serveHttp = (socket: Socket): void => void this.#http.emit("connection", socket);
      const budget = this.#budget.withReserve();
      await this.#listen(metrics.address, budget, serveHttp, metrics.isTls ? policy : undefined, ["http/1.1"]);
      logger.log("info", "gRPC proxy listening for metrics", { address: metrics.address });
    }
    this.#registration?.start();
    this.#leasing?.start();
    if (syncIntervalMs > 0)
      new TaskGroup(clock).repeat(syncIntervalMs, () => this.#context.caller.findMembers().catch(() => undefined));
    keepChecking(this.#context);
    if (tls?.cert !== undefined && clientTls?.requireClientCertificate !== true) warnUnlessUsers(this.#context);
    logger.log("info", "started gRPC proxy", { address: listenAddress });
  }

  /** Removes the proxy from the member list of clients, and lets others write the keys that it has kept. */
  async revokeLeases(): Promise<void> {
    await Promise.all([this.#registration?.close(), this.#leasing?.close()]);
  }

  async #listen(
    text: string,
    budget: ConnectionAdmission,
    accept: (socket: Socket) => void,
    policy: TlsPolicy | undefined,
    protocols: readonly ("h2" | "http/1.1")[],
  ): Promise<void> {
    const address = parseAddress(text);
    if (address === undefined) throw new AddressError(`listen tcp: address ${text}: invalid address`);
    const port = new Port(
      policy !== undefined
        ? {
            budget,
            secure: new TlsGate({
              policy,
              logger: this.#ports.logger,
              clock: this.#ports.clock,
              endpoint: "client",
              protocols,
              onSecure: (socket, raw) => {
                budget.onSecure(socket, raw);
                accept(socket);
              },
            }),
          }
        : { budget, plain: accept },
    );
    try {
      await port.open({ port: address.port, host: address.host });
    } catch (error) {
      throw new GatewayError(`listen tcp ${addressText(address)}: ${networkText(error)}`, { cause: error });
    }
  }
}

/**
 * Starts a proxy. It runs until the process ends.
 *
 * @returns a function to call before that. It revokes the leases of the proxy.
 * @throws GatewayError if an address cannot be used.
 */
export async function startGrpcProxy(settings: GrpcProxySettings, ports: GrpcProxyPorts): Promise<() => Promise<void>> {
  const proxy = new GrpcProxy(settings, ports);
  await proxy.open();
  return () => proxy.revokeLeases();
}
