/** The client at the other end of a connection. */
import { plainAddress } from "@quorate/base";
import type { Socket } from "node:net";
import { type PeerCertificate, TLSSocket } from "node:tls";

export class RemoteEnd {
  readonly #socket: Socket;
  readonly address: string;
  readonly port: number;
  readonly openedMs: number | undefined;
  lastUser = "";
  #certificate: PeerCertificate | undefined | null = null;

  constructor(socket: Socket, openedMs?: number) {
    this.openedMs = openedMs;
    this.#socket = socket;
    // Read now, because a closed socket no longer has them.
    this.address = plainAddress(socket.remoteAddress ?? "");
    this.port = socket.remotePort ?? 0;
  }

  get isTls(): boolean {
    return this.#socket instanceof TLSSocket;
  }

  /** True if the client has a certificate that the listener's CAs have signed. */
  get isVerified(): boolean {
    return this.#socket instanceof TLSSocket && this.#socket.authorized;
  }

  get commonName(): string | undefined {
    // A subject can have several. As in Go, the last one counts.
    const names: string | string[] | undefined = this.isVerified ? (this.certificate?.subject?.CN ?? "") : undefined;
    return Array.isArray(names) ? (names.at(-1) as string) : names;
  }

  /** The client's certificate, or undefined if it has sent none. */
  get certificate(): PeerCertificate | undefined {
    if (this.#certificate === null) {
      const shown = this.#socket instanceof TLSSocket ? this.#socket.getPeerCertificate() : undefined;
      // A destroyed socket returns null.
      this.#certificate = Object.keys(shown ?? {}).length === 0 ? undefined : shown;
    }
    return this.#certificate;
  }
}
