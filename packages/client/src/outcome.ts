/** Decides whether a write that has failed may have been applied. In doubt, it may. */
import { KvError, mayBeApplied, ProtoError, Status } from "@quorate/api";
import { AbortError, type WriteOutcome } from "@quorate/base";
import { ClientError, failureOf } from "./errors.ts";

/** @param error the error of one call of a `Client`. */
export function outcomeOf(error: Error): WriteOutcome {
  const failure = failureOf(error);
  if (failure?.unsent === true) return "not-applied";
  if (error instanceof KvError) return mayBeApplied(error) ? "unknown" : "not-applied";
  if (!(error instanceof ClientError)) return "unknown";
  // Without a failure, the client has ended the call while no attempt was under way.
  return failure === undefined || failure.status === Status.unimplemented ? "not-applied" : "unknown";
}

/** Tells whether a call has failed because of a server, the network or a signal. */
export function isCallError(error: unknown): error is Error {
  return [KvError, ClientError, AbortError, ProtoError].some((kind) => error instanceof kind);
}

/** Tells whether a write that failed with this error may still have been applied. */
export function isOutcomeUnknown(error: unknown): boolean {
  const { outcome } = (error ?? {}) as { readonly outcome?: WriteOutcome };
  if (outcome !== undefined) return outcome === "unknown";
  // Such an error may end a call of several steps, of which some were sent.
  if (error instanceof ClientError && failureOf(error) === undefined)
    return error.status === Status.deadlineExceeded || error.status === Status.unavailable;
  return isCallError(error) && outcomeOf(error) === "unknown";
}
