/**
 * Decides what `quorate start` does while its directory runs no member.
 *
 * An empty directory does not show whether a cluster exists. Suppose that m3 starts empty, and m1 and m2 do not answer.
 * All three may be new. Or m3 was wiped, and m1 and m2 hold the data. If m3 bootstrapped a cluster, clients could write
 * to a second, empty store. Even three empty machines prove nothing, because their volumes may be mounted late.
 *
 * So a machine bootstraps only a cluster that `quorate init` has decided. Otherwise it asks to join, and only if it
 * finds exactly one cluster, and that cluster has a leader. If m1 and m2 both lead, they may be two branches of a
 * recovery, so m3 waits. It also waits if an operator has removed its member, or if that member may have writes which
 * the cluster lacks.
 *
 * The price is that a new cluster needs one more command, and that some waits end only when an operator acts. Each wait
 * has a `WaitReason`, which `waiting-text.ts` explains.
 */
import { isLoopbackUrl, type MemberId } from "@quorate/base";
import {
  type ReportFromUrl,
  branchOutcomeOf,
  clusterOf,
  clustersIn,
  type Handshake,
  hasDivergentWrites,
  haveDiverged,
  type VacancyCondition,
  isLed,
  isUnlistedLoopback,
  type KeyTrust,
  ofKind,
  type RemoteCluster,
  type Reservation,
  type SeenCluster,
} from "@quorate/member";
import { withoutNeighbours } from "./belonging.ts";
import { findOutdatedKey, type OutdatedKey } from "./cluster-key-check.ts";
import { canReachQuorum } from "./cluster-probe.ts";

/** The facts of a machine whose directory runs no member. */
export interface PeersFacts {
  readonly condition: VacancyCondition;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Its `--peers`, as peer URLs. */
  readonly peers: readonly string[];
  /** The peer URLs of the members that have called it. */
  readonly callers?: readonly string[];
  /** The last handshake of its member, if that has stopped to join another branch. */
  readonly leaving: Handshake | undefined;
  /** The last handshake of its member, if that was removed. */
  readonly removed: Handshake | undefined;
  /** Its files are damaged, and their member had stopped serving for another branch. Nobody can list their writes. */
  readonly hadStopped: boolean;
  /** How often the machine has polled its peers. */
  readonly rounds: number;
  readonly reservation: Reservation | undefined;
  /** `quorate init` is talking to this machine. */
  readonly isInitActive: boolean;
  /** Why no further directory can be quarantined. */
  readonly quarantineObstacle: string | undefined;
  /** Undefined without a cluster key. */
  readonly trust: KeyTrust | undefined;
  /** The reports of the other machines. */
  readonly reports: readonly ReportFromUrl[];
}

export type WaitReason =
  | OutdatedKey
  | { readonly kind: "own-member"; readonly members: RemoteCluster["members"] }
  | { readonly kind: "init" | "election" | "quorum" | "operator" | "answer" | "salvage" | "salvage-damaged" }
  /** Its member was removed, and `--peers` leads to no cluster. `urls` are those of its members that answer elsewhere. */
  | { readonly kind: "current-peers"; readonly urls: readonly string[] }
  | { readonly kind: "peer-url"; readonly url: string }
  | { readonly kind: "one-cluster"; readonly clusters: readonly SeenCluster[] };

export type PeersAction =
  | { readonly kind: "keep-reservation"; readonly reservation: Reservation }
  /** Lets a member with a quorum add this machine, or replace its former member. */
  | { readonly kind: "ask-leader"; readonly urls: readonly string[] }
  /** Joins as the member that `member add` has prepared in a cluster of etcd. */
  | { readonly kind: "join-etcd"; readonly cluster: RemoteCluster; readonly id: MemberId }
  | { readonly kind: "wait-for-peers"; readonly need: WaitReason }
  /** The branch that the machine wants to join has no leader now, so its files may be needed. */
  | { readonly kind: "reopen" }
  | { readonly kind: "stop"; readonly why: string };

/** How many rounds a machine gives slow peers. The deadlines reach their maximum by then. */
const slowRoundsMax = 5;

const awaiting = (need: WaitReason): PeersAction => ({ kind: "wait-for-peers", need });

/** A wiped leader starts while the others still elect a new one. The advice for a lost quorum would do harm then. */
const withoutLeader = (rounds: number, reports: readonly ReportFromUrl[]): WaitReason => ({
  kind: rounds < slowRoundsMax || canReachQuorum(reports) ? "election" : "quorum",
});

function isDecided(reservation: Reservation, reports: readonly ReportFromUrl[]): boolean {
  const reservations = [reservation, ...ofKind(reports, "waiting").map((one) => one.reservation)];
  const { clusterId } = clusterOf(reservation);
  return (
    reservations.some((one) => one?.id === reservation.id && one.isDecided) ||
    clustersIn(reports).some((cluster) => cluster.clusterId === clusterId)
  );
}

