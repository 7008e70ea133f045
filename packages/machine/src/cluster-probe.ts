/**
 * Finds out whether a machine starts next to a cluster that serves.
 *
 * Suppose that a script restarts m1, m2 and m3 in turn, and each has a wrong setting. If the start of m1 succeeded while
 * m1 only waits, the script would go on to m2, and the quorum would be lost. But in a bootstrap, or after a power cut,
 * m1 cannot serve before m2 has started, so the script must go on.
 *
 * The other machines tell these cases apart. If they have a quorum, or if their TLS settings keep this machine from
 * asking, a start is complete only when its member serves. The price is that a cold start takes a few seconds longer
 * while some machines are off.
 */
import { quorumOf } from "@quorate/api";
import { type ClusterId, type Deadlines, type MemberId, sleepOn } from "@quorate/base";
import type { RemoteMember } from "@quorate/datadir";
import {
  discoverPeers,
  fetchReport,
  type MemberPorts,
  ofKind,
  PeerRpcClient,
  type ReportFromUrl,
} from "@quorate/member";
import { isAtOneOf } from "./belonging.ts";

/** How long silent machines are asked again. A machine that is off looks the same as a slow one. */
const silenceMs = 5000;
const retryMs = 250;

/** Where a machine looks for its cluster. */
export interface ProbeTarget {
  readonly seedPeers: readonly string[];
  /** The peer URLs of the other members in its data directory. Empty without a member. */
  readonly storedUrls: readonly string[];
  readonly ownUrls: readonly string[];
  /** Undefined unless its member runs in this process. */
  readonly member?: { readonly id: MemberId; readonly clusterId: ClusterId } | undefined;
}

export type ClusterFinding =
  /** `running` has the other members of Quorate that have answered. */
  | { readonly kind: "quorum"; readonly running: readonly { readonly name: string; readonly url: string }[] }
  | { readonly kind: "no-quorum" }
  /** `refusals` has the URL and the error of each machine with other TLS settings. */
  | { readonly kind: "locked-out"; readonly refusals: readonly string[] };

export const lockedOutText = (refusals: readonly string[]): string =>
  `the TLS settings of this machine do not fit ${refusals.join(" and ")}; ` +
  "give it the cluster key of the other members, or certificates that they accept";

/** Tells whether a cluster has a quorum, or has enough running voters to elect a leader. */
export function canReachQuorum(reports: readonly ReportFromUrl[]): boolean {
  const [members, ofEtcd] = [ofKind(reports, "member"), ofKind(reports, "etcd")];
  const canVote = ({ id, peerUrls }: RemoteMember): boolean =>
    members.some(({ handshake }) => handshake.id === id && handshake.fence === undefined) ||
    ofEtcd.some((one) => isAtOneOf(one, peerUrls));
  const hasMajority = (listed: readonly RemoteMember[]): boolean => {
    const voters = listed.filter(({ isLearner }) => !isLearner);
    return voters.filter(canVote).length >= quorumOf(voters.length);
  };
  return members.some((one) => one.isConfirmed) || [...members, ...ofEtcd].some((one) => hasMajority(one.members));
}

const clusterIdsIn = (reports: readonly ReportFromUrl[]): bigint[] => [
  ...ofKind(reports, "member").map(({ handshake }) => handshake.clusterId),
  ...ofKind(reports, "etcd").map(({ clusterId }) => clusterId),
];

export function judgeProbe(target: ProbeTarget, all: readonly ReportFromUrl[]): ClusterFinding {
  const { seedPeers, storedUrls, ownUrls, member } = target;
  const isSelf = (one: ReportFromUrl): boolean =>
    isAtOneOf(one, ownUrls) || (one.kind === "member" && one.handshake.id === member?.id);
  const reports = all.filter((one) => !isSelf(one));
  // A stored address may have passed to a member of another cluster.
  const meant = new Set([member?.clusterId, ...clusterIdsIn(reports.filter((one) => isAtOneOf(one, seedPeers)))]);
  const ofCluster = reports.filter((one) => clusterIdsIn([one]).some((id) => meant.has(id)));
  const running = ofKind(ofCluster, "member").map(({ handshake, url }) => ({ name: handshake.name, url }));
  if (canReachQuorum(ofCluster)) return { kind: "quorum", running };
  // The list of seed peers may be out of date, so the disk outranks it.
  const expected = storedUrls.length > 0 ? storedUrls : seedPeers;
  const refusals = ofKind(reports, "silent")
    .filter(({ url, tlsFault }) => expected.includes(url) && (tlsFault === "distrust" || tlsFault === "no-tls"))
    .map(({ url, why }) => `${url} (${why})`);
  // If as many machines accept this one, the mistake is probably at the others.
  const accepting = reports.filter(({ kind }) => kind !== "silent");
  return refusals.length > accepting.length ? { kind: "locked-out", refusals } : { kind: "no-quorum" };
}

const hangUpText =
  "it closes each connection after the TLS handshake, as a member does if the peer certificate of this machine " +
  "lacks the address from which it connects, or is revoked";

/** Asks once more after a closed connection, which may have another cause than the TLS settings. */
async function withProvenFault(rpc: PeerRpcClient, one: ReportFromUrl): Promise<ReportFromUrl> {
  if (one.kind !== "silent") return one;
  if (one.tlsFault === "hang-up") {
    // A member that shuts down closes a connection too, but accepts no second one.
    const again = await fetchReport(rpc, one.url, { confirm: true });
    const isRefusal = again.kind === "silent" && again.tlsFault === "hang-up";
    return isRefusal ? { ...again, why: hangUpText, tlsFault: "distrust" } : again;
  }
  if (one.tlsFault !== "reset") return one;
  // A port with TLS resets a plain call, but so does a proxy without its backend. Only the first has a certificate.
  const secure = await fetchReport(rpc, one.url.replace(":", "s:"));
  const hasTls = secure.kind !== "silent" || secure.tlsFault === "distrust" || secure.tlsFault === "hang-up";
  return hasTls ? { ...one, why: "it requires TLS", tlsFault: "distrust" } : one;
}

/** Asks the other machines, and asks again while silent ones could change the result. Never rejects. */
export async function probeCluster(
  ports: Pick<MemberPorts, "clock" | "peerRpc">,
  deadlines: Deadlines,
  target: ProbeTarget,
): Promise<ClusterFinding> {
  const rpc = new PeerRpcClient(ports, deadlines);
  const urls = [...target.seedPeers, ...target.storedUrls].filter((url) => !target.ownUrls.includes(url));
  const endMs = ports.clock.nowMs() + silenceMs;
  for (; ; await sleepOn(ports.clock, retryMs)) {
    const asked = await discoverPeers(rpc, urls, { confirm: true });
    const reports = await Promise.all(asked.map((one) => withProvenFault(rpc, one)));
    const finding = judgeProbe(target, reports);
    const isOpen = ofKind(reports, "silent").some(({ url, isUnknown }) => isUnknown && !target.ownUrls.includes(url));
    if (finding.kind !== "no-quorum" || !isOpen || ports.clock.nowMs() >= endMs) return finding;
  }
}
