/** Texts for failed handshakes. They are those of Go's TLS library, because operators search for them. */
import { errorText, selfIssued, type TlsFault } from "@quorate/base";

const expired = "x509: certificate has expired or is not yet valid";
const unknownAuthority = "x509: certificate signed by unknown authority";

/** By Node's code for a failed verification. */
const verification: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: expired,
  CERT_NOT_YET_VALID: expired,
  INVALID_PURPOSE: "x509: certificate specifies an incompatible key usage",
  [selfIssued.code]: `x509: ${selfIssued.text}`,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
};

/** The numbers of TLS alerts (RFC 8446 §6). */
export const alerts = { badCertificate: 42, expired: 45, unknownAuthority: 48 } as const;

/** Returns the alert that Go sends after a failed verification. */
export function alertFor(verificationCode: string): number {
  const why = verification[verificationCode];
  if (why === expired) return alerts.expired;
  return why === unknownAuthority || verificationCode === selfIssued.code
    ? alerts.unknownAuthority
    : alerts.badCertificate;
}

/** By OpenSSL's error code. */
const handshake: Readonly<Record<string, string>> = {
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_HTTP_REQUEST: "tls: first record does not look like a TLS handshake",
  ERR_SSL_WRONG_VERSION_NUMBER: "tls: first record does not look like a TLS handshake",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "tls: client offered only unsupported versions",
  ERR_SSL_NO_SHARED_CIPHER: "tls: no cipher suite supported by both client and server",
  ERR_TLS_HANDSHAKE_TIMEOUT: "TLS handshake timeout",
};

/** Why a handshake failed. */
export interface HandshakeFailure {
  readonly text: string;
  /** The client disconnected without an error, like a health check that only tests whether the port is open. */
  readonly isSilent: boolean;
  /** One side has refused the certificate of the other. */
  readonly isDistrust?: boolean;
}

/** @param verificationCode Node's code if the client's certificate was refused, otherwise not a string. */
export function handshakeFailure(error: Error, verificationCode: unknown): HandshakeFailure {
  if (typeof verificationCode === "string") {
    const plain = verificationCode.toLowerCase().replaceAll("_", " ");
    const why = verification[verificationCode] ?? (verificationCode === "UNSPECIFIED" ? errorText(error) : plain);
    return { text: `tls: failed to verify certificate: ${why}`, isSilent: false, isDistrust: true };
  }
  const { code = "", reason } = error as NodeJS.ErrnoException & { readonly reason?: string };
  if (code === "ECONNRESET") return { text: "EOF", isSilent: true };
  const alert = /alert (.+)$/.exec(reason ?? "")?.[1];
  const text = alert === undefined ? `tls: ${reason ?? error.message}` : `remote error: tls: ${alert}`;
  return { text: handshake[code] ?? text, isSilent: false, isDistrust: /ALERT_(UNKNOWN_CA|\w*CERTIFICATE)/.test(code) };
}

const alertPattern = /alert ([a-z ]+)/;

/** This side has refused the verified certificate of a server, for its names or because it is revoked. */
export class RefusedServerError extends Error {}

/**
 * Tells whether a call to a peer port may have failed because of the TLS settings.
 *
 * @param isAfterHandshake the call has completed a new handshake, and has got no response.
 */
export function tlsFaultOf(
  error: NodeJS.ErrnoException,
  url: string,
  isAfterHandshake: boolean = false,
): TlsFault | undefined {
  const message = errorText(error);
  if (/wrong version number|packet length too long/.test(message)) return "no-tls";
  if (verification[error.code ?? ""] !== undefined || alertPattern.test(message)) return "distrust";
  if (error instanceof RefusedServerError) return "distrust";
  if (isAfterHandshake && (error.code === "ECONNRESET" || error.code === "EPIPE")) return "hang-up";
  return error.code === "ECONNRESET" && /^(http|unix):/.test(url) ? "reset" : undefined;
}

/** Returns why a call to a peer port has failed, with the likely mistake if the TLS settings of the two sides differ. */
export function dialFailure(error: NodeJS.ErrnoException, url: string): string {
  const fault = tlsFaultOf(error, url);
  const message = errorText(error);
  const why = verification[error.code ?? ""];
  if (why === unknownAuthority)
    return `${why}; one side has the cluster key of another cluster or another CA, or this is a client port`;
  if (fault === "no-tls") return "it does not use TLS";
  const alert = alertPattern.exec(message)?.[1];
  if (alert !== undefined) return `remote error: tls: ${alert}; it accepts only the certificate of a member`;
  return fault === "reset" ? `${message}; it may require TLS` : message;
}
