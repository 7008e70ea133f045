// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
/**
 * Majorities in one set of voters, and in both sets of a joint configuration.
 *
 * An empty set agrees with everything. So the second set has no effect if the configuration is not joint.
 *
 * Source: Raft dissertation §3.5 (commitment), §4.3 (joint consensus).
 */

/** The state of a vote. `pending` means that the result depends on missing votes. */
export type VoteResult = "won" | "lost" | "pending";

/**
 * Returns the highest index that a majority has acknowledged.
 *
 * @param acked the acknowledged index of each voter, or 0. This function changes the order of the array.
 * @returns Infinity if there are no voters.
 */
export function majorityIndex(acked: number[]): number {
  const voters = acked.length;
  if (voters === 0) return Number.POSITIVE_INFINITY;
  // Insertion sort is faster than `sort` for few voters.
  for (let i = 1; i < voters; i++) {
    const value = acked[i] as number;
    let at = i - 1;
    while (at >= 0 && (acked[at] as number) > value) {
      acked[at + 1] = acked[at] as number;
      at -= 1;
    }
    acked[at + 1] = value;
  }
  return acked[voters - (voters >>> 1) - 1] as number;
}

/** Returns the result of a vote in one set of voters. */
export function majorityVote(voters: number, granted: number, rejected: number): VoteResult {
  if (voters === 0) return "won";
  const quorum = (voters >>> 1) + 1;
  if (granted >= quorum) return "won";
  return voters - rejected >= quorum ? "pending" : "lost";
}

/** Returns the result of a joint vote. It is won if both sets have won, and lost if one has lost. */
export function jointVote(incoming: VoteResult, outgoing: VoteResult): VoteResult {
  if (incoming === outgoing) return incoming;
  return incoming === "lost" || outgoing === "lost" ? "lost" : "pending";
}
