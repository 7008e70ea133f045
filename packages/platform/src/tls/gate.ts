import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type SecureContext, type Server, type TLSSocket } from "node:tls";
import { type Clock, errorText, type Logger, type LogFields, plainAddress, LogThrottle } from "@quorate/base";
import { Alerts } from "./alerts.ts";
import { alerts, handshakeFailure } from "./handshake-errors.ts";
import { HandshakeQueue } from "./handshake-queue.ts";
import { alternativeNames } from "./names.ts";
import { refusedAddress, refusedCertificate, type TlsMaterial, type TlsPolicy } from "./policy.ts";

/** Timeout of the handshake, and again of the checks of the client's certificate after it. */
const handshakeTimeoutMs = 10_000;

/**
 * Maximum length of a TLS alert. A client that refuses the certificate sends at most this before it closes the
 * connection.
 */
const alertBytesMax = 40;
/** A client in Node refuses a certificate without an alert, so that looks the same as the end of its deadline. */
const closedEarly =
  "the other side closed the connection during the TLS handshake: it has timed out, or refuses this member's certificate; its log says why";

export interface TlsGateOptions {
  readonly policy: TlsPolicy;
  readonly logger: Logger;
  /** The name of the port in the log, as in "rejected connection on client endpoint". */
  readonly endpoint: "client" | "peer" | "metrics";
  /** Spreads the handshakes over several turns. Without it, they start at once. */
  readonly clock?: Clock;
  /** The supported protocols, in order of preference. */
  readonly protocols: readonly ("h2" | "http/1.1")[];
  /** Receives the connections of accepted clients. @param raw the TCP socket that was passed to `accept`. */
  readonly onSecure: (socket: TLSSocket, raw: Socket) => void;
}

