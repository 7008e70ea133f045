/**
 * Decides what a member without a log does. A member with a log starts as the one that its log names. These rules are
 * for etcd's flags and `quorate join`. `peers-decision.ts` has those for `quorate start`.
 *
 * Suppose that m1 and m2 are wiped while m3 is down. To m1 and m2, that looks like a first start, and they are a majority
 * that would serve an empty store. So a bootstrap waits until each listed member has shown that it has no data. The price
 * is that a new cluster needs all its machines once.
 *
 * An installer may start m3 only when m1 and m2 report success, which etcd's do as soon as they are a majority. So the
 * waiting members report that at the same moment. It may also give m3 the state `existing`, and m3 then answers them too.
 */
import { invariant, type MemberId } from "@quorate/base";
import type { JoinerStatus, MissingMembers, RemoteCluster } from "@quorate/member";
import type { RemoteMember, WitnessFile } from "@quorate/datadir";

export type Urls = readonly string[];

/** Another member in the command line, or one that an earlier start has met. */
export interface SeedPeerAnswer {
  readonly urls: Urls;
  /** Its list of members. Undefined if it has not answered. */
  readonly cluster: RemoteCluster | undefined;
  /** What it knows about this member. Only `--rejoin` asks, and only Quorate answers. */
  readonly finding: JoinerStatus | undefined;
  /**
   * Whether the peer has the same `--initial-cluster-token`. IDs do not show that once all first members are replaced.
   */
  readonly hasSameToken?: boolean;
  /** It waits with an empty directory, as this member does. */
  readonly isWaiting?: boolean;
  /** Why the call has failed, unless the port is just closed or the answer is late. */
  readonly error?: string | undefined;
}

export interface StartFacts {
  /** `join`: the command `quorate join`. The others are values of `--initial-cluster-state`. */
  readonly startKind: "new" | "existing" | "join";
  /** `declined`: a leader has just confirmed that its cluster does not admit this member. */
  readonly rejoin: "off" | "on" | "declined";
  readonly peerUrls: Urls;
  /** The other members in `--initial-cluster` that must answer before a bootstrap, by name. */
  readonly awaited: ReadonlyMap<string, Urls>;
  /** The IDs that the command line would bootstrap. */
  readonly initial: { readonly clusterId: bigint; readonly self: MemberId; readonly ids: readonly MemberId[] };
  readonly seedPeers: readonly SeedPeerAnswer[];
  readonly witnessFile: WitnessFile;
}

/** These listed members do not answer, so they may have the data of this cluster. */
interface SilentMembers extends MissingMembers {
  readonly kind: "silent-members";
  readonly errors: readonly string[];
}

/** Why an empty directory bootstraps nothing. */
export type Obstacle =
  /** The seed peer's cluster has this member: as one that has run, as one from `member add`, or under another token. */
  | { readonly kind: "lost" | "added" | "other-token"; readonly peer: SeedPeerAnswer; readonly id: MemberId }
  /** The seed peer has data of a cluster without this member. */
  | { readonly kind: "other-cluster"; readonly peer: SeedPeerAnswer }
  /** The seed peer does not answer, but its last answer showed a cluster. The witness file remembers that. */
  | { readonly kind: "silent-witness"; readonly peer: SeedPeerAnswer }
  | SilentMembers
  /** This member has the state `existing`, and the others have not bootstrapped their cluster yet. */
  | { readonly kind: "no-cluster-yet" }
  /** This member has lost its data, and the cluster has removed it since. */
  | { readonly kind: "not-admitted" };

export type StartAction =
  /**
   * Creates the first log. With `hasLostData`, the member is fenced until all others have shown that they are empty
   * too.
   */
  | { readonly kind: "bootstrap" }
  /** Joins as the member that `member add` has prepared. */
  | { readonly kind: "join-prepared" }
  /** Asks the cluster to admit it as a new member. */
  | { readonly kind: "ask-by-client-api" }
  /** Lets a member with a quorum replace the former member of this machine. */
  | { readonly kind: "ask-leader"; readonly urls: Urls }
  | { readonly kind: "wait" | "refuse"; readonly obstacle: Obstacle };

export interface StartDecision {
  readonly action: StartAction;
  readonly witnessFile: WitnessFile;
}

export const hasRun = ({ clientUrls }: RemoteMember): boolean => clientUrls.length > 0;

/** Tells whether a seed peer has sent a member list. A member that is still joining sends an empty one. */
const hasAnswered = ({ cluster }: SeedPeerAnswer): boolean => (cluster?.members.length ?? 0) > 0;

type PeerObstacle = Extract<Obstacle, { peer: unknown }>;

function obstacleAt(peer: SeedPeerAnswer, { initial, peerUrls, witnessFile }: StartFacts): PeerObstacle | undefined {
  const { cluster, finding, urls } = peer;
  if (finding?.state === "lost") return { kind: "lost", peer, id: finding.id };
  if (cluster === undefined || !hasAnswered(peer)) {
    const isWitness = peer.isWaiting !== true && witnessFile.witnesses.some((one) => one.join() === urls.join());
    return isWitness ? { kind: "silent-witness", peer } : undefined;
  }
  // After `member add`, a member has the same URLs, but another ID.
  const self = cluster.members.find(
    (one) => one.id === initial.self || one.peerUrls.some((url) => peerUrls.includes(url)),
  );
  const isOwnCluster = cluster.clusterId === initial.clusterId;
  if (self !== undefined && hasRun(self)) {
    const hasSameToken =
      isOwnCluster || peer.hasSameToken === true || cluster.members.some(({ id }) => initial.ids.includes(id));
    return { kind: hasSameToken ? "lost" : "other-token", peer, id: self.id };
  }
  if (self?.name === "" && self.id !== initial.self) return { kind: "added", peer, id: self.id };
  return !isOwnCluster && cluster.members.some(hasRun) ? { kind: "other-cluster", peer } : undefined;
}

