import {
  type ClientRequest,
  type IncomingMessage,
  Agent as PlainAgent,
  request as plainRequest,
  type RequestOptions,
} from "node:http";
import { Agent as SecureAgent, request as secureRequest } from "node:https";
import { connect, isIP, type Socket, type TcpNetConnectOpts } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type ConnectionOptions, connect as secureConnect } from "node:tls";
import { clientTlsOptions, HostLookups, type TlsPolicy } from "@quorate/platform";
import { type LocalNetwork, type Neighbour, type NeighbourAnswer, neighbourQueries } from "../neighbours.ts";
import type { ResponseSplitter } from "../streams/response-splitter.ts";
import { parseTarget, type UrlTarget } from "./urls.ts";

/**
 * Do not reuse a connection after this time, because etcd closes it after 5 s. It is longer than the interval of probes,
 * so that they need no TLS handshakes.
 */
const reuseWithinMs = 4_500;
/** The same as in etcd. */
const tcpKeepAliveMs = 30_000;

/** A complete response. */
export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  /** The body, as bytes and as text. */
  readonly bytes: Uint8Array;
  readonly body: string;
}

/** How a member connects to its peers. */
export interface DialSettings {
  /** Needed for https URLs, unless the certificates are signed by an authority that the system trusts. */
  readonly tls?: TlsPolicy | undefined;
  /** The local address for connections. By default, the system chooses it. */
  readonly localAddress?: string | undefined;
  /** Only for a member that shares its thread with others. */
  readonly network?: LocalNetwork | undefined;
}

interface DialerOptions {
  readonly dialTimeoutMs: number;
  /** The number of reusable connections for each peer. */
  readonly connectionsMax?: number;
  /** Closes each connection after its response. */
  readonly closesConnections?: boolean;
  /** By default, those that all members share. */
  readonly lookups?: HostLookups;
}

export interface ExchangeOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The time from the start of the connection to the end of the response. */
  readonly timeoutMs: number;
  /**
   * Repeats the request once if a reused connection turns out to be closed. Use it only for requests that may arrive
   * twice.
   */
  readonly repeatable: boolean;
  /** The longest response, by default 64 KiB. */
  readonly answerBytesMax?: number;
  /** Called with each request, so that the caller can destroy it. */
  readonly onRequest?: (request: ClientRequest) => void;
}

/** The longest response, except to some queries. Decoding a megabyte of JSON can take half a second. */
const answerBytesMaxDefault = 64 * 1024;

/** For the names of members. */
const memberLookups = new HostLookups(4096);

/** Makes the HTTP requests of one member to its peers. It uses only HTTP/1.1, without redirects and compression. */
export class Dialer {
  readonly #tls: TlsPolicy | undefined;
  readonly #localAddress: string | undefined;
  readonly #network: LocalNetwork | undefined;
  readonly #dialTimeoutMs: number;
  readonly #lookups: HostLookups;
  readonly #plain: PlainAgent;
  readonly #secure: SecureAgent;

  constructor(options: DialSettings & DialerOptions) {
    this.#tls = options.tls;
    this.#localAddress = options.localAddress;
    this.#network = options.network;
    this.#dialTimeoutMs = options.dialTimeoutMs;
    this.#lookups = options.lookups ?? memberLookups;
    const agent = {
      keepAlive: options.closesConnections !== true,
      maxSockets: options.connectionsMax ?? 8,
      timeout: reuseWithinMs,
      scheduling: "lifo",
    } as const;
    this.#plain = new PlainAgent(agent);
    // The certificate is not sent again when a TLS session is resumed.
    this.#secure = new SecureAgent({ ...agent, maxCachedSessions: 0 });
  }

