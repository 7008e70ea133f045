/** Texts for connections that fail in TLS. */
import type { X509Certificate } from "node:crypto";
import { closedReason } from "@quorate/base";

export type ClientCertificateFacts = Pick<X509Certificate, "validFrom" | "validTo" | "issuer">;

/** The server has ended the connection, and no reason has arrived. */
export const isBareClose = (reason: string): boolean =>
  reason === closedReason || /closed|disconnected|ECONNRESET|EPIPE/.test(reason);

/**
 * Returns what may be wrong with the certificate of this client. An alert does not say whose certificate it means, and
 * some servers only close the connection.
 *
 * @param own undefined if the client has none.
 */
export function certificateHint(
  reason: string,
  own: ClientCertificateFacts | undefined,
  wallMs: number,
): string | undefined {
  const isAlert = /alert (unknown ca|.*certificate)/.test(reason);
  if (own === undefined) return isAlert ? "the server wants a client certificate, and this client has none" : undefined;
  if (!isAlert && !isBareClose(reason)) return undefined;
  const from = new Date(own.validFrom);
  const to = new Date(own.validTo);
  if (wallMs > to.getTime()) return `this client's certificate expired at ${to.toISOString()}`;
  if (wallMs < from.getTime()) return `this client's certificate is valid only from ${from.toISOString()}`;
  if (!isAlert) return undefined;
  if (reason.includes("expired"))
    return "this client's certificate is valid now, so check the dates of its CA and the server's clock";
  if (reason.includes("unknown ca"))
    return `the server does not trust the CA of this client's certificate (${own.issuer?.replaceAll("\n", ", ")})`;
  return "the server refuses this client's certificate, and its log says why";
}
