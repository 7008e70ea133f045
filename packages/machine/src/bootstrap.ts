/** The first start with etcd's flags: checks them, and returns the bootstrap plan that they describe. */
import {
  type Clock,
  errorText,
  findFastest,
  hexId,
  type MemberId,
  sleepOn,
  type Timer,
  toClusterId,
  type RpcTimeout,
  rpcFailureText,
} from "@quorate/base";
import { compareMinor, newestVersionText, parseVersion, understands } from "@quorate/state";
import {
  areAttributesTooLong,
  arePeerUrlsTooLong,
  BootError,
  type FirstLogPlan,
  memberIdFor,
  newCluster,
  type RemoteMember,
} from "@quorate/datadir";
import type { PeerRpcPort, MemberOptions, RemoteCluster } from "@quorate/member";
import type { StartPorts } from "./start-ports.ts";

const minVersion = { major: 3, minor: 0, patch: 0 };
/**
 * How long a joiner waits for the cluster version. A new cluster's leader first waits some seconds for silent members.
 */
const versionWaitMs = 15_000;
const versionRetryMs = 500;
const noVersionText =
  "incompatible with current running cluster: no other member returned the cluster version; " +
  "a new cluster has none until it has a leader";
const urlComparisonText = (urls: readonly string[]): string => urls.join(",");

/** The `--initial-cluster` text that etcd prints: sorted `name=url` pairs. */
function clusterText(cluster: ReadonlyMap<string, readonly string[]>): string {
  const pairs: string[] = [];
  for (const [name, urls] of cluster) for (const url of urls) pairs.push(`${name}=${url}`);
  return pairs.sort().join(",");
}

/** @throws BootError if other members would refuse the name and the client URLs that this member publishes. */
export function checkAttributes({ name, advertiseClientUrls }: MemberOptions): void {
  if (!areAttributesTooLong({ name, clientUrls: advertiseClientUrls })) return;
  throw new BootError("--name and --advertise-client-urls have more than 16 KiB together; make them shorter");
}

/** The options that describe a new cluster and one of its members. */
type ClusterDescription = Pick<MemberOptions, "initialCluster" | "name" | "advertisePeerUrls">;

/**
 * Checks that the member belongs to the cluster, with the URLs that it advertises.
 *
 * @throws BootError
 */
export async function checkDescription(
  options: ClusterDescription,
  peerRpc: Pick<PeerRpcPort, "sameUrls">,
): Promise<void> {
  checkConfiguration(options);
  await checkAdvertised(options, peerRpc);
}

function checkConfiguration({ initialCluster, name }: ClusterDescription): void {
  if (initialCluster.size === 0) throw new BootError("initial cluster unset and no discovery URL found");
  if (!initialCluster.has(name)) {
    throw new BootError(
      `couldn't find local name "${name}" in the initial cluster configuration (--name, --initial-cluster)`,
    );
  }
  const seen = new Set<string>();
  for (const urls of initialCluster.values()) {
    if (arePeerUrlsTooLong(urls)) {
      throw new BootError("a member in --initial-cluster has more than 100 URLs or 16 KiB; give it fewer URLs");
    }
    for (const url of urls) {
      if (seen.has(url)) {
        throw new BootError(`initial cluster ${clusterText(initialCluster)} has duplicate url (--initial-cluster)`);
      }
      seen.add(url);
    }
  }
}

/** Plans the cluster that the flags describe. @throws BootError if they contradict each other. */
export async function planNew(options: MemberOptions, ports: StartPorts): Promise<FirstLogPlan> {
  const { initialCluster, initialClusterToken, name } = options;
  await checkDescription(options, ports.peerRpc);
  const { clusterId, members } = newCluster(initialCluster, initialClusterToken);
  const self = members.find((member) => member.name === name);
  if (self === undefined)
    throw new BootError(`couldn't find local name "${name}" in the initial cluster configuration`);
  return { kind: "new", memberId: self.id, clusterId, members };
}

