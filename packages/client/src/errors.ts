import {
  decodeStatusDetails,
  errorTable,
  type Explained,
  KvError,
  type KvErrorCode,
  type RefusalDetails,
  type RefusalReason,
  Status,
} from "@quorate/api";
import type { WriteOutcome } from "@quorate/base";
import type { Failure } from "./transport.ts";

/** A call failed with an error that is not in etcd's table: a connection, a deadline, or an unknown server error. */
export class ClientError extends Error {
  override readonly name: "ClientError" | "LockBusyError" = "ClientError";
  /** gRPC status code. */
  readonly status: number;
  /** The endpoint that received the last attempt. */
  readonly endpoint: string;
  readonly explanation: string | undefined;
  /** The cause, if a server has named one. For example, a deadline passes with the reason `NO_QUORUM`. */
  readonly reason: RefusalReason | undefined;
  readonly details: RefusalDetails;
  /** Set for the writes of a client from `connect()`. */
  declare readonly outcome?: WriteOutcome;

  constructor(status: number, message: string, endpoint: string, explanation?: string, cause: Explained = {}) {
    super(message);
    this.status = status;
    this.endpoint = endpoint;
    this.explanation = explanation;
    this.reason = cause.reason;
    this.details = cause.details ?? {};
  }
}

class ClosedError extends ClientError {}

/** The error for calls of a closed client. Unlike other errors with its status, it is not temporary. */
export function closedError(): ClientError {
  return new ClosedError(Status.canceled, "the client is closed", "");
}

export function noEndpointsError(): ClientError {
  return new ClientError(Status.unavailable, "no endpoints", "");
}

/** Begins with the same text as a deadline that a server reports. */
export function deadlineError(endpoint = "", why: Explained & Pick<Failure, "lastError"> = {}): ClientError {
  const cause = why.lastError === undefined ? "" : `; last error, from ${why.lastError}`;
  return new ClientError(Status.deadlineExceeded, `context deadline exceeded${cause}`, endpoint, why.explanation, why);
}

const codeOfText: ReadonlyMap<string, KvErrorCode> = new Map(
  Object.entries(errorTable).map(([code, [, text]]) => [text, code as KvErrorCode]),
);

/** Texts that the client itself produces, too. They are not errors of the key-value store. */
const ownTexts: ReadonlySet<string> = new Set(["context deadline exceeded", "context canceled"]);

/** Finds an error of etcd's table by its text, as all etcd clients do. Returns undefined if the text is unknown. */
export function codeOfMessage(message: string): KvErrorCode | undefined {
  return ownTexts.has(message) ? undefined : codeOfText.get(message);
}

const failures: WeakMap<Error, Failure> = new WeakMap();

/** Returns the failure of a call as the server has sent it, if the error came from one. */
export function failureOf(error: Error): Failure | undefined {
  return failures.get(error);
}

/** Converts a failed call to the error for the caller. */
export function toCallError(failure: Failure, endpoint: string): KvError | ClientError {
  const error = convert(failure, endpoint);
  failures.set(error, failure);
  return error;
}

function convert(failure: Failure, endpoint: string): KvError | ClientError {
  const code = codeOfMessage(failure.message);
  if (code !== undefined) return new KvError(code, failure);
  if (failure.status === Status.deadlineExceeded) return deadlineError(endpoint, failure);
  return new ClientError(failure.status, failure.message, endpoint, failure.explanation, failure);
}

/** Tells whether an error names the members that are missing for a quorum. */
export function lacksQuorum(error: unknown): error is KvError | ClientError {
  return (error instanceof KvError || error instanceof ClientError) && error.reason === "NO_QUORUM";
}

const temporary: ReadonlySet<number> = new Set([
  Status.canceled,
  Status.unknown,
  Status.deadlineExceeded,
  Status.internal,
  Status.unavailable,
]);

/** Tells whether the same call may succeed later or at another member. */
export function isTemporary(error: unknown): error is KvError | ClientError {
  if (error instanceof ClosedError) return false;
  return (error instanceof KvError || error instanceof ClientError) && temporary.has(error.status);
}

export function withOutcome<E extends object>(error: E, outcome: WriteOutcome): E {
  return Object.assign(error, { outcome });
}

/**
 * Finds the explanation in an encoded `google.rpc.Status`: the message of its first `google.rpc.LocalizedMessage`.
 *
 * @returns undefined if there is none. Malformed bytes are ignored, because the explanation is optional.
 */
export function explanationIn(status: Uint8Array): string | undefined {
  return decodeStatusDetails(status).explanation;
}
