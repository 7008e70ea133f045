/** One observation at a cluster: what each address tells, put together by member. */
import {
  type ClusterStatusResponse,
  countVoters,
  type HashKVResponse,
  type MemberHealth,
  newClusterStatusResponse,
  newMemberHealth,
} from "@quorate/api";
import { hexId, noMember } from "@quorate/base";
import { type Endpoint, parseAdvertised } from "@quorate/client";
import { groupsOf } from "./finding.ts";
import type { HttpProbeResult } from "./http-probe.ts";
import { type EndpointProber, type EndpointView, startOf } from "./prober.ts";
import { QuestionRound } from "./round.ts";
import type { PortTrust } from "./trust-probe.ts";
import { withoutTwins } from "./twin-views.ts";

export interface ObservedMember extends MemberHealth {
  /** The name, or the ID if it has none. */
  readonly label: string;
  /** From any address at which it answers. */
  readonly view: EndpointView | undefined;
  readonly peers: readonly (HttpProbeResult & { readonly url: string })[];
  /** Of its peer port. Undefined if all members try new connections themselves. */
  readonly trust: PortTrust | undefined;
  /** At a revision that all members have. */
  readonly hash: HashKVResponse | undefined;
}

export interface Observation {
  readonly wallMs: number;
  /** In the order of the endpoints from the user. */
  readonly given: readonly EndpointView[];
  /** Also those of the advertised client URLs. */
  readonly views: readonly EndpointView[];
  /** The views of the followed cluster, or else of the one that most endpoints belong to. */
  readonly own: readonly EndpointView[];
  readonly members: readonly ObservedMember[];
  readonly status: ClusterStatusResponse;
}

export const addressOf = ({ tls, host, port }: Endpoint): string => `${tls} ${host} ${port}`;

export const hasLeader = ({ status, metrics }: EndpointView): boolean =>
  status === undefined ? metrics?.value("etcd_server_has_leader") === 1 : status.leader !== noMember;

/** etcd does not try new connections for doctor. */
export const checksConnections = (view: EndpointView | undefined): boolean =>
  (view?.health?.connections.length ?? 0) > 0;

/** Very high if the start of the process is unknown. */
export const ageSecondsOf = ({ wallMs }: Observation, view: EndpointView | undefined): number =>
  (wallMs + (view?.clockAheadMs ?? 0)) / 1000 - (startOf(view) ?? 0);

/** Returns one start time for each process. */
export const processesIn = (views: readonly (EndpointView | undefined)[]): number[] => [
  ...new Set(views.flatMap((view) => startOf(view) ?? [])),
];

const usefulness = ({ canRead, status }: EndpointView): number => Number(canRead) * 2 ** 52 + (status?.raftIndex ?? 0);

/** Without rights, a read proves nothing. But a member loses its leader when that loses its quorum. */
export const reachesQuorum = (view: EndpointView): boolean =>
  view.canRead ||
  view.health?.hasQuorum === true ||
  (view.health === undefined && hasLeader(view) && view.isReadDenied);

/** The state by what this machine sees, for a cluster without a member of Quorate. */
function stateOf(
  member: MemberHealth,
  view: EndpointView | undefined,
  peers: ObservedMember["peers"],
  hasQuorum: boolean,
): Pick<MemberHealth, "state" | "reason"> {
  if (view !== undefined) {
    return hasQuorum && !hasLeader(view)
      ? { state: "unreachable", reason: "it runs, but it has no leader" }
      : { state: "healthy", reason: "" };
  }
  if (member.clientUrls.length === 0) return { state: "unstarted", reason: "" };
  // Then only its client URL is wrong.
  return { state: hasQuorum && peers.some(({ isAlive }) => isAlive) ? "healthy" : "unreachable", reason: "" };
}

function clusterOf(given: readonly EndpointView[]): bigint | undefined {
  const answering = given.filter(({ clusterId }) => clusterId !== undefined);
  return groupsOf(answering, (view) => view.clusterId)[0]?.[0].clusterId;
}

/** Starts the questions to the addresses that `seeds` list. Returns the views of the other client URLs. */
function askListed(
  round: QuestionRound,
  seeds: readonly EndpointView[],
  clusterId: bigint | undefined,
): Promise<EndpointView[]> {
  const known = new Set(seeds.map(({ endpoint }) => addressOf(endpoint)));
  const listed = ownOf(seeds, clusterId).flatMap<Pick<MemberHealth, "peerUrls" | "clientUrls">>(
    ({ members, health }) => members ?? health?.members ?? [],
  );
  for (const endpoint of parseAdvertised(listed.flatMap(({ peerUrls }) => peerUrls)))
    round.knock(endpoint).catch(() => undefined);
  return Promise.all(
    parseAdvertised(listed.flatMap(({ clientUrls }) => clientUrls))
      .filter((endpoint) => !known.has(addressOf(endpoint)))
      .map((endpoint) => round.view(endpoint, clusterId)),
  );
}

