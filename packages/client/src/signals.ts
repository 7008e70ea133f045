/** Abort signals that many calls share. */
import { setMaxListeners } from "node:events";
import { AbortError, type Timer } from "@quorate/base";
import type { Time } from "./time.ts";

/** @throws AbortError if the signal has fired. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw new AbortError("the caller aborted the call", { cause: signal.reason });
}

/**
 * Returns a signal that fires with the first of these. Call `release` when you do not need it any more. Signals of
 * `AbortSignal.any` use memory until all their sources are gone.
 */
export function firstOf(...sources: readonly (AbortSignal | undefined)[]): {
  readonly signal: AbortSignal;
  readonly release: () => void;
} {
  const controller = new AbortController();
  const given = sources.filter((source) => source !== undefined);
  const onAbort = (): void => controller.abort(given.find((source) => source.aborted)?.reason);
  for (const source of given) {
    expectManyListeners(source);
    source.addEventListener("abort", onAbort, { once: true });
  }
  if (given.some((source) => source.aborted)) onAbort();
  const release = (): void => {
    for (const source of given) source.removeEventListener("abort", onAbort);
  };
  return { signal: controller.signal, release };
}

/** Returns a signal that fires `ms` after `source`, which has not fired yet. Call `release` as for `firstOf`. */
export function delayed(source: AbortSignal, time: Time, ms: number): ReturnType<typeof firstOf> {
  const controller = new AbortController();
  let timer: Timer | undefined;
  const onAbort = (): void => {
    timer = time.later(ms, () => controller.abort(source.reason));
  };
  source.addEventListener("abort", onAbort, { once: true });
  const release = (): void => {
    timer?.cancel();
    source.removeEventListener("abort", onAbort);
  };
  return { signal: controller.signal, release };
}

/** Waits for a promise. @throws AbortError as soon as the signal fires. The promise may still reject later. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(new AbortError("the caller aborted the call", { cause: signal.reason }));
    signal.addEventListener("abort", onAbort, { once: true });
    if (signal.aborted) onAbort();
    promise.finally(() => signal.removeEventListener("abort", onAbort)).then(resolve, reject);
  });
}

/**
 * Prevents Node's warning about more than ten listeners. It is no leak: each call removes its listener when it ends.
 */
export function expectManyListeners(signal: AbortSignal | undefined): void {
  if (signal !== undefined) setMaxListeners(Number.POSITIVE_INFINITY, signal);
}
