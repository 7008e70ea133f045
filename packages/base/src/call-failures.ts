/**
 * The texts of gRPC calls that fail for lack of a connection. A gRPC status has only a code and a message, and so have the
 * client's `Transport` and its errors. So this module writes these texts, and reads them back as values.
 */

/** The other end has closed the connection without a reason. */
export const closedReason = "the connection was closed";

const notReadyWords = "not ready: ";
const dialingWords = "Error while dialing: ";
const lastErrorWords = "last error, from ";

/** A server has refused a new connection with GOAWAY. */
export const notReadyReason = (why: string): string => `the server is ${notReadyWords}${why}`;

/** The message of a call that has got no connection. grpc-go has the same. */
export const dialingText = (reason: string): string => `connection error: desc = "transport: ${dialingWords}${reason}"`;

/** The explanation of a deadline. @param failure the endpoint and the message of the last attempt. */
export const lastErrorText = (failure: string): string => lastErrorWords + failure;

export interface CallFailure {
  /** No connection was established. */
  readonly isDialing: boolean;
  /** The message without the framing of gRPC. */
  readonly cause: string;
  /** `not-ready`: the server has said why it refuses. `no-protocol`: its TLS does not offer HTTP/2. */
  readonly fault: "not-ready" | "closed" | "no-protocol" | "tls" | "reset" | "other";
  /** The other end has closed or reset the connection, whatever the fault is. */
  readonly isBrokenOff: boolean;
}

function faultOf(message: string): CallFailure["fault"] {
  if (message.includes(notReadyWords)) return "not-ready";
  if (message.includes(closedReason)) return "closed";
  // The other texts are those of OpenSSL, Go and the operating system.
  if (message.includes("no application protocol")) return "no-protocol";
  if (/(^| )(certificate([ :,;"]|$)|unknown ca)|\bTLS\b|tls: /.test(message)) return "tls";
  return message.includes("ECONNRESET") ? "reset" : "other";
}

/** @param message of a failed call, or an explanation that quotes it. */
export function callFailureOf(message: string): CallFailure {
  const at = message.indexOf(dialingWords);
  return {
    isDialing: at >= 0,
    cause: at >= 0 && message.endsWith('"') ? message.slice(at + dialingWords.length, -1) : message,
    fault: faultOf(message),
    isBrokenOff: message.includes(closedReason) || /closed|reset|EPIPE/i.test(message),
  };
}

/** Whether something listens at the endpoint, but the handshake has failed, as it does without the right certificates. */
export const isFailedHandshake = (message: string): boolean =>
  message.includes(dialingWords) && ["tls", "closed", "reset"].includes(faultOf(message));