function joinEtcd({ peerUrls, condition }: PeersFacts, reports: readonly ReportFromUrl[]): PeersAction {
  const clusters = ofKind(reports, "etcd").map((cluster) => ({
    cluster,
    self: cluster.members.find((member) => member.peerUrls.join() === peerUrls.join()),
  }));
  const { cluster, self } = clusters.find((one) => one.self !== undefined) ?? {};
  const isNew = clusters.every((one) => (one.self?.name ?? "") === "");
  if (cluster === undefined || self === undefined || !isNew || condition !== "empty")
    return awaiting({ kind: "own-member", members: clusters[0]?.cluster.members ?? [] });
  return { kind: "join-etcd", cluster, id: self.id };
}

/** Returns the reports of the members that the machine could join. */
function joinable(facts: PeersFacts): ReportFromUrl[] {
  const { leaving } = facts;
  if (leaving !== undefined)
    return ofKind(facts.reports, "member").filter(
      (one) => isLed(one) && branchOutcomeOf(leaving, one.handshake) === "joins",
    );
  const reports = withoutNeighbours([facts], facts.reports);
  const led = ofKind(reports, "member").filter(isLed);
  const waitsForChoice = ofKind(reports, "member").filter(
    (one) => !isLed(one) && led.some(({ handshake }) => branchOutcomeOf(one.handshake, handshake) !== undefined),
  );
  return reports.filter((one) => !waitsForChoice.some((other) => other === one));
}

export function decideWithPeers(facts: PeersFacts): PeersAction {
  const { condition, reservation, isInitActive, quarantineObstacle } = facts;
  const isBootstrapped = condition === "empty" && reservation !== undefined && isDecided(reservation, facts.reports);
  if (isBootstrapped && !reservation.spares.some(({ name }) => name === facts.name))
    return { kind: "keep-reservation", reservation };
  const reports = joinable(facts);
  if (facts.leaving !== undefined && reports.length === 0) {
    const maybeSlow =
      facts.rounds < slowRoundsMax && ofKind(facts.reports, "silent").some(({ isUnknown }) => isUnknown);
    return maybeSlow ? awaiting({ kind: "answer" }) : { kind: "reopen" };
  }
  const clusters = clustersIn(reports);
  if (clusters.length > 1) return awaiting({ kind: "one-cluster", clusters });
  const hidden = facts.callers?.find((url) => isUnlistedLoopback(url, facts.peers));
  if (clusters.length === 0 && hidden !== undefined) return awaiting({ kind: "peer-url", url: hidden });
  if (clusters.length === 0 && condition === "ended") {
    const current = ofKind(facts.reports, "member").filter(
      ({ handshake }) => handshake.clusterId === facts.removed?.clusterId,
    );
    return awaiting({ kind: "current-peers", urls: current.map(({ url }) => url).sort() });
  }
  if (clusters.length === 0 || (isInitActive && !isBootstrapped))
    return awaiting(condition === "empty" ? { kind: "init" } : withoutLeader(facts.rounds, reports));
  const members = ofKind(reports, "member");
  if (members.length === 0) return joinEtcd(facts, reports);
  const led = members.filter(isLed);
  const leaders = led.filter(({ handshake }) => handshake.lead === handshake.id);
  // Both branches of a recovery have one cluster ID. A deposed leader looks the same, but only for a moment.
  if (leaders.length > 1)
    return awaiting({ kind: "one-cluster", clusters: leaders.flatMap((leader) => clustersIn([leader])) });
  const decider = leaders[0] ?? led[0];
  if (decider === undefined) return awaiting(withoutLeader(facts.rounds, reports));
  if (decider.finding?.state === "removed") return awaiting({ kind: "operator" });
  const { removed } = facts;
  const { handshake } = decider;
  // The member has answered at a public address, but a joiner would call the loopback URL that it advertises.
  if (!isLoopbackUrl(decider.url) && handshake.peerUrls.every((url) => isUnlistedLoopback(url, facts.peers)))
    return awaiting({ kind: "peer-url", url: handshake.peerUrls.join() });
  // The cluster was recovered or rolled back since the removal.
  if (
    removed?.clusterId === handshake.clusterId &&
    haveDiverged(removed, handshake) &&
    hasDivergentWrites(removed, handshake)
  )
    return awaiting({ kind: "salvage" });
  if (facts.hadStopped) return awaiting({ kind: "salvage-damaged" });
  if (condition !== "empty" && quarantineObstacle !== undefined) return { kind: "stop", why: quarantineObstacle };
  const outdated = findOutdatedKey(facts.trust ?? [], members);
  if (outdated !== undefined) return awaiting(outdated);
  return { kind: "ask-leader", urls: [decider.url] };
}