/** Returns `address:port` of the client. */
function remoteOf(socket: Socket): string {
  const address = plainAddress(socket.remoteAddress ?? "");
  const port = socket.remotePort ?? 0;
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

/**
 * Returns the TCP socket below a TLS socket. It still knows the client's address after it was closed (see `accept`).
 */
const rawSocketOf = (socket: TLSSocket): Socket => (socket as { readonly _parent?: Socket })._parent ?? socket;

/** Makes the TLS handshake on accepted connections, and closes those that the policy refuses. */
export class TlsGate {
  readonly #options: TlsGateOptions;
  readonly #server: Server;
  readonly #logThrottle: LogThrottle = new LogThrottle(() => performance.now());
  readonly #handshakes: HandshakeQueue | undefined;
  readonly #alerts: Alerts | undefined;
  /** The material of each handshake, by its TCP socket. */
  readonly #begunWith: WeakMap<Socket, TlsMaterial> = new WeakMap();
  #material: TlsMaterial;

  constructor(options: TlsGateOptions) {
    const { policy, protocols } = options;
    this.#options = options;
    this.#handshakes = options.clock === undefined ? undefined : new HandshakeQueue(options.clock);
    this.#material = policy.material();
    this.#server = createServer({
      requestCert: policy.requireClientCertificate,
      rejectUnauthorized: policy.requireClientCertificate,
      handshakeTimeout: handshakeTimeoutMs,
      ALPNProtocols: [...protocols],
    });
    this.#alerts = policy.requireClientCertificate ? new Alerts(this.#server, rawSocketOf) : undefined;
    this.#use(this.#material);
    this.#server.on("secureConnection", (socket) => this.#check(socket));
    this.#server.on("tlsClientError", (error, socket) => {
      const cause = this.#alerts?.errorOf(socket) ?? error;
      const { text, isSilent, isDistrust } = handshakeFailure(cause, socket.authorizationError);
      if (isDistrust === true) policy.onDistrust?.(plainAddress(rawSocketOf(socket).remoteAddress ?? ""), text);
      // Health checks that only test whether the port is open send no bytes.
      const hasBegun = isSilent && options.endpoint === "peer" && rawSocketOf(socket).bytesRead > 0;
      if (hasBegun) this.#refuse(socket, closedEarly);
      else this.#refuse(socket, text, { isSilent });
    });
  }

  /** Starts the handshake. If the caller has already read bytes from the socket, it must put them back first. */
  accept(socket: Socket): void {
    const material = this.#options.policy.material();
    if (material !== this.#material) this.#use(material);
    socket.on("error", () => undefined);
    remoteOf(socket); // After this call, Node keeps the address even if the socket is closed.
    const start = (): void => {
      this.#begunWith.set(socket, this.#material);
      this.#server.emit("connection", socket);
    };
    if (this.#handshakes === undefined) start();
    else this.#handshakes.add(socket, start);
  }

  /** Uses these files for new connections. */
  #use(material: TlsMaterial): void {
    // Node's public method does not take a context, and ignores `allowPartialTrustChain`.
    (this.#server as unknown as { _sharedCreds: SecureContext })._sharedCreds = material.serverContext;
    this.#material = material;
  }

  #accept(socket: TLSSocket): void {
    if (this.#options.endpoint === "peer") this.#detectRefusal(socket);
    this.#options.onSecure(socket, rawSocketOf(socket));
  }

  /**
   * Logs when other members refuse this member's certificate. Otherwise the operator would only see missing
   * connections.
   */
  #detectRefusal(socket: TLSSocket): void {
    const { bytesRead } = socket;
    const remote = remoteOf(socket);
    const onEnd = (): void => {
      socket.off("end", onEnd).off("error", onEnd);
      if (socket.bytesRead - bytesRead <= alertBytesMax) this.#log(remote, closedEarly);
    };
    socket.on("end", onEnd).on("error", onEnd);
  }

  #check(socket: TLSSocket): void {
    this.#handshakes?.onComplete(rawSocketOf(socket));
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) {
      this.#accept(socket);
      return;
    }
    // The checks may need DNS. Their time is limited like that of the handshake.
    const late = setTimeout(() => this.#refuse(socket, "TLS handshake timeout"), handshakeTimeoutMs);
    const settle = (refusal: string | undefined): void => {
      clearTimeout(late);
      if (socket.destroyed) return;
      if (refusal !== undefined) return this.#refuse(socket, refusal);
      const material = this.#begunWith.get(rawSocketOf(socket)) ?? this.#material;
      this.#options.policy.follow?.({ socket, certificate, material, isDialled: false });
      if (!socket.destroyed) this.#accept(socket);
    };
    socket.on("error", () => undefined);
    this.#refusalOf(socket, certificate).then(settle, (error: unknown) => settle(errorText(error)));
  }

  async #refusalOf(socket: TLSSocket, certificate: X509Certificate): Promise<string | undefined> {
    const { policy } = this.#options;
    // The client gets no alert, because its certificate may be good.
    if (policy.material().isListUnusable === true) return "the revocation list cannot be used";
    const refusal = refusedCertificate(policy, certificate);
    if (refusal === undefined) return await refusedAddress(policy, certificate, socket.remoteAddress ?? "");
    // This cannot wait for the promise, because Node completes the handshake when the current event returns.
    this.#refuse(socket, refusal, { alert: alerts.badCertificate });
    return refusal;
  }

  #refuse(socket: TLSSocket, error: string, { isSilent, alert }: { isSilent?: boolean; alert?: number } = {}): void {
    const certificate = socket.destroyed ? undefined : socket.getPeerX509Certificate();
    const names = certificate === undefined ? undefined : alternativeNames(certificate);
    const remote = remoteOf(rawSocketOf(socket));
    if (isSilent !== true) {
      this.#log(remote, error, {
        "server-name": typeof socket.servername === "string" ? socket.servername : "",
        ...(names === undefined ? {} : { "ip-addresses": names.addresses, "dns-names": names.dnsNames }),
      });
    }
    if (alert !== undefined) this.#alerts?.send(socket, alert);
    socket.destroy();
  }

  /** Logs the same problem of the same host once a minute, because clients and members retry at once. */
  #log(remote: string, error: string, fields: LogFields = {}): void {
    const { logger, endpoint } = this.#options;
    if (!this.#logThrottle.passes(`${remote.replace(/:\d+$/, "")} ${error}`)) return;
    logger.log("warn", `rejected connection on ${endpoint} endpoint`, { "remote-addr": remote, ...fields, error });
  }
}
