/**
 * Ends the open connections whose certificate appears in a revocation list, or whose CA was removed from its file.
 *
 * A handshake checks both files only once. So a stolen certificate with an open watch would go on getting each new secret,
 * and a revoked member each log entry. While a file is missing or half written, it ends no connection.
 */
import type { Socket } from "node:net";
import type { Logger, Steps } from "@quorate/base";
import { dismiss } from "./dismissal.ts";
import { stampOf } from "./files.ts";
import { revokedInChain, type SecureConnection, type TlsMaterial, type TrustedCas } from "./policy.ts";
import { leadsToCa, removesCa, shownChain } from "./removed-ca.ts";

const pollMs = 250;
/** The file of CAs must stay unchanged for these polls, because it looks complete between two certificates. */
const settlePolls = 8;
/** Signatures are slow to check, so further connections wait for the next turn. */
const connectionsPerTurn = 32;

export interface RevokedConnectionsOptions {
  /** An empty path means that this file is not followed. */
  readonly crlFile: string;
  readonly trustedCaFile: string;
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
  /** The file of CAs at the last poll. */
  #caFile: { readonly stamp: string; polls: number; isReviewed: boolean } = { stamp: "", polls: 0, isReviewed: false };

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
    // The same holds for the CAs.
    if (connection.material.cas?.stamp !== this.#caFile.stamp) this.#caFile.isReviewed = false;
    this.#open.add(connection);
    socket.once("close", () => this.#open.delete(connection));
    this.#timer ??= setInterval(() => this.#poll(), pollMs).unref();
  };

  /** It looks only at these two files, so that it reads no certificate whose new key has not been written yet. */
  #poll(): void {
    if (this.#open.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
      return;
    }
    if (this.#options.crlFile !== "") this.#pollList();
    if (this.#options.trustedCaFile !== "") this.#pollCas();
  }

  #pollList(): void {
    const stamp = stampOf(this.#options.crlFile);
    if (stamp === this.#stamp) return;
    const material = this.#options.material();
    // A read can fail although the file is good, so the next poll tries again.
    if (material.isListUnusable !== true) this.#stamp = stamp;
    if (material.revoked !== this.#reviewed) this.#reconcile(material);
    this.#reviewed = material.revoked;
  }

  #reconcile(material: TlsMaterial): void {
    const { logger } = this.#options;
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
      this.#close(connection);
    }
  }

  #pollCas(): void {
    const { trustedCaFile, logger, material } = this.#options;
    const stamp = stampOf(trustedCaFile);
    if (stamp !== this.#caFile.stamp) this.#caFile = { stamp, polls: 0, isReviewed: false };
    if (this.#caFile.isReviewed || this.#caFile.polls++ < settlePolls) return;
    const { cas } = material();
    // The previous files are still in force. That can end without a change of this one, so the next poll looks again.
    if (cas?.stamp !== stamp) return;
    this.#caFile.isReviewed = true;
    if (!cas.isTruncated) return this.#inTurns(this.#closeWithoutCa(cas));
    const message =
      "the file of trusted CAs ends within a certificate, so a removed CA keeps its connections; correct the file";
    logger.log("warn", message, { file: trustedCaFile });
  }

  #inTurns(steps: Steps<void>): void {
    for (let i = 0; i < connectionsPerTurn; i++) if (steps.next().done === true) return;
    setTimeout(() => this.#inTurns(steps)).unref();
  }

  *#closeWithoutCa(cas: TrustedCas): Steps<void> {
    const hasLostCa = new Map<TrustedCas | undefined, boolean>();
    const isTrusted = new Map<string, boolean>();
    for (const connection of [...this.#open]) {
      // The file may have got the CA back since the last turn.
      if (this.#caFile.stamp !== cas.stamp) return;
      const { socket, certificate, material } = connection;
      if (!hasLostCa.has(material.cas))
        hasLostCa.set(material.cas, removesCa(material.cas?.certificates ?? [], cas.certificates));
      if (hasLostCa.get(material.cas) !== true) continue;
      const chain = shownChain(certificate);
      const key = chain.map(({ fingerprint256 }) => fingerprint256).join();
      if (!isTrusted.has(key)) {
        isTrusted.set(key, leadsToCa(chain, cas.certificates));
        if (isTrusted.get(key) === false) {
          const fields = {
            "remote-addr": socket.remoteAddress,
            subject: certificate.subject,
            issuer: certificate.issuer,
          };
          this.#options.logger.log("warn", "closing the connections of a certificate whose CA was removed", fields);
        }
      }
      if (isTrusted.get(key) === false) this.#close(connection);
      yield;
    }
  }

  #close(connection: SecureConnection): void {
    const { close = dismiss } = this.#options;
    if (this.#open.delete(connection)) close(connection.socket);
  }
}
