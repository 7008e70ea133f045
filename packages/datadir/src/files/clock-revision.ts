/**
 * The revision at which a restored or forced cluster continues. It must be higher than all revisions that clients have
 * seen, or their watches miss events without an error.
 *
 * A backup does not know what happened after it: other restores, for example. Only the time orders all restores, so the
 * revision counts the time, in steps that are shorter than the average time between two writes of a cluster.
 *
 * | the data has a revision | the new revision counts | and stays |
 * | --- | --- | --- |
 * | below 10^14 | 50,000 a second since 2025 | below 10^14 until 2088. Lua clients print only 14 digits |
 * | from 10^14 on | microseconds since 1970, as earlier releases did | a safe integer until 2255 |
 */

/** The rise of the revision if the clock cannot be used. It exceeds what a cluster writes after its last backup. */
export const revisionGap = 1_000_000_000;
/** The highest revision for a restore. It leaves 7 * 10^12 revisions below 2^53. */
export const restoredRevisionMax = 9e15;

/** The start of 2025. A clock that shows an earlier time was never set. */
const wallMsMin = 1_735_689_600_000;
/** A revision is recent for this time. It includes the difference between the clocks of two machines. */
const recentMs = 3_600_000;

const scaleOf = (revision: number): { readonly fromMs: number; readonly perMs: number; readonly max: number } =>
  revision < 1e14
    ? { fromMs: wallMsMin, perMs: 50, max: 1e14 - 1 }
    : { fromMs: 0, perMs: 1000, max: restoredRevisionMax };

/** Returns the revision that follows `latest` at this time. Undefined if the clock is wrong, or `latest` is ahead of it. */
export function clockRevision(latest: number, wallMs: number): number | undefined {
  const { fromMs, perMs, max } = scaleOf(latest);
  const revision = (Math.floor(wallMs) - fromMs) * perMs;
  return wallMs >= wallMsMin && revision > latest && revision <= max ? revision : undefined;
}

/** Tells whether `clockRevision` can have returned this revision a short time ago. */
export function isRecentRevision(revision: number, wallMs: number): boolean {
  const { fromMs, perMs } = scaleOf(revision);
  return Math.abs(fromMs + revision / perMs - wallMs) <= recentMs;
}