const ownOf = (views: readonly EndpointView[], clusterId: bigint | undefined): EndpointView[] =>
  views.filter((view) => view.id !== undefined && (view.clusterId ?? clusterId) === clusterId);

/** A member reads all its old revisions for a hash. Above this size, that takes seconds. */
const largeBytes = 256 * 2 ** 20;
/** Even a busy machine with a slow disk hashes this fast. */
const hashedBytesPerMs = 10_000;

/** Returns the time that the hash of a large database gets in addition to the timeout, or 0. */
const extraHashMs = ({ status }: EndpointView): number =>
  status !== undefined && status.dbSizeInUse > largeBytes ? Math.ceil(status.dbSizeInUse / hashedBytesPerMs) : 0;

export const isSlowToHash = ({ own }: Observation): boolean => own.some((view) => extraHashMs(view) > 0);

/**
 * @param hashTimeoutMs undefined compares no data.
 * @param previous lets the questions to its addresses start at once.
 */
export async function observeCluster(
  prober: EndpointProber,
  hashTimeoutMs?: number,
  previous?: Observation,
): Promise<Observation> {
  const round = new QuestionRound(prober);
  const asked = Promise.all(prober.given.map((endpoint) => prober.view(endpoint)));
  const { clusterId: followedId, knownAddresses = [] } = prober.followed ?? {};
  const givenAddresses = new Set(prober.given.map(addressOf));
  const learnt = knownAddresses.filter((endpoint) => !givenAddresses.has(addressOf(endpoint)));
  const askedLearnt = Promise.all(learnt.map((endpoint) => round.view(endpoint, followedId)));
  const earlier = previous?.given ?? [];
  askListed(round, earlier, followedId ?? clusterOf(earlier)).catch(() => undefined);
  const [given, others] = await Promise.all([asked, askedLearnt]);
  const clusterId = followedId ?? clusterOf(given);
  const advertised = await askListed(round, [...given, ...others], clusterId);
  const views = [...given, ...withoutTwins(given, [...others, ...advertised])];
  const own = ownOf(views, clusterId);
  const sorted = own.toSorted((a, b) => usefulness(b) - usefulness(a));
  const hasQuorum = own.some(reachesQuorum);
  const health = sorted.find((view) => view.health?.hasQuorum === hasQuorum && view.health.members.length > 0)?.health;
  const listed: MemberHealth[] = (sorted.find((view) => view.members !== undefined)?.members ?? []).map(
    ({ isLearner, ...member }) => ({
      ...newMemberHealth(),
      ...member,
      role: isLearner ? "learner" : "voter",
      isForeign: true,
      lastContactMs: -1,
    }),
  );
  const commitIndex = Math.max(0, ...own.map(({ status }) => status?.raftIndex ?? 0));
  const revisions = own.flatMap((view) => (reachesQuorum(view) ? (view.status?.header?.revision ?? []) : []));
  const members = await Promise.all(
    (health?.members ?? listed).map(async (member): Promise<ObservedMember> => {
      const view = own.find(({ id }) => id === member.id);
      const isHashed = hashTimeoutMs !== undefined && view !== undefined && reachesQuorum(view) && revisions.length > 1;
      const [peers, hash] = await Promise.all([
        Promise.all(
          parseAdvertised(member.peerUrls).map(async (endpoint) => ({
            url: endpoint.text,
            ...(await round.knock(endpoint)),
          })),
        ),
        isHashed ? prober.hash(view, Math.min(...revisions), hashTimeoutMs + extraHashMs(view)) : undefined,
      ]);
      const prompt = parseAdvertised(peers.flatMap(({ url, late }) => (late === undefined ? url : [])));
      const secure = own.every(checksConnections) ? undefined : prompt.find(({ tls }) => tls);
      const trust = secure && (await prober.trust(secure));
      const lag = {
        lagEntries: commitIndex - (view?.status?.raftAppliedIndex ?? 0),
        isLagUnknown: view?.status === undefined,
      };
      const state = health === undefined ? { ...stateOf(member, view, peers, hasQuorum), ...lag } : {};
      return { ...member, ...state, label: member.name || hexId(member.id), view, peers, hash, trust };
    }),
  );
  members.sort((a, b) => a.label.localeCompare(b.label, "en", { numeric: true }));
  const leader = hasQuorum ? (health?.leader ?? sorted[0]?.status?.leader ?? noMember) : noMember;
  const doubts = own.map(({ quorumDoubt = "" }) => quorumDoubt);
  const status = {
    ...newClusterStatusResponse(),
    header: sorted[0]?.status?.header,
    ...health,
    ...countVoters(members, hasQuorum),
    quorumDoubt: hasQuorum || doubts.includes("") ? "" : (doubts[0] ?? ""),
    leader,
    commitIndex,
    members,
  };
  return { wallMs: Date.now(), given, views, own, members, status };
}
