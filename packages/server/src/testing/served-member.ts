import {
  type CallPeer,
  type CallServer,
  concatBytes,
  type Logger,
  newScheduler,
  SeededRandom,
  silentLogger,
} from "@quorate/base";
import { MemoryDisk, poolWith, VirtualClock } from "@quorate/base/testing";
import {
  type GrpcResponseLimiter,
  GrpcServer,
  Metadata,
  type ServerCall,
  type ServerStream,
  type GrpcStreamHandler,
  type GrpcUnaryHandler,
} from "@quorate/grpc";
import { type PeerRpcPort, Member, type PeerLink, silentMemberListener } from "@quorate/member";
import { openMember } from "@quorate/machine";
import { Storage } from "@quorate/datadir";
import type { ServerConfig } from "@quorate/config";
import { config as configOf } from "@quorate/config/testing";
import { AuditLog } from "../audit/audit-log.ts";
import { runJob } from "../auth/bcrypt.ts";
import type { JwtTokens } from "../auth/jwt.ts";
import { Passwords } from "../auth/passwords.ts";
import { Users } from "../auth/users.ts";
import { memberOptions } from "../boot/member-options.ts";
import type { OpenStreams } from "../calls/open-streams.ts";
import { Refusals } from "../calls/refusals/refusals.ts";
import { MetricsWriter } from "../metrics/exposition.ts";
import { ServerMetrics } from "../metrics/server-metrics.ts";
import { registerServices } from "../services/register.ts";
import { type MonitorParts, StatusMonitor } from "../status/monitor.ts";
import { RefusedClients } from "../status/refused-clients.ts";
import { ClientCertificates } from "../tls/client-certificates.ts";

/** A small limit, so that a test needs few unread responses to reach it. */
const answerBytesMax = 1024 * 1024;

/** A call from the client's point of view. */
export class TestCall {
  /** Undefined until the call is answered. */
  answer: Uint8Array | Error | undefined;
  /** The status details of the error. */
  details: Uint8Array | undefined;
  /** Whether the error says that the call may still take effect. */
  mayTakeEffect = false;
  #onCancel: (() => void) | undefined;
  readonly serverCall: ServerCall;

  constructor(
    path: string,
    message: Uint8Array,
    metadata: Metadata = new Metadata(),
    peer: CallPeer = { address: "127.0.0.1" },
  ) {
    const call: Partial<ServerCall> = {
      path,
      message,
      ownMessage: () => message,
      forgetMessage: () => undefined,
      metadata,
      peer: peer as ServerCall["peer"],
      onCancel: (listener) => {
        this.#onCancel = () => listener("cancelled");
      },
      respond: (answer) => {
        this.answer ??= answer instanceof Uint8Array ? answer : concatBytes(answer);
      },
      fail: (_code, text, details) => {
        this.answer ??= new Error(text);
        this.details ??= details?.statusDetails;
        this.mayTakeEffect ||= details?.mayTakeEffect === true;
      },
    };
    this.serverCall = call as ServerCall;
  }

  /** Cancels the call, as the client. */
  cancel(): void {
    this.answer ??= new Error("cancelled");
    Object.assign(this.serverCall, { cancelled: true });
    this.#onCancel?.();
  }
}

/** A streaming call from the client's point of view. */
export class TestStream {
  readonly answers: Uint8Array[] = [];
  /** Text of the error that ended the stream. */
  failure: string | undefined;
  /** Whether the client reads. If not, the server is told to wait after each message. */
  reads = true;
  /** True after the server has ended the stream. */
  isEnded = false;
  /** True while the server reads no messages. */
  isPaused = false;
  #take: ((message: Uint8Array) => void) | undefined;
  #onCancel: (() => void) | undefined;
  #onDrain: (() => void) | undefined;
  #onHalfClose: (() => void) | undefined;