/** Checks that `--initial-cluster` and `--initial-advertise-peer-urls` contain the same URLs for this member. */
async function checkAdvertised(options: ClusterDescription, peerRpc: Pick<PeerRpcPort, "sameUrls">): Promise<void> {
  const configured = [...(options.initialCluster.get(options.name) ?? [])].sort();
  const advertised = [...options.advertisePeerUrls].sort();
  const result = await peerRpc.sameUrls(advertised, configured);
  if (result.same) return;
  const missing = configured.filter((url) => !advertised.includes(url)).map((url) => `${options.name}=${url}`);
  if (missing.length > 0) {
    throw new BootError(
      `--initial-cluster has ${missing.join(",")} but missing from --initial-advertise-peer-urls=` +
        `${urlComparisonText(advertised)} (${result.reason})`,
    );
  }
  const extra = advertised.filter((url) => !configured.includes(url));
  throw new BootError(
    `--initial-advertise-peer-urls has ${urlComparisonText(extra)} but missing from --initial-cluster=` +
      `${clusterText(options.initialCluster)} (${result.reason})`,
  );
}

/**
 * Tells the peers that this member has lost its data. `member status` then shows that, and copies stop waiting for it.
 */
export async function tellOfEmptyStart(
  { clusterId, members }: RemoteCluster,
  id: MemberId,
  ports: StartPorts,
): Promise<void> {
  const others = members.filter((member) => member.id !== id);
  await Promise.all(others.map(({ peerUrls }) => ports.rpc.call(peerUrls, "emptyStart", { clusterId, id })));
}

/** A member list that matches `--initial-cluster`. `self` is this member in the list. */
interface FoundCluster {
  readonly remote: RemoteCluster;
  readonly self: RemoteMember;
}

async function listAt(urls: readonly string[], { rpc }: StartPorts, wait?: RpcTimeout): Promise<RemoteCluster> {
  const result = await rpc.members(urls, wait);
  if (result.kind === "answer") return result.value;
  throw new Error(
    `could not retrieve cluster information from the given URLs: ${urls.join()}: ${rpcFailureText(result)}`,
  );
}

/** Requests the member list of one member. @throws BootError if it does not match `--initial-cluster`. */
async function askMember(urls: readonly string[], options: MemberOptions, ports: StartPorts): Promise<FoundCluster> {
  const remote = await listAt(urls, ports, { onceMs: ports.rpc.deadlines.lastMs });
  if (remote.members.length === 0) throw new Error("failed to get raft cluster member(s) from the given URLs");
  // A member that has run is found by name and URLs, because its `--initial-cluster` may be outdated by now.
  const former = remote.members.find(
    ({ name, peerUrls, clientUrls }) =>
      name === options.name && clientUrls.length > 0 && peerUrls.join() === options.advertisePeerUrls.join(),
  );
  return { remote, self: former ?? (await matchMembers(options, ports, remote)) };
}

/**
 * Requests the member list from all members at the same time, and returns one that matches `--initial-cluster`.
 *
 * A member that lags behind may not know about this new member yet. It may even need the new member's vote to learn
 * about it. So one matching list is enough.
 */
async function findCluster(options: MemberOptions, ports: StartPorts): Promise<FoundCluster> {
  const others = [...options.initialCluster].flatMap(([name, urls]) =>
    name === options.name ? [] : [[...urls].sort()],
  );
  others.sort(([a = ""], [b = ""]) => (a < b ? -1 : 1));
  const found: FoundCluster[] = [];
  const requests = others.map(async (urls) => {
    found.push(await askMember(urls, options, ports));
  });
  try {
    await Promise.any(requests);
  } catch (error) {
    throw notFoundError(error instanceof AggregateError ? error.errors : [error]);
  }
  await settledWithin(requests, ports.rpc.deadlines.firstMs, ports.clock);
  return mostLikely(found);
}

/**
 * Returns the member list to use. Members that lag behind can still report a removed member with the same URLs. So this
 * chooses the ID that most lists contain. Of equally frequent ones, it chooses one that has not started. Then it prefers a
 * list in which the member with this ID has started.
 */
