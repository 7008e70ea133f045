/**
 * The limits of a graceful shutdown. A supervisor sends SIGKILL after a fixed time, so none of them grows with the election
 * timeout. In the worst case they add up to 7 + 4 × 7 + 2.5 + 5 s, and the files in `deploy/` allow 45 s.
 */
export const shutdownLimits = {
  /** The grace period for running calls and, in parallel, for the transfer of the vote and of the leadership. */
  graceMs: 7000,
  /** While votes move, a voter waits for up to this number of grace periods. */
  votePeriodsMax: 4,
  /** The time for one attempt to give a vote to a spare. The next attempt skips a spare that has proved dead. */
  voteAttemptMs: 3000,
  /** The time for the leadership transfer, if moving the vote has used up the grace period. */
  transferMs: 2500,
  /** The time for closing the files, which is the last step. */
  closeMs: 5000,
} as const;