  constructor(path: string, handler: GrpcStreamHandler, metadata: Metadata, openedMs?: number) {
    const stream: Partial<ServerStream> = {
      path,
      metadata,
      peer: { address: "127.0.0.1", openedMs } as ServerCall["peer"],
      onMessage: (listener) => {
        this.#take = listener;
      },
      onCancel: (listener) => {
        this.#onCancel = () => listener("cancelled");
      },
      onDrain: (listener) => {
        this.#onDrain = listener;
      },
      onHalfClose: (listener) => {
        this.#onHalfClose = listener;
      },
      end: () => {
        this.isEnded = true;
      },
      holdRequest: () => undefined,
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
      },
      write: (answer) => {
        this.answers.push(answer instanceof Uint8Array ? answer : concatBytes(answer));
        return this.reads;
      },
      fail: (_code, text) => {
        this.failure ??= text;
      },
    };
    handler(stream as ServerStream);
  }

  send(message: Uint8Array): void {
    this.#take?.(message);
  }

  /** Cancels the stream, as the client. */
  cancel(): void {
    this.#onCancel?.();
  }

  /** Ends the client's side of the stream. */
  halfClose(): void {
    this.#onHalfClose?.();
  }

  /** Resumes reading, as the client. */
  drain(): void {
    this.reads = true;
    this.#onDrain?.();
  }
}

/** A cluster directory without other members. */
const alone: PeerRpcPort = {
  members: () => Promise.resolve({ kind: "closed" }),
  versions: () => Promise.resolve({ kind: "closed" }),
  identity: () => Promise.resolve({ kind: "closed" }),
  sameUrls: () => Promise.resolve({ same: true }),
  promote: () => Promise.reject(new Error("nobody answers")),
  lease: () => Promise.reject(new Error("nobody answers")),
};

const noLink: PeerLink = {
  addPeer: () => undefined,
  updatePeer: () => undefined,
  removePeer: () => undefined,
  send: () => undefined,
  sendSnapshot: (_message, database) => database.close(),
  activeSince: () => 0,
};

type Peers = Pick<MonitorParts, "post" | "activeSince">;

const noPeers: Peers = { post: async () => ({ kind: "closed" }), activeSince: () => 0 };

/** A single member with all services for clients. Its disk is in memory, and its clock stands still between calls. */
export class ServedMember {
  readonly member: Member;
  readonly clock: VirtualClock;
  readonly metrics: ServerMetrics;
  /** Memory of the responses that clients have not read. */
  readonly answers: GrpcResponseLimiter;
  readonly #handlers: Map<string, GrpcUnaryHandler> = new Map();
  readonly #streamHandlers: Map<string, GrpcStreamHandler> = new Map();
  readonly streams: OpenStreams;
  readonly auditLines: string[] = [];
  readonly refusals: Refusals;
  readonly status: StatusMonitor;

  private constructor(
    member: Member,
    clock: VirtualClock,
    metrics: ServerMetrics,
    config: ServerConfig,
    logger: Logger,
    jwt: JwtTokens | undefined,
    peers: Peers = noPeers,
  ) {
    this.member = member;
    this.clock = clock;
    this.metrics = metrics;
    const server: CallServer = {
      unary: (path, handler) => void this.#handlers.set(path, handler),
      stream: (path, handler) => void this.#streamHandlers.set(path, handler),
    };
    const status = new StatusMonitor(member, {
      logger,
      dialError: () => undefined,
      checkConnection: async () => "",
      ...peers,
      diskState: () => ({ kind: "working" }),
    });
    this.status = status;
    const audit = new AuditLog(member, { write: (line) => void this.auditLines.push(line) });
    const observers = { clients: new RefusedClients(clock), traffic: metrics.calls.traffic, audit };
    this.refusals = new Refusals(member, status, logger, observers);
    this.answers = new GrpcServer({ clock, memory: poolWith({ responses: answerBytesMax }) }).answers;
    this.streams = registerServices([server], {
      member,
      logger,
      clock,
      scheduler: member.scheduler,
      metrics: metrics.requests,
      refusals: this.refusals,
      onFatal: (error) => {
        throw error;
      },
      users: new Users(member, jwt, false),
      passwords: new Passwords(clock, member.pool.requests, 4, 1, () =>
        Promise.resolve({ run: (job) => Promise.resolve(runJob(job)), close: () => undefined }),
      ),
      config,
      status,
      certificates: new ClientCertificates(clock),
      random: new SeededRandom(2),
      answers: this.answers,
      traffic: metrics.calls.traffic,
    });
  }