  /**
   * Starts a request. The connection must be open within the dial timeout. The caller writes the body and ends the
   * request. Errors arrive as the event `error`.
   *
   * @param connection `own` closes the connection after the request. So does a splitter, which also receives the body
   * of the response.
   * @throws Error if `url` is invalid.
   */
  start(
    url: string,
    method: string,
    path: string,
    headers: Readonly<Record<string, string>>,
    connection: "kept" | "own" | ResponseSplitter,
  ): ClientRequest {
    const target = parseTarget(url);
    if (target === undefined) throw new Error(`unsupported URL ${JSON.stringify(url)}`);
    const common = {
      method,
      path,
      headers: { ...headers, Host: target.authority },
      timeout: this.#dialTimeoutMs,
      ...(target.socketPath === undefined
        ? { hostname: target.hostname, ...this.#route(target.port) }
        : { socketPath: target.socketPath }),
    };
    const request = this.#request(target, common, connection);
    const tooLate = (): void => void request.destroy(new Error(`dial ${url}: i/o timeout`));
    request.once("timeout", tooLate);
    // Without this listener, Node would close the connection and report nothing, so the caller would wait forever.
    request.once("upgrade", (_response, socket: Socket) => {
      socket.destroy();
      request.emit("error", new Error("the response changes to another protocol"));
    });
    request.once("socket", (socket) => {
      const connected = (): void => {
        request.off("timeout", tooLate);
        socket.setTimeout(0);
      };
      socket.setNoDelay(true);
      socket.setKeepAlive(true, tcpKeepAliveMs);
      if (request.reusedSocket || !(target.secure || socket.connecting)) connected();
      else socket.once(target.secure ? "secureConnect" : "connect", connected);
    });
    return request;
  }

  #request(target: UrlTarget, common: RequestOptions, connection: "kept" | "own" | ResponseSplitter): ClientRequest {
    if (typeof connection === "object") {
      const createConnection = (): Socket => this.#connectWithSplitter(target, connection);
      return (target.secure ? secureRequest : plainRequest)({ ...common, createConnection });
    }
    if (!target.secure) return plainRequest({ ...common, agent: connection === "own" ? false : this.#plain });
    const agent = connection === "own" ? false : this.#secure;
    return secureRequest({ ...common, agent, ...this.#tlsOptions() });
  }

  #connectWithSplitter(target: UrlTarget, splitter: ResponseSplitter): Socket {
    const { hostname, port, socketPath } = target;
    const where = socketPath === undefined ? { host: hostname, ...this.#route(port) } : { path: socketPath };
    const options = { ...where, timeout: this.#dialTimeoutMs, onread: splitter.onread };
    const name = hostname === "" ? target.authority : hostname;
    const socket = target.secure
      ? secureConnect({
          ...options,
          ...this.#tlsOptions(),
          servername: isIP(name) === 0 ? name : "",
          ALPNProtocols: ["http/1.1"],
        })
      : connect(options);
    splitter.attach(socket);
    return socket;
  }

  #route(port: number): Pick<TcpNetConnectOpts, "port" | "localAddress" | "lookup"> {
    const route = { port: this.#network?.portFor(port) ?? port, lookup: this.#lookups.forSocket };
    return this.#localAddress === undefined ? route : { ...route, localAddress: this.#localAddress };
  }

  #tlsOptions(): ConnectionOptions {
    return this.#tls === undefined ? {} : clientTlsOptions(this.#tls);
  }

  /** Returns the member at `url` if it can be called without a socket now. */
  neighbourAt(url: string): Neighbour | undefined {
    const neighbour = this.#network?.neighbourAt(url);
    return neighbour === "down" ? undefined : neighbour;
  }

  /** Makes a request and reads the response. */
  async exchange(url: string, method: string, path: string, options: ExchangeOptions): Promise<HttpAnswer> {
    const neighbour = this.#network?.neighbourAt(url);
    if (neighbour === "down") throw new Error(`${method} ${url}${path}: the member does not run`);
    const query = neighbourQueries.get(path);
    if (neighbour !== undefined && query !== undefined) {
      return await answerWithin(options.timeoutMs, query(neighbour.host, Buffer.from(options.body ?? []), path));
    }
    try {
      return await this.#exchangeOnce(url, method, path, options);
    } catch (cause) {
      if (!options.repeatable || !(cause instanceof StaleConnectionError)) throw cause;
      return await this.#exchangeOnce(url, method, path, options);
    }
  }

  #exchangeOnce(url: string, method: string, path: string, options: ExchangeOptions): Promise<HttpAnswer> {
    return new Promise<HttpAnswer>((resolve, reject) => {
      const length = options.body === undefined ? {} : { "Content-Length": String(options.body.length) };
      const request = this.start(url, method, path, { ...options.headers, ...length }, "kept");
      options.onRequest?.(request);
      const timer = setTimeout(() => request.destroy(new Error(`${method} ${url}${path}: timeout`)), options.timeoutMs);
      const fail = (cause: Error): void => {
        clearTimeout(timer);
        const code = (cause as NodeJS.ErrnoException).code;
        const stale = request.reusedSocket && (code === "ECONNRESET" || code === "EPIPE");
        reject(stale ? new StaleConnectionError(cause.message, { cause }) : cause);
      };
      request.once("error", fail);
      request.once("response", (response) => {
        void readBody(response, options.answerBytesMax).then((bytes) => {
          clearTimeout(timer);
          resolve({ status: response.statusCode ?? 0, headers: response.headers, bytes, body: bytes.toString("utf8") });
        }, fail);
      });
      request.end(options.body);
    });
  }

  /** Closes all connections. */
  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}

class StaleConnectionError extends Error {
  override readonly name = "StaleConnectionError";
}

/** Gives the answer of a neighbour the form and the time limit of a response. */
async function answerWithin(timeoutMs: number, answer: Promise<NeighbourAnswer>): Promise<HttpAnswer> {
  let timer: NodeJS.Timeout | undefined;
  const tooLate = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error("timeout")), timeoutMs);
  });
  const { status, body, headers = {} } = await Promise.race([answer, tooLate]).finally(() => clearTimeout(timer));
  // As with a socket, other work has its turn before the caller can ask again.
  await nextTurn();
  const bytes = Buffer.from(body);
  return { status, headers, bytes, body: bytes.toString() };
}

/** Reads a short response. Rejects if it is too long or incomplete. */
export async function readBody(response: IncomingMessage, bytesMax: number = answerBytesMaxDefault): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new Error("the answer is too long");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
