/**
 * The kinds of errors that cross package boundaries:
 *
 * - `InvariantError` is a bug in Quorate. The member stops. Do not catch it to continue.
 * - `AbortError` means that the caller gave up.
 * - `KvError` is an expected refusal of a request. It is in the package `api`, with etcd's texts.
 */

/** Values that help to understand a broken invariant. They are only printed. */
export type InvariantDetails = Readonly<Record<string, unknown>>;

function printable(value: unknown): string {
  if (typeof value === "bigint") return value.toString(16);
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (typeof value === "object" && value !== null) {
    return JSON.stringify(value, (_key, inner: unknown) => (typeof inner === "bigint" ? inner.toString(16) : inner));
  }
  return String(value);
}

/** A condition that must always be true is false: a bug in Quorate, or damaged memory. */
export class InvariantError extends Error {
  override readonly name = "InvariantError";
  readonly details: InvariantDetails;

  constructor(message: string, details: InvariantDetails = {}) {
    const facts = Object.entries(details).map(([key, value]) => `${key}=${printable(value)}`);
    super(facts.length === 0 ? message : `${message} (${facts.join(", ")})`);
    this.details = details;
  }
}

/** What a failed write has done. */
export type WriteOutcome = "not-applied" | "unknown" | "applied";

/** The caller gave up before the operation had ended. */
export class AbortError extends Error {
  override readonly name = "AbortError";
  /** Set for the writes of a client from `connect()`. */
  declare readonly outcome?: WriteOutcome;

  constructor(message = "the operation was aborted", options?: { readonly cause?: unknown }) {
    super(message, options);
  }
}

/**
 * Data from a disk or another member violates its format.
 *
 * @param where names the file, stream or record for the operator.
 */
export class CorruptError extends Error {
  override readonly name = "CorruptError";
  readonly where: string;

  constructor(where: string, message: string, options?: { readonly cause?: unknown }) {
    super(`${where}: ${message}`, options);
    this.where = where;
  }
}

/** A row of a database is malformed. The code that reads rows knows their bucket, but not their file. */
export class CorruptRowError extends CorruptError {
  constructor(bucket: string, message: string) {
    super(`bucket ${bucket}`, message);
  }
}

/**
 * Throws an `InvariantError` if `condition` is false. These checks are active in every build.
 *
 * @param details called only if the condition is false.
 */
export function invariant(condition: boolean, message: string, details?: () => InvariantDetails): asserts condition {
  if (!condition) throw new InvariantError(message, details?.());
}

/** Marks a branch that is impossible according to the types. */
export function unreachable(value: never, message = "unreachable case"): never {
  throw new InvariantError(message, { value });
}

/** OpenSSL has one error for both causes. Node adds the advice `--use-system-ca`, which helps with neither. */
export const selfIssued = {
  code: "DEPTH_ZERO_SELF_SIGNED_CERT",
  text: "self-signed certificate, or one with the same subject as its CA; etcd accepts the latter, but OpenSSL does not, so issue it again with another subject (CN)",
} as const;

/** Node has no code for this error of OpenSSL. Go does not apply name constraints to the common name. */
const nameConstraintText =
  "the name constraints of the CA forbid a name in the certificate; if it has no DNS name, OpenSSL also checks a common name with a dot, such as john.doe, so issue it again with a permitted DNS name, or without the dot";

/**
 * Returns the message of an error, or the text of another thrown value. If a host name has several addresses and none can
 * be reached, Node's error has no message, but contains one error for each address.
 */
export function errorText(error: unknown): string {
  if (error instanceof AggregateError && error.message === "") return error.errors.map(errorText).join("; ");
  if (error instanceof Error && "code" in error && error.code === selfIssued.code) return selfIssued.text;
  if (error instanceof Error && /^(permitted|excluded) subtree violation$/.test(error.message))
    return `${error.message}: ${nameConstraintText}`;
  return error instanceof Error ? error.message : String(error);
}