const answersAsLearner = ({ cluster, urls }: SeedPeerAnswer): boolean =>
  cluster?.members.some(({ isLearner, peerUrls }) => isLearner && peerUrls.some((url) => urls.includes(url))) === true;

/** Returns the seed peer that decides about `--rejoin`. One that knows this member comes first, and then a leader. */
function deciderOf(seedPeers: readonly SeedPeerAnswer[]): SeedPeerAnswer | undefined {
  // A learner may name a dead leader. If the quorum needs this awaited member, that leader never answers.
  const isAwaited = seedPeers.some(({ finding }) => finding?.state === "awaited");
  const led = seedPeers.filter((one) => one.finding?.hasLeader === true && !(isAwaited && answersAsLearner(one)));
  const knowing = led.filter(({ finding }) => finding?.state !== "absent");
  const best = knowing.length > 0 ? knowing : led;
  return best.find(({ finding }) => finding?.isLeader) ?? best[0];
}

function silentMembersOf({ seedPeers, awaited, initial }: StartFacts): SilentMembers | undefined {
  const empty = seedPeers.filter((one) => one.isWaiting === true || hasAnswered(one)).map(({ urls }) => urls.join());
  const names = [...awaited].flatMap(([name, urls]) => (empty.includes(urls.join()) ? [] : name));
  if (names.length === 0) return undefined;
  const errors = seedPeers.flatMap(({ urls, error }) => (error === undefined ? [] : `${urls.join()}: ${error}`));
  return { kind: "silent-members", names, errors, hasMajority: 2 * names.length < initial.ids.length };
}

/**
 * Decides for a member with the state `existing` that has found no cluster to join.
 *
 * @returns why it waits with open ports. Undefined if no bootstrap needs its answer.
 */
export function awaitedBootstrap(facts: StartFacts): Obstacle | undefined {
  if (!facts.seedPeers.some(({ isWaiting }) => isWaiting)) return undefined;
  if (facts.seedPeers.some(({ cluster }) => cluster?.members.some(hasRun))) return undefined;
  return silentMembersOf(facts) ?? { kind: "no-cluster-yet" };
}

function actionOf(facts: StartFacts, obstacles: readonly Obstacle[], { hasLostData }: WitnessFile): StartAction {
  const { startKind, rejoin, seedPeers, initial } = facts;
  const first = (kind: Obstacle["kind"]): Obstacle | undefined => obstacles.find((one) => one.kind === kind);
  if (startKind === "join") return { kind: "ask-by-client-api" };
  const decider = rejoin === "on" ? deciderOf(seedPeers) : undefined;
  if (decider !== undefined) return { kind: "ask-leader", urls: decider.urls };
  const replaceable = obstacles.find((one) => one.kind === "lost" && one.peer.finding !== undefined);
  if (replaceable !== undefined) return { kind: "wait", obstacle: replaceable };
  if (rejoin === "declined" && hasLostData) return { kind: "refuse", obstacle: { kind: "not-admitted" } };
  const silent = first("silent-witness");
  const known = first("added") ?? first("lost");
  if (rejoin === "on" && silent !== undefined && known === undefined) return { kind: "wait", obstacle: silent };
  if (startKind === "existing") return { kind: "join-prepared" };
  if (known !== undefined) return { kind: "refuse", obstacle: known };
  // If the cluster of the command line has run, this member bootstraps nothing. It is only late.
  const isLate = seedPeers.some(
    ({ cluster }) => cluster?.clusterId === initial.clusterId && cluster.members.some(hasRun),
  );
  if (isLate) return { kind: "bootstrap" };
  const old = first("other-token");
  if (old !== undefined) return { kind: "wait", obstacle: old };
  const obstacle = first("other-cluster") ?? silent;
  if (obstacle !== undefined) return { kind: "refuse", obstacle };
  invariant(obstacles.length === 0, "an empty directory bootstraps a cluster despite an obstacle");
  const missing = silentMembersOf(facts);
  return missing === undefined ? { kind: "bootstrap" } : { kind: "wait", obstacle: missing };
}

/** Tells whether the decision depends on the answers of the seed peers. */
export const needsAnswers = ({ startKind, rejoin }: Pick<StartFacts, "startKind" | "rejoin">): boolean =>
  startKind === "new" || (startKind === "existing" && rejoin !== "off");

/** `docs/how-it-works/fencing.md` has these rules as a table. */
export function decideStart(facts: StartFacts): StartDecision {
  const obstacles = facts.seedPeers.flatMap((peer) => obstacleAt(peer, facts) ?? []);
  // With a new token, the operator asks for a new cluster. So the old one counts only while it answers.
  const witnesses = obstacles.flatMap((one) => (one.kind === "other-token" ? [] : [one.peer.urls]));
  const witnessFile = {
    witnesses,
    hasLostData: facts.witnessFile.hasLostData || obstacles.some(({ kind }) => kind === "lost"),
  };
  const action = actionOf(facts, obstacles, witnessFile);
  return { action, witnessFile: action.kind === "bootstrap" ? { ...witnessFile, witnesses: [] } : witnessFile };
}
