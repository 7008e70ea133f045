import {
  type ClientRequest,
  type IncomingMessage,
  Agent as PlainAgent,
  request as plainRequest,
  type RequestOptions,
} from "node:http";
import { request as secureRequest } from "node:https";
import { connect, isIP, type Socket, type TcpNetConnectOpts } from "node:net";
import { deadlinesFor, timerMsMax } from "@quorate/base";
import { connectSecurely, type HostLookups, hostLookups, type TlsPolicy } from "@quorate/platform";
import type { ResponseSplitter } from "../streams/response-splitter.ts";
import { SecureAgent } from "./secure-agent.ts";
import { parseTarget, type UrlTarget } from "./urls.ts";

/**
 * Do not reuse a connection after this time, because etcd closes it after 5 s. It is longer than the interval of probes,
 * so that they need no TLS handshakes.
 */
const reuseWithinMs = 4_500;
/** The dial timeout is for TCP. A busy machine needs longer for TLS, and a new attempt would only add to its work. */
const handshakeTimeoutMs = 5000;
/** The dial timeout after one has passed. Questions give the same time to a machine that accepts no connection. */
const slowDialMs = deadlinesFor({}).lastMs / 2;
const slowUrlsMax = 256;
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
  /** Needed for https URLs, unless the certificates are signed by a CA that the system trusts. */
  readonly tls?: TlsPolicy | undefined;
  /** The local address for connections. By default, the system chooses it. */
  readonly localAddress?: string | undefined;
  /** Returns the port to dial for that of a URL. The test cluster uses it to tell the links between members apart. */
  readonly portFor?: ((port: number) => number) | undefined;
}

interface DialerOptions {
  /** 0 leaves the limit to each exchange. */
  readonly dialTimeoutMs: number;
  /** The number of reusable connections for each peer. */
  readonly connectionsMax?: number;
  /** Closes each connection after its response. */
  readonly closesConnections?: boolean;
  /** A connection is not reused after this time, so that a changed name or certificate takes effect. */
  readonly ageMsMax?: number;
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

/** Makes the HTTP requests of one member to its peers. It uses only HTTP/1.1, without redirects and compression. */
export class Dialer {
  readonly #tls: TlsPolicy | undefined;
  readonly #localAddress: string | undefined;
  readonly #portFor: DialSettings["portFor"];
  readonly #dialTimeoutMs: number;
  readonly #lookups: HostLookups;
  readonly #plain: PlainAgent;
  readonly #secure: SecureAgent;
  /** The last dial of these URLs has timed out. */
  readonly #slowUrls: Set<string> = new Set();
  readonly #usedSockets: WeakSet<Socket> = new WeakSet();