function mostLikely(found: readonly FoundCluster[]): FoundCluster {
  const withSameId = ({ self }: FoundCluster): FoundCluster[] => found.filter((other) => other.self.id === self.id);
  let best = found[0] as FoundCluster;
  for (const one of found) {
    const more = withSameId(one).length - withSameId(best).length;
    if (more > 0 || (more === 0 && isStarted(best))) best = one;
  }
  return withSameId(best).find(isStarted) ?? best;
}

const isStarted = ({ self }: FoundCluster): boolean => self.name !== "";

/** Resolves when all `promises` are settled, but after `ms` at the latest. */
async function settledWithin(promises: readonly Promise<unknown>[], ms: number, clock: Clock): Promise<void> {
  let timer: Timer | undefined;
  const late = new Promise<void>((resolve) => {
    timer = clock.startTimer(ms, resolve);
  });
  await Promise.race([Promise.allSettled(promises), late]);
  timer?.cancel();
}

/** No other member has returned a list of members. */
class NoClusterError extends BootError {}

/** Returns the most useful of the errors: a list that does not match explains more than an unreachable member. */
function notFoundError(errors: readonly unknown[]): BootError {
  const mismatch = errors.find((one) => one instanceof BootError);
  if (mismatch !== undefined) return mismatch;
  const [cause = "--initial-cluster contains no other member"] = errors;
  const message = `cannot fetch cluster info from peer urls: ${errorText(cause)} (--initial-cluster)`;
  return new NoClusterError(message, { cause });
}

/**
 * Returns the other members for one that was restarted before it had received any entry, so that its log does not name
 * them. Without them, it could only get posts, which are checked more strictly.
 */
export async function findRemotes(
  options: MemberOptions,
  ports: StartPorts,
  memberId: MemberId,
): Promise<readonly RemoteMember[]> {
  try {
    const { mode } = ports;
    if (mode.kind === "join") return (await mode.joiner.members()).filter(({ id }) => id !== memberId);
    if (mode.kind === "start") {
      const lists = (await mode.peers.seedPeers()).map(async (url) => {
        const { members } = await listAt([url], ports);
        if (!members.some(({ id }) => id === memberId)) throw new Error(`${url} does not know this member`);
        return members.filter(({ id }) => id !== memberId);
      });
      return await Promise.any(lists);
    }
    const { remote, self } = await findCluster(options, ports);
    return self.id === memberId ? remote.members.filter(({ id }) => id !== memberId) : [];
  } catch (error) {
    ports.logger.log("warn", "cannot find the other members; waiting for their messages", { error: errorText(error) });
    return [];
  }
}

/** How a member joins a cluster whose bootstrap may need its answer first. */
interface EarlyJoin<Waiting> {
  /** It has waited for the bootstrap. The others then close their ports for a moment, while they create their logs. */
  readonly hasWaited: boolean;
  /** Returns undefined unless the others wait for their bootstrap. */
  whyWait(): Promise<Waiting | undefined>;
}

/**
 * Finds the member that `member add` has prepared, or that a new cluster lists.
 *
 * @throws BootError if the flags do not match the cluster.
 */
export async function planJoin<Waiting>(
  options: MemberOptions,
  ports: StartPorts,
  early: EarlyJoin<Waiting>,
): Promise<FirstLogPlan | Waiting> {
  checkConfiguration(options);
  const endMs = ports.clock.nowMs() + versionWaitMs;
  for (;;) {
    const found = await tryJoin(options, ports).catch((error: unknown) => {
      if (error instanceof NoClusterError) return error;
      throw error;
    });
    if (found !== undefined && !(found instanceof NoClusterError)) return found;
    const waiting = await early.whyWait();
    if (waiting !== undefined) return waiting;
    if (found !== undefined && !early.hasWaited) throw found;
    if (ports.clock.nowMs() >= endMs) throw found ?? new BootError(noVersionText);
    await sleepOn(ports.clock, versionRetryMs);
  }
}

