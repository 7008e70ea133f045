import { createServer, type ListenOptions, type Server, type Socket } from "node:net";
import type { ConnectionAdmission } from "./connection-budget.ts";
import { toBindOptions } from "./names/index.ts";
import { listenBacklog, probeWhenIdle } from "./tcp.ts";
import type { TlsGate } from "./tls/index.ts";

/** Time that a client has to send its first byte. */
const firstByteTimeoutMs = 10_000;
/** First byte of a TLS handshake. No other protocol on these ports starts with it. */
const handshakeRecord = 0x16;

/** Handlers for the connections of a port. If both are set, the first byte of a connection selects the handler. */
export interface PortHandlers {
  readonly plain?: (socket: Socket) => void;
  readonly secure?: TlsGate;
  /** Limits the connections, together with other ports. */
  readonly budget?: ConnectionAdmission;
}

/** Listens on one address with TLS, without TLS, or with both. */
export class Port {
  readonly #server: Server;
  readonly #handlers: PortHandlers;
  /** Connections that have not sent a byte yet. */
  readonly #silent: Set<Socket> = new Set();
  #isClosed = false;

  constructor(handlers: PortHandlers) {
    this.#handlers = handlers;
    this.#server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => this.#accept(socket));
  }

  /**
   * Starts to listen.
   *
   * @returns the port number, 0 for a unix socket or if the port was closed meanwhile.
   * @throws the system's error if the address is not available.
   */
  async open(address: ListenOptions): Promise<number> {
    const options = await toBindOptions(address);
    if (this.#isClosed) return 0;
    return await new Promise((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen({ ...options, backlog: listenBacklog }, () => {
        this.#server.off("error", reject);
        // The system could not accept one connection, for example for lack of memory. Without a listener, Node would end
        // the process.
        this.#server.on("error", () => undefined);
        const bound = this.#server.address();
        resolve(typeof bound === "object" && bound !== null ? bound.port : 0);
      });
    });
  }

  #accept(socket: Socket): void {
    const { plain, secure, budget } = this.#handlers;
    if (budget?.admit(socket, secure !== undefined) === false) return;
    probeWhenIdle(socket);
    if (secure === undefined) plain?.(socket);
    else if (plain === undefined) this.#secure(socket, secure);
    else this.#acceptEither(socket, plain, secure);
  }

  /** With TLS, closing one direction of a connection closes both. */
  #secure(socket: Socket, gate: TlsGate): void {
    socket.allowHalfOpen = false;
    gate.accept(socket);
  }

  #acceptEither(socket: Socket, plain: (socket: Socket) => void, secure: TlsGate): void {
    const drop = (): void => void socket.destroy();
    this.#silent.add(socket);
    socket.setTimeout(firstByteTimeoutMs, drop);
    socket.once("error", drop);
    socket.once("close", () => this.#silent.delete(socket));
    socket.once("readable", () => {
      const bytes = socket.read() as Buffer | null;
      if (bytes === null) {
        drop();
        return;
      }
      this.#silent.delete(socket);
      socket.setTimeout(0, drop);
      socket.unshift(bytes);
      if (bytes[0] === handshakeRecord) {
        this.#secure(socket, secure);
        return;
      }
      plain(socket);
      socket.off("error", drop);
    });
  }

  /** Stops accepting connections. Connections that a handler has already received stay open. */
  close(): void {
    this.#isClosed = true;
    this.#server.close();
    for (const socket of this.#silent) socket.destroy();
  }
}
