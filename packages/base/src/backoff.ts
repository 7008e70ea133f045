/**
 * Returns the pause before the next attempt at something that has failed for `failingMs`. This is exponential backoff
 * without a counter. It makes an outage at most a fifth longer.
 */
export function backoffMs(failingMs: number, leastMs: number, mostMs: number): number {
  return Math.max(leastMs, Math.min(failingMs / 5, mostMs));
}
