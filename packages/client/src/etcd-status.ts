/** Computes the status of a cluster from etcd's own calls: the member list, and the status of each member. */
import {
  alarmsOfStatuses,
  ClusterMethods,
  type ClusterStatusResponse,
  countVoters,
  decodeClusterStatusResponse,
  decodeMemberListResponse,
  decodeStatusResponse,
  decodeTxnResponse,
  encodeMemberListRequest,
  encodeRangeRequest,
  KVMethods,
  MaintenanceMethods,
  type Member,
  type MemberHealth,
  MembershipMethods,
  type MemberState,
  newMemberHealth,
  ProtoError,
  quorumOf,
  Status,
  type StatusResponse,
} from "@quorate/api";
import {
  answered,
  type RpcResult,
  type ClusterId,
  emptyBytes,
  type MemberId,
  noMember,
  timedOut,
  utf8Encode,
} from "@quorate/base";
import { bestStatus } from "./best-status.ts";
import { type Endpoint, parseAdvertised } from "./endpoint.ts";
import { codeOfMessage, toCallError } from "./errors.ts";
import { withUsableUrls } from "./member-urls.ts";
import type { StatusCalls } from "./status-calls.ts";
import type { Outcome } from "./transport.ts";

/** Members answer at different moments, so a busy cluster always shows some lag. */
const lagEntriesMax = 1000;
/** The pauses between the looks at a member that is behind. */
const stallPausesMs = [20, 180, 800];
const stallReason =
  "it is behind, and has applied nothing for a second; its disk hangs, unless it is receiving a snapshot";

const missingGuarantees: readonly string[] = [
  "The members run etcd, so this status comes from one call to each client URL. A member that only this machine cannot reach counts as unreachable.",
  "Zones, reconnections and crash loops are unknown. Each member counts as a zone of its own.",
  "A member with a wiped disk or an older copy is not fenced, and a voter counts for the quorum as soon as it is added.",
];

/** Returns `from`, which may lead through a port mapping, and the client URLs of these members. */
export function statusEndpoints(from: Endpoint, members: readonly Pick<Member, "clientUrls">[]): Endpoint[] {
  // A client that was told to use TLS must not send its requests in the clear.
  const listed = parseAdvertised(members.flatMap(({ clientUrls }) => clientUrls)).filter(({ tls }) => tls || !from.tls);
  return [...new Map([from, ...listed].map((endpoint) => [endpoint.text, endpoint])).values()];
}

export function decoded<Answer>(outcome: Outcome, decode: (message: Uint8Array) => Answer): Answer | undefined {
  try {
    return outcome.ok ? decode(outcome.message) : undefined;
  } catch (error) {
    // Another program has taken over the address.
    if (!(error instanceof ProtoError)) throw error;
    return undefined;
  }
}

/** Sends an empty request. The address gets no credentials before it is known to be a member. */
async function askListed(
  calls: StatusCalls,
  to: Endpoint,
  clusterId: ClusterId,
  path: string,
  timeoutMs: number,
): Promise<Outcome> {
  const anonymous = await calls.send(to, path, emptyBytes, { timeoutMs, isAnonymous: true });
  if (anonymous.ok || codeOfMessage(anonymous.message) !== "userEmpty") return anonymous;
  // An empty transaction needs no user. A learner refuses it, and has no other way to show its cluster.
  const empty = await calls.send(to, KVMethods.txn, emptyBytes, { timeoutMs, isAnonymous: true });
  const isLearner = !empty.ok && codeOfMessage(empty.message) === "notSupportedForLearner";
  if (!isLearner && decoded(empty, decodeTxnResponse)?.header?.clusterId !== clusterId) return anonymous;
  const outcome = await calls.send(to, path, emptyBytes, { timeoutMs });
  // Without the right to ask, every member would look unreachable.
  const code = outcome.ok ? undefined : codeOfMessage(outcome.message);
  if (!outcome.ok && (code === "userEmpty" || code === "permissionDenied")) throw toCallError(outcome, to.text);
  return outcome;
}