  constructor(options: DialSettings & DialerOptions) {
    this.#tls = options.tls;
    this.#localAddress = options.localAddress;
    this.#portFor = options.portFor;
    this.#dialTimeoutMs = options.dialTimeoutMs;
    this.#lookups = options.lookups ?? hostLookups;
    const agent = {
      keepAlive: options.closesConnections !== true,
      maxSockets: options.connectionsMax ?? 8,
      timeout: reuseWithinMs,
      scheduling: "lifo",
    } as const;
    this.#plain = new PlainAgent(agent);
    this.#secure = new SecureAgent(this.#tls, agent);
    if (options.ageMsMax !== undefined) for (const one of [this.#plain, this.#secure]) limitAge(one, options.ageMsMax);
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
    name: ReturnType<HostLookups["forSocket"]> = this.#lookups.forSocket(),
  ): ClientRequest {
    const target = parseTarget(url);
    if (target === undefined) throw new Error(`unsupported URL ${JSON.stringify(url)}`);
    const common = {
      lookup: name.lookup,
      method,
      path,
      headers: { ...headers, Host: target.authority },
      timeout: Math.max(this.#dialTimeoutMs, this.#slowUrls.has(url) ? slowDialMs : 0),
      ...(target.socketPath === undefined
        ? { hostname: target.hostname, ...this.#route(target.port) }
        : { socketPath: target.socketPath }),
    };
    const request = this.#request(target, common, connection);
    const tooLate = (): void => {
      if (this.#slowUrls.size >= slowUrlsMax) this.#slowUrls.clear();
      if (name.whyLate() === undefined) this.#slowUrls.add(url);
      request.destroy(new Error(`dial ${url}: ${name.whyLate() ?? "i/o timeout"}`));
    };
    if (this.#dialTimeoutMs > 0) request.once("timeout", tooLate);
    // Without this listener, Node would close the connection and report nothing, so the caller would wait forever.
    request.once("upgrade", (_response, socket: Socket) => {
      socket.destroy();
      request.emit("error", new Error("the response changes to another protocol"));
    });
    request.once("socket", (socket) => {
      // Node does not set this for a request that has waited in the queue of a full pool.
      request.reusedSocket ||= this.#usedSockets.has(socket);
      this.#usedSockets.add(socket);
      const connected = (): void => {
        request.off("timeout", tooLate);
        if (!request.reusedSocket) this.#slowUrls.delete(url);
        socket.setTimeout(0);
      };
      socket.setNoDelay(true);
      socket.setKeepAlive(true, tcpKeepAliveMs);
      if (request.reusedSocket || !(target.secure || socket.connecting)) connected();
      else socket.once(target.secure ? "secureConnect" : "connect", connected);
      if (target.secure && socket.connecting)
        socket.once("connect", () => socket.setTimeout(Math.max(handshakeTimeoutMs, this.#dialTimeoutMs)));
    });
    return request;
  }

  #request(target: UrlTarget, common: RequestOptions, connection: "kept" | "own" | ResponseSplitter): ClientRequest {
    if (typeof connection === "object") {
      const createConnection = (): Socket => this.#connectWithSplitter(target, connection, common);
      return (target.secure ? secureRequest : plainRequest)({ ...common, createConnection });
    }
    if (!target.secure) return plainRequest({ ...common, agent: connection === "own" ? false : this.#plain });
    const agent = connection === "own" ? new SecureAgent(this.#tls) : this.#secure;
    return secureRequest({ ...common, agent });
  }

  #connectWithSplitter(target: UrlTarget, splitter: ResponseSplitter, { lookup, timeout }: RequestOptions): Socket {
    const { hostname, port, socketPath } = target;
    const where = socketPath === undefined ? { host: hostname, lookup, ...this.#route(port) } : { path: socketPath };
    const options = { ...where, timeout, onread: splitter.onread };
    const name = hostname === "" ? target.authority : hostname;
    const socket = target.secure
      ? connectSecurely(this.#tls, {
          ...options,
          servername: isIP(name) === 0 ? name : "",
          ALPNProtocols: ["http/1.1"],
        })
      : connect(options);
    splitter.attach(socket);
    return socket;
  }

  #route(port: number): Pick<TcpNetConnectOpts, "port" | "localAddress"> {
    const route = { port: this.#portFor?.(port) ?? port };
    return this.#localAddress === undefined ? route : { ...route, localAddress: this.#localAddress };
  }

  /** Makes a request and reads the response. */
  async exchange(url: string, method: string, path: string, options: ExchangeOptions): Promise<HttpAnswer> {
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
      const name = this.#lookups.forSocket();
      const request = this.start(url, method, path, { ...options.headers, ...length }, "kept", name);
      options.onRequest?.(request);
      const timeoutMs = Math.min(options.timeoutMs, timerMsMax);
      const timer = setTimeout(() => {
        const error = new DeadlineError(`${method} ${url}${path}: timeout`, name.whyLate());
        reject(error);
        request.destroy(error);
      }, timeoutMs);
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

function limitAge(agent: PlainAgent, ageMsMax: number): void {
  const firstUsesMs = new WeakMap<Socket, number>();
  agent.prependListener("free", (socket: Socket) => {
    const firstMs = firstUsesMs.get(socket);
    if (firstMs === undefined) firstUsesMs.set(socket, performance.now());
    else if (performance.now() - firstMs > ageMsMax) socket.destroy();
  });
}

/** An exchange has not ended within its time. */
export class DeadlineError extends Error {
  /** Set if the name of the host was not resolved by then. */
  readonly lookupText: string | undefined;

  constructor(message: string, lookupText: string | undefined) {
    super(message);
    this.lookupText = lookupText;
  }
}

class StaleConnectionError extends Error {
  override readonly name = "StaleConnectionError";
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
