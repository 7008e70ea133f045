/** One call that asks for a lock: its options, and what it tells about the keys in its way. */
import { type KeyValue, Status } from "@quorate/api";
import { type LockMode, kindOf } from "../concurrency/queue-rules.ts";
import { ClientError } from "../errors.ts";
import { within } from "../limits.ts";
import type { Calls } from "./calls.ts";
import { toText } from "./codecs.ts";
import { InputError, LockBusyError, NameConflictError } from "./errors.ts";
import { type OnError, reportingOnce } from "./handlers.ts";
import { type CallLimits, checkFunction, checkInteger, checkName, checkText, demand, limitNames } from "./input.ts";

/** The options of `lock` and `tryLock`. */
export interface LockOptions extends CallLimits {
  /** Limits the wait for the lock. If it is busy until then, the error is a `LockBusyError`. Only `tryLock` has a default. */
  readonly timeoutMs?: number | undefined;
  /** Tells others who holds the lock or waits for it, for example a host name. */
  readonly label?: string | undefined;
  /** Readers share the lock with each other. A writer has it alone. Default: "write". */
  readonly mode?: "read" | "write" | undefined;
  /** Makes the lock a semaphore with this number of holders. If requests disagree, the lowest number counts. */
  readonly permits?: number | undefined;
  /** Receives problems that do not end the call or the lock. By default, they are warnings of the process. */
  readonly onError?: OnError | undefined;
}

export const lockNames: readonly string[] = [...limitNames, "label", "mode", "permits", "onError"];

const conflicts = {
  data: "data without a lease",
  registration: "an instance of a service",
  unknown: "no request for this name",
} as const;

function lockModeFor({ mode, permits }: LockOptions): LockMode {
  demand(mode === undefined || mode === "read" || mode === "write", "mode", '"read" or "write"', mode);
  checkInteger("permits", permits, 1);
  if (permits === undefined) return { mode: mode ?? "write" };
  if (mode !== undefined) throw new InputError("a lock takes a mode or permits, but not both");
  return { mode: "permit", permits };
}

export class LockRequest {
  readonly name: string;
  readonly lockMode: LockMode;
  readonly label: string;
  readonly onError: OnError | undefined;
  /** Who was last seen in the way. */
  blocker: { readonly key: string; readonly label: string } | undefined;
  readonly #limits: CallLimits;
  readonly #reportConflict: (error: Error) => void;

  /** @throws InputError */
  constructor(name: string, options: LockOptions) {
    const { label = "", onError } = options;
    checkName("the name of the lock", name);
    checkText("label", label);
    checkFunction("onError", onError);
    this.name = name;
    this.lockMode = lockModeFor(options);
    this.label = label;
    this.onError = onError;
    this.#limits = options;
    this.#reportConflict = reportingOnce(onError);
  }

  /** @throws NameConflictError if nobody will release the key. */
  onBlocked(kv: KeyValue): void {
    const key = toText(kv.key);
    const kind = kindOf(this.name, kv);
    // The value of a foreign key may be a secret.
    this.blocker = { key, label: kind === "request" ? toText(kv.value) : "" };
    if (kind === "request") return;
    const conflict = new NameConflictError(this.name, key, conflicts[kind]);
    if (kind !== "unknown") throw conflict;
    this.#reportConflict(conflict);
  }

  /** Like `within`. A deadline becomes a `LockBusyError` if the request has waited for others, and not for the cluster. */
  async inTime<T>(calls: Calls, steps: (end: AbortSignal) => Promise<T>): Promise<T> {
    try {
      return await within(calls, this.#limits, steps);
    } catch (error) {
      const isLate = error instanceof ClientError && error.status === Status.deadlineExceeded;
      if (!isLate || this.blocker === undefined || !calls.caller.contact.isServed) throw error;
      throw new LockBusyError(this.name, this.blocker.key, this.blocker.label);
    }
  }
}