export async function statusAt(
  calls: StatusCalls,
  to: Endpoint,
  clusterId: ClusterId,
): Promise<StatusResponse | undefined> {
  const outcome = await askListed(calls, to, clusterId, MaintenanceMethods.status, calls.probeMs);
  const status = decoded(outcome, decodeStatusResponse);
  return status?.header?.clusterId === clusterId ? status : undefined;
}

/** The status of a member, and whether it has stayed behind the others without applying an entry. */
type Observed = StatusResponse & { readonly isStalled: boolean };

/** etcd tells its status also while its disk hangs. Only further looks show that it does not move. */
async function isStalledAt(calls: StatusCalls, to: Endpoint, clusterId: ClusterId, applied: number): Promise<boolean> {
  for (const pauseMs of stallPausesMs) {
    await calls.pause(pauseMs);
    if ((await statusAt(calls, to, clusterId))?.raftAppliedIndex !== applied) return false;
  }
  return true;
}

async function statusesAt(
  calls: StatusCalls,
  addresses: readonly Endpoint[],
  clusterId: ClusterId,
): Promise<Map<MemberId, Observed>> {
  const all = await Promise.all(addresses.map(async (to) => ({ to, status: await statusAt(calls, to, clusterId) })));
  const highest = Math.max(0, ...all.map(({ status }) => status?.raftAppliedIndex ?? 0));
  const observed = all.map(async ({ to, status }): Promise<[MemberId, Observed][]> => {
    if (status?.header === undefined) return [];
    const isBehind = status.leader !== noMember && status.raftAppliedIndex < highest;
    const isStalled = isBehind && (await isStalledAt(calls, to, clusterId, status.raftAppliedIndex));
    return [[status.header.memberId, { ...status, isStalled }]];
  });
  return new Map((await Promise.all(observed)).flat());
}

/** In a mixed cluster, a member of Quorate knows more than etcd's calls show. */
async function quorateStatusAt(
  calls: StatusCalls,
  to: Endpoint,
  clusterId: ClusterId,
): Promise<ClusterStatusResponse | undefined> {
  // The member itself waits up to a second for a silent one.
  const outcome = await askListed(calls, to, clusterId, MembershipMethods.status, calls.probeMs + 1000);
  const status = decoded(outcome, decodeClusterStatusResponse);
  return status?.header?.clusterId === clusterId ? status : undefined;
}

/** Returns the request of a linearizable read of the key that health checks use. */
export const healthRead = (): Uint8Array => encodeRangeRequest({ key: utf8Encode("health"), countOnly: true });

/** A linearizable read proves a quorum, even if this machine reaches only one member. */
async function tryRead(calls: StatusCalls, from: Endpoint): Promise<RpcResult<boolean>> {
  const timeoutMs = calls.probeMs;
  const outcome = await calls.send(from, KVMethods.range, healthRead(), { timeoutMs });
  if (!outcome.ok && outcome.status === Status.deadlineExceeded) return timedOut(timeoutMs, true);
  return answered(outcome.ok || codeOfMessage(outcome.message) === "permissionDenied");
}

function judge(member: Member, status: Observed | undefined, lag: number, hasLeader: boolean): [MemberState, string] {
  if (status === undefined) {
    if (member.clientUrls.length === 0) return ["unstarted", ""];
    return ["unreachable", `it does not answer at ${member.clientUrls.join(",")}`];
  }
  if (hasLeader && status.leader === noMember) return ["unreachable", "it runs, but it has no contact with the leader"];
  if (status.isStalled) return ["stalled", stallReason];
  return [lag > lagEntriesMax ? "catching-up" : "healthy", ""];
}

const highestCommit = (statuses: ReadonlyMap<MemberId, StatusResponse>): number =>
  Math.max(0, ...[...statuses.values()].map(({ raftIndex }) => raftIndex));

function withLag(status: ClusterStatusResponse, statuses: ReadonlyMap<MemberId, Observed>): ClusterStatusResponse {
  const commit = highestCommit(statuses);
  const members = status.members.map((member): MemberHealth => {
    const own = statuses.get(member.id);
    if (own === undefined || !member.isLagUnknown) return member;
    const lagEntries = Math.max(commit, status.commitIndex) - own.raftIndex;
    const measured = { ...member, lagEntries, isLagUnknown: false };
    if (member.state !== "healthy") return measured;
    if (own.isStalled) return { ...measured, state: "stalled", reason: stallReason };
    return lagEntries > lagEntriesMax ? { ...measured, state: "catching-up" } : measured;
  });
  const isSame = members.every(({ state }, at) => state === status.members[at]?.state);
  return { ...status, members, ...(isSame ? {} : countVoters(members, status.hasQuorum)) };
}

