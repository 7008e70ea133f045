/**
 * The limits of a graceful shutdown. A supervisor sends SIGKILL after a fixed time, so none of them grows with the election
 * timeout. In the worst case they add up to 7 + 4 × 7 + 2.5 + 5 s, and the files in `deploy/` allow 45 s.
 */
export const shutdownLimits = {
  /** For running calls, and at the same time for the transfer of the vote and of the leadership. */
  graceMs: 7000,
  /** While votes move, a voter waits for up to this number of grace periods. */
  votePeriodsMax: 4,
  /** For one attempt to give a vote to a spare. The next one passes over a spare that has turned out to be dead. */
  voteAttemptMs: 3000,
  /** For the leadership transfer, if the vote has used up the grace period. */
  transferMs: 2500,
  /** For closing the files after all that. */
  closeMs: 5000,
} as const;
