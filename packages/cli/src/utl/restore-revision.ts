/**
 * Why the revision of a restored cluster may be too low. All members need the same revision, so only the command that
 * prints the commands for all machines takes it from the clock.
 */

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
