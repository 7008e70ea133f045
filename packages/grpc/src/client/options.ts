/** Options of the gRPC client. */
import type { Clock, Random, ResponseMemory } from "@quorate/base";
import type { LookupFunction, Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import type { Metadata } from "../metadata.ts";

/** The server: a TCP address, a Unix socket, or a function that returns a connected or connecting socket. */
export type DialTarget =
  { readonly host: string; readonly port: number } | { readonly path: string } | { readonly connect: () => Socket };

export interface BackoffOptions {
  /** Pause after the first failure. */
  readonly baseMs: number;
  readonly maxMs: number;
  readonly factor: number;
  /** Maximum random deviation from the pause, as a fraction of it. */
  readonly jitter: number;
}

export interface ClientKeepaliveOptions {
  /**
   * Time without traffic from the server after which the client sends a ping. 0 disables pings. Servers close
   * connections that ping too often.
   */
  readonly timeMs: number;
  /** Timeout of the answer to a ping. Then the client closes the connection. */
  readonly timeoutMs: number;
  /** Also sends pings while no call is open. */
  readonly withoutCalls: boolean;
}

export interface GrpcClientOptions {
  readonly target: DialTarget;
  /** Returns the lookup of the host for one attempt to connect. By default, Node looks it up. */
  readonly newLookup?: () => { readonly lookup: LookupFunction; whyLate(): string | undefined };
  /** Time to connect to one of several addresses of the host. Default: that of Node. */
  readonly addressAttemptMs?: number;
  /**
   * Options for `tls.connect`, or a function that returns them for each connection. Without them, the client does not use
   * TLS. The default for `servername` is the host. An open connection ends when the function no longer returns its
   * authority.
   */
  readonly tls?: ConnectionOptions | (() => ConnectionOptions);
  /** The `:authority` header. Default: host and port. */
  readonly authority?: string;
  readonly userAgent?: string;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly receiveMessageBytesMax?: number;
  /**
   * Limits the memory of large responses to unary calls while they are received. Clients can share it with each other,
   * and with a server that passes the responses on. By default, there is no limit.
   */
  readonly responseMemory?: ResponseMemory;
  readonly headerBytesMax?: number;
  readonly streamWindowBytes?: number;
  readonly connectionWindowBytes?: number;
  /** Timeout from connecting until the server's settings arrive. 0 or less disables it. */
  readonly connectTimeoutMs?: number;
  /**
   * An attempt goes on after its timeout, up to this time, so that a slow server is reached at all. The waiting calls fail
   * after each timeout, and can move to another server. Calls on a marked connection keep waiting.
   */
  readonly connectMsMax?: number | undefined;
  readonly backoff?: Partial<BackoffOptions>;
  readonly keepalive?: Partial<ClientKeepaliveOptions>;
  /**
   * Maximum number of calls that wait for a connection or a free stream. Further calls fail with RESOURCE_EXHAUSTED.
   */
  readonly waitingCallsMax?: number;
  /** Marks the connection, so that a server with `acceptsOnlyMarked` accepts it. */
  readonly isMarked?: boolean;
  /** Called after each change of the state. `reason` explains a failure. */
  readonly onState?: (state: ClientState, reason: string) => void;
}

/**
 * States of the client:
 *
 * ```
 *   idle ──call, connect()──► connecting ──settings──► ready
 *     ▲                          │  ▲                    │
 *     │                       failed ──backoff──┘        │
 *     └──────────────connection ended ◄──────────────────┘        closed: for good
 * ```
 */
export type ClientState = "idle" | "connecting" | "ready" | "failed" | "closed";

export interface GrpcCallOptions {
  readonly metadata?: Metadata;
  /** Timeout of the call. Then it fails with DEADLINE_EXCEEDED. The server gets the timeout too. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** The call changes nothing. So it may be sent again if there is no memory for its response (`responseMemory`). */
  readonly isRead?: boolean;
  /** Lets the call wait until the server can be reached. Otherwise it fails with UNAVAILABLE. */
  readonly waitForReady?: boolean;
}
