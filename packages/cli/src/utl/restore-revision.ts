/**
 * The revision at which a restored cluster continues. It must be higher than all revisions that clients have seen, or
 * their watches miss events without an error.
 *
 * A backup does not know what happened after it: other restores, for example. Only the time orders all restores, so the
 * revision is the number of microseconds since 1970. A cluster makes far less than one revision in a microsecond, so it
 * never overtakes the clock. These numbers are safe integers until the year 2255.
 *
 * All members need the same revision, so only the command that prints the commands for all machines reads the clock.
 */

/** The gap where the clock cannot be used: more revisions than a cluster writes between its last backup and its end. */
export const revisionGap = 1_000_000_000;
/** Leaves 7 * 10^12 revisions below 2^53. */
export const restoredRevisionMax = 9e15;

/** A clock that shows an earlier time was never set. */
const wallMsMin = Date.UTC(2025, 0);
/** Printed commands are recent for this time. It includes the difference between the clocks of two machines. */
const recentMs = 3_600_000;

/** Returns the revision for a restore at this time. Undefined if the clock is wrong, or the backup is ahead of it. */
export function clockRevision(backupRevision: number, wallMs: number): number | undefined {
  const revision = Math.floor(wallMs) * 1000;
  return wallMs >= wallMsMin && revision > backupRevision && revision <= restoredRevisionMax ? revision : undefined;
}

/** Tells whether `clockRevision` can have returned this revision a short time ago. */
export function isRecent(revision: number, wallMs: number): boolean {
  return Math.abs(revision / 1000 - wallMs) <= recentMs;
}

const risk =
  "If clients have seen a higher one, for example after an earlier restore, their watches miss events without an error.";

/** Warnings for restores that may get a lower revision than an earlier one. */
export const revisionWarnings: Readonly<Record<"typed" | "clock" | "old", string>> = {
  typed:
    `this command cannot ensure that the revision rises. ${risk} To ensure it, give only the backup and --cluster, ` +
    "and run the commands that are printed.",
  clock:
    "the revision cannot be taken from the clock: the clock of this machine is wrong, or the revision of the backup is " +
    `ahead of it. ${risk} Correct the clock, or choose a higher revision with --bump-revision.`,
  old:
    `these commands were printed more than an hour ago, or their revision was not taken from the clock. ${risk} If ` +
    "there was another restore since, print new commands, and restore all members with them.",
};