/** Returns undefined while no member knows the cluster version. Their member lists may then be outdated too. */
async function tryJoin(options: MemberOptions, ports: StartPorts): Promise<FirstLogPlan | undefined> {
  const { remote, self } = await findCluster(options, ports);
  // The first members of a cluster have their names before they start.
  const isAwaited = self.clientUrls.length === 0 && self.id === memberIdFor(self.peerUrls, options.initialClusterToken);
  if (isStarted({ remote, self }) && !isAwaited) {
    await tellOfEmptyStart(remote, self.id, ports);
    throw new BootError(
      `member ${hexId(self.id)} already started in this cluster; its data is lost: --data-dir has no log; ` +
        `start with --rejoin, or remove it with 'member remove ${hexId(self.id)}' and add it again`,
    );
  }
  const others = remote.members.filter(({ id }) => id !== self.id);
  if (!(await hasClusterVersion(options, ports, others))) return undefined;
  const learners = remote.members.filter((member) => member.isLearner).length;
  if (learners > options.learnersMax && !(await hasSameLearnersMax(options, ports, remote, self.id))) {
    throw new BootError(`the cluster has ${learners} learners, more than --max-learners=${options.learnersMax}`);
  }
  return {
    kind: "join",
    memberId: self.id,
    clusterId: toClusterId(remote.clusterId),
    remotes: remote.members.filter((member) => member.id !== self.id),
  };
}

/**
 * Tells whether a peer has the same `--max-learners`. Extra learners are then harmless: an operation may exceed the
 * limit.
 */
async function hasSameLearnersMax(
  options: MemberOptions,
  ports: StartPorts,
  remote: RemoteCluster,
  self: MemberId,
): Promise<boolean> {
  const others = remote.members.filter(({ id }) => id !== self);
  const results = await Promise.all(others.map(({ peerUrls }) => ports.rpc.call(peerUrls, "limits", {})));
  return results.some((result) => result.kind === "answer" && result.value.learnersMax === options.learnersMax);
}

/** Finds the entry of `--initial-cluster` for each member of the cluster. Returns the member that is this one. */
async function matchMembers(options: MemberOptions, ports: StartPorts, remote: RemoteCluster): Promise<RemoteMember> {
  const failure = (reason: string): BootError =>
    new BootError(`error validating peerURLs ${clusterText(options.initialCluster)}: ${reason} (--initial-cluster)`);
  if (remote.members.length !== options.initialCluster.size) {
    throw failure(
      `member count is unequal: the cluster has ${remote.members.length}, --initial-cluster has ${options.initialCluster.size}`,
    );
  }
  let self: RemoteMember | undefined;
  const unmatched = new Map(options.initialCluster);
  for (const member of remote.members) {
    let reason = "";
    // Equal texts need no lookup, so the name of a dead member delays nothing.
    const equal = [...unmatched].find(([, urls]) => urls.toSorted().join() === member.peerUrls.toSorted().join());
    const [match] =
      equal ??
      (await findFastest([...unmatched], async ([, urls]) => {
        const result = await ports.peerRpc.sameUrls(urls, member.peerUrls);
        if (!result.same) reason = result.reason;
        return result.same;
      })) ??
      [];
    if (match === undefined) {
      throw failure(
        `PeerURLs: no match found for existing member (${hexId(member.id)}, [${member.peerUrls.join(" ")}]), ` +
          `last resolver error (${reason})`,
      );
    }
    unmatched.delete(match);
    if (match === options.name) self = member;
  }
  if (self === undefined) throw failure(`no member of the cluster has the URLs of "${options.name}"`);
  return self;
}

/** Tells whether one of `others` knows the cluster version. @throws BootError if this member cannot run with it. */
export async function hasClusterVersion(
  options: MemberOptions,
  ports: StartPorts,
  others: readonly RemoteMember[],
): Promise<boolean> {
  let known = 0;
  for (const result of await Promise.all(others.map(({ peerUrls }) => ports.rpc.versions(peerUrls)))) {
    const text = result.kind === "answer" ? result.value.cluster : "";
    const cluster = parseVersion(text);
    if (cluster === undefined) continue;
    known += 1;
    if (compareMinor(cluster, minVersion) < 0 || !understands(cluster)) {
      throw new BootError(
        `incompatible with current running cluster: it runs ${text}, this member is ${options.serverVersion}; ${newestVersionText}`,
      );
    }
  }
  return known > 0;
}
