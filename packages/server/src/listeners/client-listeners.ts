import { createServer, type Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { Clock, MemoryPool, Scheduler } from "@quorate/base";
import { GuardLog, lastingPaths } from "@quorate/calls";
import { GrpcServer, type GrpcServerObserver, refuseHttp } from "@quorate/grpc";
import {
  ConnectionBudget,
  countedConnection,
  distrustedEvent,
  HttpConnections,
  oneByOne,
  Port,
  TlsGate,
  type ZapLogger,
  onBytesPassed,
} from "@quorate/platform";
import type { MemberUrl, ServerConfig } from "@quorate/config";
import type { Router } from "../endpoints/router.ts";
import { jsonLimitsOf } from "../gateway/json-values.ts";
import { ExtraListener, metricsOnly } from "../http/extra-listener.ts";
import { groupByAddress, isSecure, listenOptions } from "../network/listen-addresses.ts";
import type { TlsPolicies } from "../tls/policies.ts";

const grpcOverheadBytes = 512 * 1024;
/** When the listeners close, a client without running calls has this time to disconnect. */
const closeIdleMs = 500;

/** The listeners for clients: gRPC and HTTP on the same ports or on separate ports, and ports for metrics only. */
export class ClientListeners {
  readonly grpc: GrpcServer;
  readonly #config: ServerConfig;
  readonly #logger: ZapLogger;
  readonly #clock: Clock;
  readonly #tls: TlsPolicies;
  readonly #http: HttpServer;
  readonly #httpConnections: HttpConnections;
  readonly #ports: Port[] = [];
  readonly #metrics: ExtraListener;
  readonly #httpAlone: ExtraListener;
  readonly #budget: ConnectionBudget;
  #opened: Promise<void> | undefined;
  #isServing = false;
  #pauses = 0;
  /** The port of the first client URL, after it was opened. */
  port: number | undefined = undefined;
  /** Called after clients were told that the server closes. It ends calls that would never end by themselves. */
  onClosing: (() => void) | undefined = undefined;

  constructor(
    config: ServerConfig,
    parts: {
      readonly router: Router;
      readonly logger: ZapLogger;
      readonly scheduler: Scheduler;
      readonly memory: MemoryPool;
      readonly observer: GrpcServerObserver;
      readonly tls: TlsPolicies;
    },
  ) {
    const { router, logger, scheduler, tls } = parts;
    const { clock } = scheduler;
    this.#config = config;
    this.#logger = logger;
    this.#clock = clock;
    this.#tls = tls;
    this.#http = createServer(oneByOne(scheduler, router.handle));
    const guardLog = new GuardLog({ logger, clock });
    this.#httpConnections = new HttpConnections(this.#http, clock, guardLog.onDisconnected);
    const { memoryLimitBytes } = config;
    const budget = new ConnectionBudget({ clock, pool: parts.memory, memoryLimitBytes, log: guardLog });
    this.#budget = budget;
    const metrics = metricsOnly(router.handleFromAnywhere);
    this.#metrics = new ExtraListener({
      scheduler,
      logger,
      tls: tls.metrics,
      endpoint: "metrics",
      handle: metrics,
      budget: config.listenMetricsUrls.length > 0 ? budget.withReserve() : budget,
      onDisconnected: guardLog.onDisconnected,
    });
    this.#httpAlone = new ExtraListener({
      scheduler,
      logger,
      tls: tls.client,
      endpoint: "client",
      handle: router.handle,
      budget,
      onDisconnected: guardLog.onDisconnected,
    });
    const messageBytesMax = config.maxRequestBytes + grpcOverheadBytes;
    this.grpc = new GrpcServer({
      clock,
      scheduler,
      memory: parts.memory,
      countedConnection,
      lastingPaths,
      observer: parts.observer,
      onBytesPassed,
      ...(this.#isGrpcAlone ? {} : { http1: this.#http }),
      http2: (exchange) =>
        exchange.peer.isTls && !this.#isGrpcAlone ? router.handleHttp2(exchange) : refuseHttp(exchange),
      receiveMessageBytesMax: messageBytesMax,
      httpBodyBytesMax: jsonLimitsOf(messageBytesMax, config.maxTxnOps).bytesMax,
      maxConcurrentStreams: config.maxConcurrentStreams,
      keepalive: {
        minPingIntervalMs: config.grpcKeepaliveMinTimeMs,
        timeMs: config.grpcKeepaliveIntervalMs,
        timeoutMs: config.grpcKeepaliveTimeoutMs,
      },
    });
    guardLog.follow(parts.memory);
    this.grpc.answers.onDropped = guardLog.onDropped;
    this.grpc.onDisconnected = guardLog.onDisconnected;
  }

  /** True if HTTP has its own URLs, so that the client URLs serve only gRPC. */
  get #isGrpcAlone(): boolean {
    return this.#config.listenClientHttpUrls.length > 0;
  }

  /**
   * Opens the listeners for metrics and health checks, which work before the member is ready. @throws the listener's
   * error.
   */
  async openMetrics(): Promise<void> {
    for (const url of this.#config.listenMetricsUrls) {
      await this.#metrics.open(url);
      this.#logger.log("info", "serving metrics", { address: url.text });
    }
  }

  /** True after `open`. */
  get isServing(): boolean {
    return this.#isServing;
  }

  /**
   * Opens the client ports of a member that is not ready, for its status and its health only. Other gRPC clients cannot
   * complete a connection, so they use the other members. @throws the listener's error.
   */
  openForStatus(): Promise<void> {
    this.grpc.acceptsOnlyMarked = !this.#isServing || this.#pauses > 0;
    this.#opened ??= this.#openPorts();
    return this.#opened;
  }

  /** Serves clients. The member must be ready. @throws the listener's error. */
  async open(): Promise<void> {
    this.#isServing = true;
    await this.openForStatus();
    for (const urls of groupByAddress(this.#config.listenClientUrls)) {
      this.#logger.log("info", "ready to serve client requests");
      for (const url of urls) this.#logServing(url, this.#isGrpcAlone ? "grpc" : "grpc+http");
    }
    for (const url of this.#config.listenClientHttpUrls) this.#logServing(url, "http");
  }

  /**
   * Asks the gRPC clients to leave. Their open calls go on. Until the matching `resume`, the ports are open as after
   * `openForStatus`.
   */
  pause(): void {
    this.#pauses += 1;
    this.grpc.acceptsOnlyMarked = true;
    this.grpc.dismissClients();
  }

  resume(): void {
    this.#pauses -= 1;
    this.grpc.acceptsOnlyMarked = !this.#isServing || this.#pauses > 0;
  }

  async #openPorts(): Promise<void> {
    for (const urls of groupByAddress(this.#config.listenClientUrls)) {
      const port = new Port({
        budget: this.#budget,
        ...(urls.every(isSecure) ? {} : { plain: (socket: Socket) => this.grpc.attach(socket) }),
        ...(urls.some(isSecure) ? { secure: this.#gate() } : {}),
      });
      this.#ports.push(port);
      const number = await port.open(listenOptions(urls[0] as MemberUrl));
      this.port ??= number;
    }
    for (const url of this.#config.listenClientHttpUrls) await this.#httpAlone.open(url);
  }

  #gate(): TlsGate {
    const policy = this.#tls.client;
    if (policy === undefined)
      throw new Error(
        "--listen-client-urls has an https URL, but there is no certificate; set --cert-file and --key-file",
      );
    return new TlsGate({
      policy,
      logger: this.#logger,
      clock: this.#clock,
      endpoint: "client",
      protocols: this.#isGrpcAlone ? ["h2"] : ["h2", "http/1.1"],
      onSecure: (socket, raw) => {
        this.#budget.onSecure(socket, raw);
        socket.once(distrustedEvent, (graceMs: number) => this.grpc.dismissClients(graceMs, socket));
        // As in etcd: with TLS, clients must keep the minimum time between pings only if gRPC has its own port.
        this.grpc.attach(socket, { enforcePingInterval: this.#isGrpcAlone });
      },
    });
  }

  #logServing(url: MemberUrl, traffic: string): void {
    const words = isSecure(url)
      ? "serving client traffic securely"
      : "serving client traffic insecurely; this is strongly discouraged!";
    this.#logger.log("info", words, { traffic, address: url.text.replace(/^\w+:\/\//, "") });
  }

  /** Accepts no more clients. Resolves when the running calls and requests have ended, or cuts them off after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    for (const port of this.#ports) port.close();
    this.#metrics.close();
    const closed = this.grpc.close({ graceMs, idleMs: closeIdleMs });
    this.onClosing?.();
    await Promise.all([closed, this.#httpConnections.drain(graceMs), this.#httpAlone.drain(graceMs)]);
  }
}