/** Adds the lag of etcd's followers. A member of Quorate knows it only while it leads. */
export async function withLagFromEtcd(
  calls: StatusCalls,
  from: Endpoint,
  status: ClusterStatusResponse,
): Promise<ClusterStatusResponse> {
  const { header, members } = status;
  const isUnknown = ({ isLagUnknown, state }: MemberHealth): boolean => isLagUnknown && state === "healthy";
  if (!members.some(isUnknown) || header === undefined) return status;
  const unknown = (await withUsableUrls(calls, from, members, header.memberId)).filter(isUnknown);
  return withLag(status, await statusesAt(calls, statusEndpoints(from, unknown), header.clusterId));
}

/** Returns the status of the cluster of `from`, which does not have Quorate's call. */
export async function statusFromEtcd(calls: StatusCalls, from: Endpoint): Promise<ClusterStatusResponse> {
  const listed = await calls.send(from, ClusterMethods.memberList, encodeMemberListRequest({}));
  if (!listed.ok && codeOfMessage(listed.message) === "notSupportedForLearner") {
    const explanation = `${from.text} is a learner of etcd, which does not list the members. Ask a voter instead.`;
    throw toCallError({ ...listed, explanation }, from.text);
  }
  if (!listed.ok) throw toCallError(listed, from.text);
  const list = decodeMemberListResponse(listed.message);
  const clusterId = list.header?.clusterId ?? (0n as ClusterId);
  const addresses = statusEndpoints(from, await withUsableUrls(calls, from, list.members, list.header?.memberId));
  const [statuses, read, better] = await Promise.all([
    statusesAt(calls, addresses, clusterId),
    tryRead(calls, from),
    Promise.all(addresses.map((to) => quorateStatusAt(calls, to, clusterId))),
  ]);
  const isReadable = read.kind === "answer" && read.value;
  const best = better.find((status) => status?.hasQuorum) ?? (isReadable ? undefined : bestStatus(better));
  if (best !== undefined) return withLag(best, statuses);

  const voters = list.members.filter(({ isLearner }) => !isLearner);
  const newest = [...statuses.values()]
    .filter(({ leader }) => leader !== noMember)
    .sort((a, b) => b.raftTerm - a.raftTerm);
  const leader = newest[0]?.leader ?? noMember;
  const followers = voters.filter(({ id }) => leader !== noMember && statuses.get(id)?.leader === leader);
  const hasQuorum = isReadable || followers.length >= quorumOf(voters.length);
  const isKnown = hasQuorum || voters.some(({ id }) => statuses.get(id)?.leader === noMember);
  const commitIndex = highestCommit(statuses);
  const members = list.members.map((member): MemberHealth => {
    const status = statuses.get(member.id);
    const lagEntries = commitIndex - (status?.raftIndex ?? 0);
    const [state, reason] = judge(member, status, lagEntries, hasQuorum);
    const { isLearner, ...identity } = member;
    return {
      ...newMemberHealth(),
      ...identity,
      role: isLearner ? "learner" : "voter",
      state,
      reason,
      lagEntries,
      isLagUnknown: status === undefined,
      lastContactMs: status === undefined ? -1 : 0,
      isForeign: true,
    };
  });
  return {
    header: list.header,
    leader: hasQuorum ? leader : noMember,
    ...countVoters(members, hasQuorum),
    choice: "",
    alarms: alarmsOfStatuses([...statuses.values()]),
    listsAlarms: statuses.size > 0,
    quorumDoubt: isKnown || read.kind !== "unknown" ? "" : `a read at ${from.text}: ${read.why}`,
    members,
    commitIndex,
    missingGuarantees: [...missingGuarantees],
    connections: [],
    clusterKey: undefined,
    policy: undefined,
    operation: "",
    writeStall: "",
    leaderLosses: [],
    refusedClients: [],
    expiringCertificates: [],
  };
}
