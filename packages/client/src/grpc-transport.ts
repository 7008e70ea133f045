/** The transport over Quorate's own gRPC client. */
import { decodeStatusDetails, ownUserAgent, Status } from "@quorate/api";
import {
  type CallStatus,
  type ClientCall,
  type ClientState,
  GrpcClient,
  type GrpcClientOptions,
  GrpcStatusError,
  Metadata,
} from "@quorate/grpc";
import { checkServerName } from "@quorate/platform/certificate-names";
import { hostLookups } from "@quorate/platform/names";
import { addressAttemptMs } from "@quorate/platform/tcp";
import { isIP } from "node:net";
import type { Endpoint } from "./endpoint.ts";
import { soon } from "./time.ts";
import type {
  CallOptions,
  ConnectionLimits,
  Failure,
  Fields,
  Outcome,
  Stream,
  StreamListener,
  Transport,
  TlsOptions,
} from "./transport.ts";

/** Start of the gRPC client's error text if it had no connection and sent nothing. */
const neverSent = 'connection error: desc = "transport: Error while dialing';

const responseBytesMaxDefault = 2 ** 31 - 1;

/**
 * More calls at a time use another connection. Members serve a limited number of calls per connection, Quorate 20,000.
 * Above it, calls that wait for locks would hold back all others.
 */
const callsMax = 10_000;

/**
 * Short pauses between attempts to connect, so that a server is found soon after a long downtime. `Caller` limits the
 * rate of calls.
 */
const backoff = { baseMs: 100, maxMs: 800 };

/** Servers close connections with more than one ping per 5 s. etcd's own client uses at least 10 s too. */
const keepaliveTimeMsMin = 10_000;

export const limitsDefault: ConnectionLimits = {
  dialTimeoutMs: 2000,
  keepaliveTimeMs: 10_000,
  keepaliveTimeoutMs: 6000,
};

/** Options of `tls.connect`. They are spelled out, so that users of the client do not need the types of Node. */
export interface NodeTlsOptions {
  ca?: string;
  cert?: string;
  key?: string;
  servername?: string;
  checkServerIdentity?: (host: string, certificate: object) => Error | undefined;
  rejectUnauthorized: boolean;
  allowPartialTrustChain: boolean;
}

/** TLS does not allow an IP address as the server name (RFC 6066 §3). So it is only compared with the certificate. */
function nameOptions(serverName: string): Pick<NodeTlsOptions, "servername" | "checkServerIdentity"> {
  const address = serverName.replace(/^\[(.*)\]$/, "$1");
  if (isIP(address) === 0) return { servername: serverName };
  return {
    servername: "",
    checkServerIdentity: (_host, certificate) => checkServerName(address, certificate),
  };
}

/** Returns the options of `tls.connect` for one connection. */
export function toNodeTls(tls: TlsOptions): NodeTlsOptions {
  const { ca, cert, key } = tls.renewed?.() ?? tls;
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    checkServerIdentity: checkServerName,
    ...(tls.serverName === undefined ? {} : nameOptions(tls.serverName)),
    rejectUnauthorized: tls.insecureSkipVerify !== true,
    // As in Go, a CA need not be self-signed.
    allowPartialTrustChain: true,
  };
}

function failure(error: GrpcStatusError): Failure {
  const { statusDetails } = error;
  return {
    ok: false,
    status: error.code,
    message: error.details,
    explanation: undefined,
    ...(statusDetails === undefined ? {} : decodeStatusDetails(statusDetails)),
    unsent: error.code === Status.unavailable && error.details.startsWith(neverSent),
  };
}

function toMetadata(fields: Fields): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of fields) metadata.add(name, value);
  return metadata;
}

/** Connects a stream of the gRPC client with the listener. */
function attach(call: ClientCall, listener: StreamListener, onEnd: () => void): Stream {
  let isOpening = true;
  call.onHeaders((metadata) => listener.headers?.([...metadata]));
  call.onMessage((message) => listener.message(message));
  call.onDrain(() => listener.drained?.());
  call.onStatus((status: CallStatus) => {
    onEnd();
    const end = status.code === Status.ok ? ({ ok: true } as const) : failure(new GrpcStatusError(status));
    if (isOpening) soon(() => listener.ended(end));
    else listener.ended(end);
  });
  isOpening = false;
  return call;
}

