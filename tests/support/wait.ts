/** Options of {@link waitFor}. */
export interface WaitOptions {
  /** Timeout. Default: 20 s. */
  readonly timeoutMs?: number;
  /** Pause between two checks. By default it is twice as long as the last check took, from 50 to 500 ms. */
  readonly intervalMs?: number;
}

/** Resolves after `durationMs`. Only for pauses between two checks of another process. */
export function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, durationMs);
  });
}

/**
 * Repeats `check` until it returns a value other than undefined, false and null. Returns this value.
 *
 * If `check` throws, it is repeated too. The last error becomes the `cause` of the timeout.
 *
 * @param what completes the sentence "timed out waiting for …".
 */
export async function waitFor<T>(
  what: string,
  check: () => Promise<T | undefined | null | false> | T | undefined | null | false,
  options: WaitOptions = {},
): Promise<T> {
  const { timeoutMs = 20_000, intervalMs } = options;
  const deadline = performance.now() + timeoutMs;
  let cause: unknown;
  for (;;) {
    const startedMs = performance.now();
    try {
      const value = await check();
      if (value !== undefined && value !== null && value !== false) return value;
      cause = undefined;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadline) {
      const last = cause instanceof Error ? `: ${cause.message}` : "";
      throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}${last}`, { cause });
    }
    // A check that starts a program must not take the CPU from the members that it waits for.
    await pause(intervalMs ?? Math.min(500, Math.max(50, 2 * (performance.now() - startedMs))));
  }
}
