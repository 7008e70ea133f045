/** Decides whether the member at 127.0.0.1:2379 belongs to the cluster of `QUORATE_PEERS`. */

export interface ListedMember {
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/** The answer of a peer port. */
export interface PeerMemberList {
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string;
  readonly members: readonly ListedMember[];
}

export interface LocalFacts {
  readonly clusterId: string;
  readonly self: ListedMember | undefined;
  /** How many of the named peers the local member has in its member list, or in its own `--peers`. */
  readonly knows: "all" | "some" | "none";
  /** Whether `QUORATE_CLUSTER_KEY` is set, but is not the key of the local member. */
  readonly lacksKey: boolean;
}

const urlsOf = ({ peerUrls, clientUrls }: ListedMember): string => [...peerUrls, ...clientUrls].sort().join();

/**
 * @param answers the member lists of the named peers. Empty if these peers are down, or if the caller has only the
 * credentials of a client.
 */
export function isOfNamedCluster(local: LocalFacts, answers: readonly PeerMemberList[]): boolean {
  const { clusterId, self, knows, lacksKey } = local;
  if (answers.length === 0) return knows === "all" || (knows === "some" && !lacksKey);
  const same = answers.filter((answer) => answer.clusterId === clusterId);
  // A copy of a cluster has the same cluster ID, so compare the URLs too.
  const isListed = self !== undefined && same.some(({ members }) => members.map(urlsOf).includes(urlsOf(self)));
  // Another cluster may have taken the ports of a stopped member, and then lists itself.
  return isListed && (knows === "all" || same.length === answers.length);
}
