/**
 * Distinguishes the cluster of a machine from *neighbours*: other clusters that its peer discovery happens to reach.
 *
 * Peer discovery also follows callers and stored URLs, and addresses pass from machine to machine. Suppose that the empty
 * machine m3 waits with m1, m2 and m3 in `--peers`. Its address once belonged to a member of another cluster, whose
 * leader still calls there. If m3 joined any cluster that calls, it would change the membership of that neighbour, and
 * serve the wrong data.
 *
 * So a cluster counts only in these cases:
 *
 * - One of the machine's seed peers is its member.
 * - It expects the machine: it lists the machine's URL, with the same name or without a name.
 * - All its seed peers are seed peers of the machine too, and it lists a member at one of them.
 * - `quorate init` has reserved the machine for it.
 *
 * The price is that a machine with outdated `--peers` may wait next to its own cluster, until an operator corrects the
 * flag.
 */
import { type ReportFromUrl, clusterOf, ofKind, type Reservation } from "@quorate/member";
import type { RemoteMember } from "@quorate/datadir";

/**
 * The facts by which a starting machine recognizes its cluster. The commands `init` and `recover` search too, but they
 * are no members, so their own search has only `peers`.
 */
export interface ClusterSearch {
  readonly peers: readonly string[];
  /** The cluster for which `quorate init` has reserved the machine. */
  readonly reservation?: Reservation | undefined;
  readonly name?: string;
  readonly peerUrls?: readonly string[];
}

export const isAtOneOf = ({ url, aliases = [] }: ReportFromUrl, urls: readonly string[]): boolean =>
  [url, ...aliases].some((one) => urls.includes(one));

const clusterIdOf = (one: ReportFromUrl): bigint | undefined =>
  one.kind === "member" ? one.handshake.clusterId : one.kind === "etcd" ? one.clusterId : undefined;

function clustersOf(
  { peers, reservation, name, peerUrls = [] }: ClusterSearch,
  reports: readonly ReportFromUrl[],
): (bigint | undefined)[] {
  const seedPeers = reports.filter((one) => isAtOneOf(one, peers));
  const silent = ofKind(seedPeers, "silent").flatMap(({ url }) => (peerUrls.includes(url) ? [] : url));
  const machines = [{ name, peerUrls }, ...ofKind(seedPeers, "waiting")];
  // A member from `member add` has an empty name until it starts.
  const isKnown = (member: RemoteMember): boolean =>
    member.peerUrls.some(
      (url) =>
        silent.includes(url) ||
        machines.some((one) => one.peerUrls.includes(url) && ["", one.name].includes(member.name)),
    );
  // All seed peers may have been rebuilt under new names. A neighbour that has had their addresses has other seed peers too.
  const hasSameSeedPeers = (one: ReportFromUrl): boolean => {
    const theirs = (one.kind === "member" && one.handshake.branch.seedPeers) || [];
    const counts =
      "members" in one && one.members.some((member) => member.peerUrls.some((url) => theirs.includes(url)));
    return counts && theirs.every((url) => peers.includes(url));
  };
  const listing = reports.filter((one) => ("members" in one && one.members.some(isKnown)) || hasSameSeedPeers(one));
  return [...[...seedPeers, ...listing].map(clusterIdOf), reservation && clusterOf(reservation).clusterId];
}

/** Returns the reports without the members of clusters to which none of `searches` belongs. */
export function withoutNeighbours(
  searches: readonly ClusterSearch[],
  reports: readonly ReportFromUrl[],
): ReportFromUrl[] {
  const own = new Set([undefined, ...searches.flatMap((search) => clustersOf(search, reports))]);
  return reports.filter((one) => own.has(clusterIdOf(one)));
}

/** Returns the seed peers of a command, and those of each waiting machine among them. */
export function allSeedPeers(seedPeers: readonly string[], reports: readonly ReportFromUrl[]): string[] {
  const all = new Set(seedPeers);
  // The loop also visits the URLs that it adds.
  for (const url of all)
    for (const machine of ofKind(reports, "waiting"))
      if (isAtOneOf(machine, [url])) for (const peer of machine.peers) all.add(peer);
  return [...all];
}

/**
 * Returns a member of a cluster that has probably evicted or removed the machines at these URLs. It has them in its
 * `--peers`, and was recovered or has no other seed peers.
 */
export function formerCluster(urls: readonly string[], reports: readonly ReportFromUrl[]): ReportFromUrl | undefined {
  const isMeant = (url: string): boolean => urls.includes(url);
  return ofKind(reports, "member").find(({ handshake }) => {
    const { recovery, seedPeers = [] } = handshake.branch;
    return seedPeers.some(isMeant) && (recovery !== undefined || seedPeers.every(isMeant));
  });
}
