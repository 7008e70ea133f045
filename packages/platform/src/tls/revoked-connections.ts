/**
 * Ends the open connections whose certificate appears in a revocation list.
 *
 * A handshake checks the list only once. So a stolen certificate with an open watch would go on getting each new secret,
 * and a revoked member each log entry. While the file is missing or half written, the previous list stays in force, so
 * no connection ends.
 */
import type { Socket } from "node:net";
import type { Logger } from "@quorate/base";
import { dismiss } from "./dismissal.ts";
import { stampOf } from "./files.ts";
import { revokedInChain, type SecureConnection, type TlsMaterial } from "./policy.ts";

const pollMs = 250;

export interface RevokedConnectionsOptions {
  readonly crlFile: string;
  readonly material: () => TlsMaterial;
  readonly logger: Logger;
  /** Default: `dismiss`. */
  readonly close?: (socket: Socket) => void;
}

export class RevokedConnections {
  readonly #options: RevokedConnectionsOptions;
  readonly #open: Set<SecureConnection> = new Set();
  /** Runs only while connections are open. */
  #timer: NodeJS.Timeout | undefined;
  /** Of the last list that could be used. */
  #stamp = "";
  #reviewed: TlsMaterial["revoked"] | undefined;

  constructor(options: RevokedConnectionsOptions) {
    this.#options = options;
  }

  /** See `TlsPolicy.follow`. */
  readonly follow = (connection: SecureConnection): void => {
    const { socket, certificate, chain = certificate } = connection;
    const material = this.#options.material();
    // The list may have changed after the check of the handshake, and before the last poll.
    if (material.revoked !== connection.material.revoked && revokedInChain(chain, material) !== undefined) {
      socket.destroy();
      return;
    }
    this.#open.add(connection);
    socket.once("close", () => this.#open.delete(connection));
    this.#timer ??= setInterval(() => this.#poll(), pollMs).unref();
  };

  /** It looks only at the list, so that it reads no certificate whose new key has not been written yet. */
  #poll(): void {
    if (this.#open.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
      return;
    }
    const stamp = stampOf(this.#options.crlFile);
    if (stamp === this.#stamp) return;
    const material = this.#options.material();
    // A read can fail although the file is good, so the next poll tries again.
    if (material.isListUnusable !== true) this.#stamp = stamp;
    if (material.revoked !== this.#reviewed) this.#reconcile(material);
    this.#reviewed = material.revoked;
  }

  #reconcile(material: TlsMaterial): void {
    const { logger, close = dismiss } = this.#options;
    // Signatures are slow to check, and thousands of connections may share a certificate.
    const revoked = new Set<string>();
    for (const connection of this.#open) {
      const { socket, certificate, chain = certificate } = connection;
      if (!revoked.has(certificate.fingerprint256)) {
        const serial = revokedInChain(chain, material);
        if (serial === undefined) continue;
        revoked.add(certificate.fingerprint256);
        const fields = { "remote-addr": socket.remoteAddress, subject: certificate.subject, serial };
        logger.log("warn", "closing the connections of a revoked certificate", fields);
      }
      this.#open.delete(connection);
      close(socket);
    }
  }
}