  /** Starts a member with these command line flags, and waits until it is the leader. */
  static async start(
    flags: readonly string[] = [],
    logger: Logger = silentLogger,
    jwt?: JwtTokens,
  ): Promise<ServedMember> {
    const config = configOf(flags);
    const clock = new VirtualClock();
    const metrics = new ServerMetrics(config.warningApplyDurationMs, () => undefined);
    const disk = new MemoryDisk();
    const ports = {
      clock,
      scheduler: newScheduler(clock),
      random: new SeededRandom(1),
      disk,
      logger,
      peerRpc: alone,
      mode: { kind: "flags" } as const,
      observer: metrics.store.observer,
    };
    const options = memberOptions(config, disk);
    const opening: { storage?: Storage } = {};
    const opened = openMember(options, ports).then((storage) => {
      opening.storage = storage;
    });
    await clock.until(() => opening.storage !== undefined);
    await opened;
    const member = new Member(options, ports, opening.storage as Storage, noLink, silentMemberListener);
    member.start();
    await clock.until(() => member.isLeader && member.publisher.isPublished);
    return new ServedMember(member, clock, metrics, config, logger, jwt);
  }

  /** Gives the services to a member that runs already, for example in a `MemoryCluster`. */
  static around(member: Member, clock: VirtualClock, peers: Peers): ServedMember {
    const config = configOf([]);
    const metrics = new ServerMetrics(config.warningApplyDurationMs, () => undefined);
    return new ServedMember(member, clock, metrics, config, silentLogger, undefined, peers);
  }

  /** Returns the handler of a method, for a test that brings its own transport. */
  handlersOf(path: string): {
    readonly unary: GrpcUnaryHandler | undefined;
    readonly stream: GrpcStreamHandler | undefined;
  } {
    return { unary: this.#handlers.get(path), stream: this.#streamHandlers.get(path) };
  }

  /** Starts a call. Time stands still until `answerTo`. @param peer by default, a new connection. */
  begin(path: string, message: Uint8Array, metadata?: Metadata, peer?: CallPeer): TestCall {
    const call = new TestCall(path, message, metadata, peer);
    this.#handlers.get(path)?.(call.serverCall);
    return call;
  }

  /** Advances the time until the call is answered. @throws Error with the text of the call's failure. */
  async answerTo(call: TestCall): Promise<Uint8Array> {
    await this.clock.until(() => call.answer !== undefined);
    const { answer = new Error("the call was not answered") } = call;
    if (answer instanceof Error) throw answer;
    return answer;
  }

  call(path: string, message: Uint8Array): Promise<Uint8Array> {
    return this.answerTo(this.begin(path, message));
  }

  /** The paths of all methods that have a handler. */
  get paths(): string[] {
    return [...this.#handlers.keys(), ...this.#streamHandlers.keys()];
  }

  hasStream(path: string): boolean {
    return this.#streamHandlers.has(path);
  }

  stream(path: string, metadata: Metadata = new Metadata(), openedMs: number = this.clock.nowMs()): TestStream {
    const handler = this.#streamHandlers.get(path);
    if (handler === undefined) throw new Error(`there is no ${path}`);
    return new TestStream(path, handler, metadata, openedMs);
  }

  /** Returns the store's metrics by name and labels. */
  storeSamples(): ReadonlyMap<string, number> {
    const w = new MetricsWriter();
    this.metrics.store.write(w, this.member);
    const lines = w.text().matchAll(/^([a-z]\S*) (\S+)$/gm);
    return new Map([...lines].map(([, name = "", value]) => [name, Number(value)]));
  }
}
