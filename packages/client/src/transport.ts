/**
 * The interface between the client and gRPC: calls and streams at one endpoint. `@quorate/grpc` implements it, and
 * tests have a fake.
 */
import type { Explained } from "@quorate/api";
import type { ResponseMemory } from "@quorate/base";
import type { Endpoint } from "./endpoint.ts";

/** A call or a stream that ended with a status other than OK. */
export interface Failure extends Explained {
  readonly ok: false;
  /** gRPC status code. */
  readonly status: number;
  readonly message: string;
  /** The server's explanation from the status details: which member refused, why, and what to do next. */
  readonly explanation: string | undefined;
  /** True if the server has certainly not received the request, so that retrying it is safe. */
  readonly unsent: boolean;
  /** For a deadline: why the last attempt to connect has failed. It becomes part of the message. */
  readonly lastError?: string | undefined;
}

/** How a call ended. */
export type Outcome = { readonly ok: true; readonly message: Uint8Array } | Failure;

/** How a stream ended. */
export type StreamEnd = { readonly ok: true } | Failure;

/** Metadata. Names are in lower case. */
export type Fields = ReadonlyArray<readonly [name: string, value: string]>;

/**
 * Metadata that requires a leader. A member without one refuses the call, and ends a stream when it loses the leader.
 */
export const requireLeader: readonly [name: string, value: string] = ["hasleader", "true"];

export const isLeaderField = ([name, value]: Fields[number]): boolean =>
  name === requireLeader[0] && value === requireLeader[1];

export interface CallOptions {
  readonly metadata: Fields;
  /** Timeout in milliseconds. Infinity disables it. */
  readonly timeoutMs: number;
  /** Cancels the call, also at the server. It ends with the status "canceled". */
  readonly signal?: AbortSignal | undefined;
  /** The call changes nothing, so it may be sent again. */
  readonly isRead?: boolean;
}

/** Receives the events of a stream. */
export interface StreamListener {
  /** The response headers. Not called if the server sends only a status. */
  headers?(fields: Fields): void;
  message(message: Uint8Array): void;
  /** `write` may be called again after it returned false. */
  drained?(): void;
  /** Called once, as the last call. */
  ended(end: StreamEnd): void;
}

/** The client's side of a bidirectional stream. After the end of the stream, the methods have no effect. */
export interface Stream {
  /**
   * Sends a message. The caller must not change its bytes afterwards.
   *
   * @returns false if the caller should wait for `drained`. The message is sent in any case.
   */
  write(message: Uint8Array): boolean;
  /** Ends the client's side. The server may continue to send. */
  end(): void;
  /** Cancels the stream, also at the server. It ends with the status "canceled". */
  cancel(): void;
  /** Stops receiving messages. When the flow control window is full, the server must stop too. */
  pause(): void;
  resume(): void;
}

export interface Transport {
  /** Changes with each received byte, also in the middle of a message. @internal */
  readonly bytesRead?: number | undefined;
  /** Calls `done` exactly once, and not before it returns. */
  unary(path: string, message: Uint8Array, options: CallOptions, done: (outcome: Outcome) => void): void;
  /** Opens a stream. Does not call the listener before it returns. Without a connection, the stream ends with `unsent`. */
  stream(path: string, metadata: Fields, listener: StreamListener): Stream;
  /** Refuses new calls, waits for the running ones, and closes the connection. */
  close(): Promise<void>;
}

/** Another name for `Transport`. */
export type StreamTransport = Transport;

/** Certificates and keys as PEM text. */
export interface TlsOptions {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Do not verify the server's certificate. Only for tests. */
  readonly insecureSkipVerify?: boolean | undefined;
  /** The name or IP address in the server's certificate, if it differs from the endpoint's host. */
  readonly serverName?: string | undefined;
  /**
   * Called for each new connection. The result replaces `ca`, `cert` and `key`, so that renewed certificates take effect
   * without a restart. It is also called every 5 s for an open connection, which ends if `ca` has lost its CA.
   */
  readonly renewed?: (() => Pick<TlsOptions, "ca" | "cert" | "key">) | undefined;
}

/** Timeouts of a connection. */
export interface ConnectionLimits {
  /** Timeout of connecting. 0 or less disables it. */
  readonly dialTimeoutMs: number;
  /** After the timeout, the attempt to connect may go on for later calls, up to this time. */
  readonly dialMsMax?: number | undefined;
  /** While calls or streams are open, the connection is pinged after this time without traffic. At least 10 s. */
  readonly keepaliveTimeMs: number;
  /** A connection is closed if it does not answer a ping within this time. */
  readonly keepaliveTimeoutMs: number;
  /** Maximum size of a response. By default, there is no limit. */
  readonly responseBytesMax?: number | undefined;
  /** Limits the memory of large responses while they are received. By default, there is no limit. */
  readonly responseMemory?: ResponseMemory | undefined;
  /** The connection is for the status of the cluster. A member that is not ready accepts only such connections. */
  readonly isForStatus?: boolean | undefined;
}

/**
 * Creates the transport of an endpoint. It may connect only at the first call.
 *
 * @param tls undefined for connections without TLS.
 * @param onLost called when the server ends an established connection, even if no call is running.
 */
export type Connect = (
  endpoint: Endpoint,
  tls: TlsOptions | undefined,
  limits: ConnectionLimits,
  onLost?: () => void,
) => Transport;
