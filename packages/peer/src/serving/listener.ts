import {
  createServer as createHttpServer,
  type IncomingMessage,
  type ServerResponse,
  type Server as HttpServer,
} from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Clock, Logger } from "@quorate/base";
import { InputBudget, TlsGate, type TlsPolicy, toBindOptions } from "@quorate/platform";
import { listenBacklog } from "@quorate/platform/tcp";
import { PeerConnectionLimits } from "./connection-limits.ts";
import { mayBeFromPage } from "./web-pages.ts";
import type { PeerLimits } from "../limits.ts";
import { framedSnapshotPath } from "../snapshots/snapshot-frames.ts";
import { parseTarget, type UrlTarget } from "../dialing/urls.ts";

/** Open listeners. */
export interface Listening {
  /** The URLs of the listeners, with their real ports. */
  readonly addresses: readonly string[];
  /** Closes the listeners and all connections. Can be called again. */
  close(): Promise<void>;
}

export interface ListenOptions {
  readonly handler: (request: IncomingMessage, response: ServerResponse) => void;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: PeerLimits;
  readonly tls: TlsPolicy | undefined;
}

/** Opens a listener for each URL. If one fails, closes all. */
export async function listen(urls: readonly string[], options: ListenOptions): Promise<Listening> {
  const listeners: Listener[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(listeners.map((listener) => listener.close()));
  };
  try {
    for (const url of urls) {
      const listener = new Listener(url, options);
      listeners.push(listener);
      await listener.open();
    }
  } catch (cause) {
    await close();
    throw cause;
  }
  return { addresses: listeners.map((listener) => listener.address()), close };
}

/** One listening socket. It passes connections, after the TLS handshake if necessary, to an HTTP server. */
class Listener {
  readonly #url: string;
  readonly #target: UrlTarget;
  readonly #options: ListenOptions;
  readonly #http: HttpServer;
  readonly #server: Server;
  readonly #connections: PeerConnectionLimits;
  readonly #input: InputBudget;
  /** The TCP sockets below TLS sockets. */
  readonly #rawSockets: WeakMap<Duplex, Socket> = new WeakMap();
  /** The response to the last snapshot that each connection has uploaded. */
  readonly #uploads: WeakMap<Duplex, ServerResponse> = new WeakMap();

  constructor(url: string, options: ListenOptions) {
    const target = parseTarget(url);
    if (target === undefined) throw new Error(`cannot listen on ${JSON.stringify(url)}: unsupported URL`);
    this.#url = url;
    this.#target = target;
    this.#options = options;
    this.#connections = new PeerConnectionLimits(options.clock, options.limits);
    this.#input = new InputBudget(options.clock);
    this.#http = this.#newHttpServer();
    const gate = target.secure ? this.#newGate() : undefined;
    this.#server = createTcpServer({ allowHalfOpen: gate === undefined }, (socket) => {
      if (!this.#connections.add(socket)) return;
      if (gate === undefined) this.#serve(socket);
      else gate.accept(socket);
    });
  }

  /** @throws Error with the address and the reason. */
  async open(): Promise<void> {
    const { hostname, port, socketPath } = this.#target;
    const address = await toBindOptions(socketPath === undefined ? { host: hostname, port } : { path: socketPath });
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", (cause: NodeJS.ErrnoException) => {
        const where = socketPath ?? this.#target.authority;
        reject(
          new Error(`listen ${socketPath === undefined ? "tcp" : "unix"} ${where}: ${bindError(cause)}`, { cause }),
        );
      });
      this.#server.listen({ ...address, backlog: listenBacklog }, () => {
        this.#server.on("error", (cause) => {
          this.#options.logger.log("error", "peer listener failed", { address: this.#url, error: cause.message });
        });
        resolve();
      });
    });
  }

  address(): string {
    const bound = this.#server.address();
    if (bound === null || typeof bound === "string") return this.#url;
    const url = new URL(this.#url);
    return `${url.protocol}//${url.hostname}:${(bound satisfies AddressInfo).port}`;
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#connections.close();
      this.#http.closeAllConnections();
      this.#http.close();
    });
  }

  #serve(socket: Socket): void {
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 30_000);
    this.#http.emit("connection", socket);
    this.#input.limit(socket, () => {
      const response = this.#uploads.get(socket);
      return response?.headersSent === false && !response.req.complete;
    });
  }

  #newGate(): TlsGate {
    const { tls, logger, clock } = this.#options;
    if (tls === undefined) throw new Error(`cannot listen on ${this.#url}: no certificate and key are given`);
    const onSecure = (socket: Socket, raw: Socket): void => {
      this.#rawSockets.set(socket, raw);
      this.#connections.onSecure(raw);
      this.#serve(socket);
    };
    return new TlsGate({ policy: tls, logger, clock, endpoint: "peer", protocols: ["http/1.1"], onSecure });
  }

  /** Creates an HTTP/1.1 server without its own socket. The handlers set the timeouts for reading bodies. */
  #newHttpServer(): HttpServer {
    const { handler, limits } = this.#options;
    const http = createHttpServer({ requestTimeout: 0, noDelay: true }, (request, response) => {
      if (mayBeFromPage(request.headers)) {
        response.writeHead(403, { Connection: "close" }).end("The peer port serves no web pages. Use curl.\n");
        return;
      }
      if (request.url === "/raft/snapshot" || request.url === framedSnapshotPath)
        this.#uploads.set(request.socket, response);
      if (this.#connections.onRequest(this.#rawSocket(request.socket), request, response)) handler(request, response);
    });
    http.timeout = limits.idleTimeoutMs;
    http.keepAliveTimeout = limits.idleTimeoutMs;
    http.on("clientError", (cause: NodeJS.ErrnoException, socket: Socket) => {
      const isAnswering = this.#connections.isAnswering(this.#rawSocket(socket));
      const status = cause.code?.startsWith("HPE_") === true && !isAnswering ? statusOf(cause.code) : undefined;
      if (status === undefined || !socket.writable) {
        socket.destroy();
        return;
      }
      const head = `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n`;
      socket.end(head + status, () => socket.destroy());
    });
    return http;
  }

  #rawSocket(socket: Socket): Socket {
    return this.#rawSockets.get(socket) ?? socket;
  }
}

/** Returns the status of Go's servers for a malformed request, by the error code of Node's parser. */
function statusOf(code: string): string {
  return code === "HPE_HEADER_OVERFLOW" ? "431 Request Header Fields Too Large" : "400 Bad Request";
}

const bindTexts: Readonly<Record<string, string>> = {
  EADDRINUSE: "bind: address already in use",
  EADDRNOTAVAIL: "bind: cannot assign requested address",
  EACCES: "bind: permission denied",
};

function bindError(cause: NodeJS.ErrnoException): string {
  return bindTexts[cause.code ?? ""] ?? cause.message;
}
