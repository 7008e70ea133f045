/** Ends a call of several steps at its deadline, by its signal, or with its client. */
import { AbortError } from "@quorate/base";
import { closedError, deadlineError, withOutcome } from "./errors.ts";
import type { DeadlineCause } from "./repeating.ts";
import { expectManyListeners, firstOf, throwIfAborted } from "./signals.ts";
import type { Time } from "./time.ts";

/**
 * Runs `steps` with a signal that fires at the end of the call.
 *
 * @param limits without `timeoutMs`, the call has no deadline.
 * @throws ClientError at the deadline and after `close`, AbortError when the caller's signal fires.
 */
export async function within<T>(
  client: { readonly time: Time; readonly closing: AbortSignal; readonly lastFailure: DeadlineCause | undefined },
  limits: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number | undefined },
  steps: (end: AbortSignal) => Promise<T>,
): Promise<T> {
  const { signal, timeoutMs = Number.POSITIVE_INFINITY } = limits;
  throwIfAborted(signal);
  if (client.closing.aborted) throw closedError();
  const before = client.lastFailure;
  const late = new AbortController();
  const timer = Number.isFinite(timeoutMs) ? client.time.after(timeoutMs, () => late.abort()) : undefined;
  const end = firstOf(signal, client.closing, late.signal);
  expectManyListeners(end.signal);
  try {
    return await steps(end.signal);
  } catch (error) {
    if (!(error instanceof AbortError) || !end.signal.aborted || signal?.aborted === true) throw error;
    const why = client.lastFailure === before ? undefined : client.lastFailure;
    const reason = late.signal.aborted ? deadlineError("", why) : closedError();
    throw error.outcome === undefined ? reason : withOutcome(reason, error.outcome);
  } finally {
    timer?.cancel();
    end.release();
  }
}