/** One connection, with the number of its running calls. */
interface PooledConnection {
  readonly client: GrpcClient;
  calls: number;
}

class GrpcTransport implements Transport {
  readonly #options: GrpcClientOptions;
  readonly #onLost: (() => void) | undefined;
  /** The first one stays. The others exist while all before them are full. */
  readonly #pool: PooledConnection[] = [];
  #isClosed = false;

  constructor(
    endpoint: Endpoint,
    tls: TlsOptions | undefined,
    limits: ConnectionLimits,
    onLost: (() => void) | undefined,
  ) {
    const { host, port } = endpoint;
    this.#onLost = onLost;
    this.#options = {
      target: endpoint.unix ? { path: host } : { host, port },
      newLookup: () => hostLookups.forSocket(),
      addressAttemptMs: addressAttemptMs(),
      connectTimeoutMs: limits.dialTimeoutMs,
      connectMsMax: limits.dialMsMax,
      backoff,
      isMarked: limits.isForStatus === true,
      keepalive: {
        // The gRPC client sends a ping after one to two of these periods without traffic.
        timeMs: Math.max(limits.keepaliveTimeMs, keepaliveTimeMsMin) / 2,
        timeoutMs: limits.keepaliveTimeoutMs,
      },
      receiveMessageBytesMax: limits.responseBytesMax ?? responseBytesMaxDefault,
      ...(limits.responseMemory === undefined ? {} : { responseMemory: limits.responseMemory }),
      ...(tls === undefined ? {} : { tls: () => toNodeTls(tls) }),
    };
    this.#open();
  }

  get bytesRead(): number {
    return this.#pool.reduce((sum, { client }) => sum + client.bytesRead, 0);
  }

  #open(): PooledConnection {
    let before: ClientState = "idle";
    const onState = (state: ClientState): void => {
      const isLost = before === "ready" && state === "idle";
      before = state;
      if (isLost) this.#onLost?.();
    };
    const line = { client: new GrpcClient({ ...this.#options, userAgent: ownUserAgent, onState }), calls: 0 };
    this.#pool.push(line);
    return line;
  }

  /** Returns a connection for one more call. */
  #take(): PooledConnection {
    // A closed connection refuses the call.
    const line = this.#pool.find(({ calls }) => calls < callsMax || this.#isClosed) ?? this.#open();
    line.calls += 1;
    return line;
  }

  #release(line: PooledConnection): void {
    line.calls -= 1;
    // Close a later connection only if an earlier one has room. Otherwise each call would open it again.
    const withRoom = this.#pool.findIndex(({ calls }) => calls < callsMax);
    const idle = this.#pool.findIndex(({ calls }, i) => i > withRoom && calls === 0);
    if (idle < 0) return;
    const [closed] = this.#pool.splice(idle, 1);
    closed?.client.close().catch(() => undefined);
  }

  unary(path: string, message: Uint8Array, options: CallOptions, done: (outcome: Outcome) => void): void {
    const limits = {
      ...(Number.isFinite(options.timeoutMs) ? { timeoutMs: options.timeoutMs } : {}),
      ...(options.signal === undefined ? {} : { signal: options.signal }),
      ...(options.isRead === true ? { isRead: true } : {}),
    };
    const line = this.#take();
    let isSending = true;
    line.client.unary(path, message, { metadata: toMetadata(options.metadata), ...limits }, (error, reply) => {
      this.#release(line);
      if (reply !== undefined) done({ ok: true, message: reply.message });
      else if (error !== undefined && isSending) soon(() => done(failure(error)));
      else if (error !== undefined) done(failure(error));
    });
    isSending = false;
  }

  stream(path: string, metadata: Fields, listener: StreamListener): Stream {
    const line = this.#take();
    return attach(line.client.stream(path, { metadata: toMetadata(metadata) }), listener, () => this.#release(line));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#pool.map(({ client }) => client.close()));
  }
}

/** Connects over HTTP/2. This is the default `Connect`. */
export function grpcConnect(
  endpoint: Endpoint,
  tls: TlsOptions | undefined,
  limits: ConnectionLimits,
  onLost?: () => void,
): Transport {
  return new GrpcTransport(endpoint, tls, limits, onLost);
}
