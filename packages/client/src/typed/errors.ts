/** The errors that only a client from `connect()` has. */
import { type Operation, Status } from "@quorate/api";
import type { WriteOutcome } from "@quorate/base";
import { ClientError } from "../errors.ts";

/** An argument or an option is wrong. Nothing was sent. */
export class InputError extends TypeError {
  override readonly name = "InputError";
}

/** A value does not fit the codec of its keyspace: one to be written, or one that is stored. */
export class InvalidValueError extends Error {
  override readonly name = "InvalidValueError";
  /** With the prefix of the keyspace. */
  readonly key: string;
  /** The revision that wrote the value. Undefined if it is not stored. */
  readonly revision: number | undefined;
  /** `applied` if a transaction has written, and then read this value. */
  declare readonly outcome?: WriteOutcome;

  constructor(key: string, revision: number | undefined, why: string, cause: unknown) {
    const subject = revision === undefined ? "cannot write the value for" : "cannot read the value of";
    super(`${subject} key ${JSON.stringify(key)}: ${why}`, { cause });
    this.key = key;
    this.revision = revision;
  }
}

/** The cluster does not have the history that a watch has seen. Read the keys again, then watch from there. */
export class RestoredError extends Error {
  override readonly name = "RestoredError";
  /** The current revision of the cluster. */
  readonly revision: number;

  constructor(seen: number, revision: number) {
    super(
      `the cluster is at revision ${revision}, and lacks the history up to revision ${seen} that this watch continues; ` +
        "it was probably restored from a backup; read the keys again, and watch from the revision after that read",
    );
    this.revision = revision;
  }
}

/** A condition in the option `if` of `atomically` was false. Nothing was written. */
export class ConditionError extends Error {
  override readonly name = "ConditionError";
  readonly outcome: WriteOutcome = "not-applied";
}

/** Others have held a lock or a leadership until the timeout. Its `status` is that of a deadline. */
export class LockBusyError extends ClientError {
  override readonly name = "LockBusyError";
  /** The key that the request has waited for last. It holds the lock, or is ahead in the queue. */
  readonly key: string;
  /** The label of that key. */
  readonly label: string;

  constructor(lock: string, key: string, label: string) {
    const owner = label === "" ? key : `${JSON.stringify(label)} (${key})`;
    super(
      Status.deadlineExceeded,
      `context deadline exceeded; the lock ${JSON.stringify(lock)} is busy, and this request has waited for ${owner}`,
      "",
    );
    this.key = key;
    this.label = label;
  }
}

/** A key below the name of a lock or an election is not part of its queue, but blocks it. */
export class NameConflictError extends Error {
  override readonly name = "NameConflictError";
  /** The key that blocks. */
  readonly key: string;

  constructor(lock: string, key: string, what: string) {
    super(
      `the key ${JSON.stringify(key)} blocks the lock or election ${JSON.stringify(lock)}: it is ${what}, but each key ` +
        `below ${JSON.stringify(`${lock}/`)} counts as a holder; choose a name that has no other keys below it`,
    );
    this.key = key;
  }
}

/** A membership change has failed or was cancelled. */
export class OperationError extends Error {
  override readonly name = "OperationError";
  readonly operation: Operation;

  constructor(operation: Operation) {
    super(`the change of members has ended as ${operation.state}: ${operation.reason}`);
    this.operation = operation;
  }
}
