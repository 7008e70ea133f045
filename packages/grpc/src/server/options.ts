/** Options of the gRPC server, with their defaults. */
import {
  type Call,
  type Clock,
  type CountedConnection,
  largestLimits,
  MemoryPool,
  newScheduler,
  type Scheduler,
  type UnaryCall,
} from "@quorate/base";
import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import { defaultFloodLimits, type FloodLimits } from "../h2/flood-guard.ts";
import { systemClock } from "../system-clock.ts";
import type { HttpHandler } from "./http-exchange.ts";
import type { RemoteEnd } from "./peer.ts";

/** Takes over an HTTP/1.1 connection. `firstBytes` were already read from the socket. */
export type Http1Handler = (socket: Socket, firstBytes: Buffer) => void;

/** Receives events for metrics and logs. The methods must return quickly and must not throw. */
export interface GrpcServerObserver {
  connectionOpened?(peer: RemoteEnd): void;
  /** @param reason text for the log. */
  connectionClosed?(peer: RemoteEnd, reason: string): void;
  /** Called when a client has broken the protocol or exceeded a limit. The server has told it so in GOAWAY. */
  connectionFailed?(peer: RemoteEnd, http2Code: number, reason: string): void;
  callStarted?(path: string, streaming: boolean): void;
  /** @param code the status of the call. For a cancelled call, the status that would have been sent. */
  callEnded?(path: string, streaming: boolean, code: number, tookMs: number): void;
  /** Follows `callEnded` for a unary call, which still has its request. */
  unaryEnded?(call: UnaryCall, code: number, tookMs: number, responseBytes: number): void;
  /** Called for each message of a stream. */
  streamReceived?(call: Call, message: Uint8Array): void;
  streamSent?(call: Call, bytes: number): void;
}

export interface KeepaliveOptions {
  /**
   * Minimum interval between two pings of a client that receives no data. Faster clients are disconnected with
   * `too_many_pings`.
   */
  readonly minPingIntervalMs: number;
  /** Also allows this interval without open calls. Otherwise the minimum is then two hours. */
  readonly permitWithoutCalls: boolean;
  /** Time without traffic after which the server pings a client. 0 disables pings. */
  readonly timeMs: number;
  /** Timeout of the answer to a ping. 0 disables pings. */
  readonly timeoutMs: number;
}

export interface GrpcServerOptions {
  readonly clock?: Clock;
  /** The scheduler of the process, with the same clock. By default, the server has its own. */
  readonly scheduler?: Scheduler;
  /** The memory of all connections together. */
  readonly memory?: MemoryPool;
  readonly observer?: GrpcServerObserver;
  /** Told when the server is done with parts of a large response, so that the process can free such buffers early. */
  readonly onBytesPassed?: (bytes: number) => void;
  /** Maximum number of open calls on one connection. */
  readonly maxConcurrentStreams?: number;
  /** Maximum size of a received message. */
  readonly receiveMessageBytesMax?: number;
  /** Maximum size of the body of an HTTP/2 request that is not gRPC. Default: that of a message. */
  readonly httpBodyBytesMax?: number;
  /** Maximum size of a header list, both compressed and decoded. */
  readonly headerBytesMax?: number;
  readonly streamWindowBytes?: number;
  readonly connectionWindowBytes?: number;
  /** When a client leaves more output than this unread, the server stops reading from it. */
  readonly unsentBytesMax?: number;
  /** Maximum number of connections. Further ones are closed immediately. */
  readonly connectionsMax?: number;
  /** Returns the entry of a socket in the budget for connections, if it has one. */
  readonly countedConnection?: (socket: Socket) => CountedConnection | undefined;
  /** The methods whose calls need `admitsStream` of that entry. */
  readonly lastingPaths?: ReadonlySet<string>;
  /** Timeout for the client's preface and settings. */
  readonly handshakeTimeoutMs?: number;
  readonly keepalive?: Partial<KeepaliveOptions>;
  readonly flood?: Partial<FloodLimits>;
  /** Serves HTTP/1.1 requests on the same port: a server of node:http, or a function. By default they are refused. */
  readonly http1?: HttpServer | Http1Handler;
  /** Serves HTTP/2 requests that are not gRPC. By default they get status 415, as from grpc-go. */
  readonly http2?: HttpHandler;
}

export interface ServerSettings extends Required<Omit<GrpcServerOptions, "http1" | "http2">> {
  readonly keepalive: KeepaliveOptions;
  readonly flood: FloodLimits;
}

/** Adds the defaults. */
export function toSettings(options: GrpcServerOptions): ServerSettings {
  const clock = options.clock ?? systemClock;
  const receiveMessageBytesMax = options.receiveMessageBytesMax ?? 4 * 1024 * 1024;
  return {
    clock,
    memory: options.memory ?? new MemoryPool(largestLimits.pool),
    scheduler: options.scheduler ?? newScheduler(clock),
    observer: options.observer ?? {},
    onBytesPassed: options.onBytesPassed ?? (() => undefined),
    maxConcurrentStreams: options.maxConcurrentStreams ?? 20_000,
    receiveMessageBytesMax,
    httpBodyBytesMax: options.httpBodyBytesMax ?? receiveMessageBytesMax,
    headerBytesMax: options.headerBytesMax ?? 64 * 1024,
    streamWindowBytes: options.streamWindowBytes ?? 1024 * 1024,
    connectionWindowBytes: options.connectionWindowBytes ?? 4 * 1024 * 1024,
    unsentBytesMax: options.unsentBytesMax ?? 1024 * 1024,
    connectionsMax: options.connectionsMax ?? Number.POSITIVE_INFINITY,
    countedConnection: options.countedConnection ?? (() => undefined),
    lastingPaths: options.lastingPaths ?? new Set(),
    handshakeTimeoutMs: options.handshakeTimeoutMs ?? 10_000,
    keepalive: {
      minPingIntervalMs: 5000,
      permitWithoutCalls: false,
      timeMs: 7_200_000,
      timeoutMs: 20_000,
      ...options.keepalive,
    },
    flood: { ...defaultFloodLimits, ...options.flood },
  };
}
