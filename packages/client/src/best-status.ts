/** Chooses among the statuses that several members have told. */
import type { ClusterStatusResponse } from "@quorate/api";

/** Without a leader, a member with an older log may not know who votes. A fenced log may be of another timeline. */
function rankOf({ hasQuorum, quorumDoubt, header, members }: ClusterStatusResponse): number[] {
  const self = members.find(({ id }) => id === header?.memberId);
  const { lastTerm = 0, lastIndex = 0, lagEntries = 0 } = self ?? {};
  if (hasQuorum) return [1];
  // etcd does not tell its last entry, so there the lag decides.
  return [0, quorumDoubt === "", self !== undefined && self.state !== "fenced", lastTerm, lastIndex, -lagEntries].map(
    Number,
  );
}

function bestFirst(a: ClusterStatusResponse, b: ClusterStatusResponse): number {
  const ofA = rankOf(a);
  return (
    rankOf(b)
      .map((value, at) => value - (ofA[at] ?? 0))
      .find((difference) => difference !== 0) ?? 0
  );
}

/** Returns a status with a quorum, or else that of the newest log. It has a split brain if any member reports one. */
export function bestStatus(answers: readonly (ClusterStatusResponse | undefined)[]): ClusterStatusResponse | undefined {
  const sorted = answers.filter((answer) => answer !== undefined).sort(bestFirst);
  return sorted[0] && { ...sorted[0], choice: sorted.find(({ choice }) => choice !== "")?.choice ?? "" };
}
