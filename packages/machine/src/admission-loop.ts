/**
 * The loop of a machine without a log, which is new or was wiped. Each round collects facts, decides and acts.
 *
 * With `quorate start`, `WaitingMachine.facts` collects the facts, and `peers-decision.ts` decides. In the other modes,
 * `collectFacts` and `start-decision.ts` do that.
 */
import { hexId, invariant, type MemberId, LogThrottle, toClusterId, rpcFailureText } from "@quorate/base";
import {
  branchOutcomeOf,
  clusterOf,
  type Handshake,
  hasDivergentWrites,
  haveDiverged,
  type JoinDecision,
  type JoinerInfo,
  type MemberOptions,
  ofKind,
  type RemoteCluster,
  type StartMode,
} from "@quorate/member";
import {
  BootError,
  type FirstLogPlan,
  emptyWitnessFile,
  memberIdFor,
  newCluster,
  readWitnessFile,
  writeWitnessFile,
} from "@quorate/datadir";
import { checkDescription, planJoin, planNew, tellOfEmptyStart } from "./bootstrap.ts";
import type { PeersFacts } from "./peers-decision.ts";
import type { StartPorts } from "./start-ports.ts";
import { obstacleText } from "./start-text.ts";
import {
  awaitedBootstrap,
  type SeedPeerAnswer,
  decideStart,
  hasRun,
  needsAnswers,
  type Obstacle,
  type StartFacts,
  type Urls,
} from "./start-decision.ts";
import { emptyDirectory } from "./vacant-directory.ts";
import { WaitingMachine } from "./waiting-machine.ts";
import { damageText, mayLeadToRecovery, waitingText } from "./waiting-text.ts";

/** The time that the leader gets for a replacement, which takes several membership changes. */
const decideMs = 30_000;
const retryMs = 250;
const warnMs = 10_000;

/** The member must ask again. */
interface Waiting {
  readonly kind: "wait";
  readonly reason: string;
  readonly obstacle?: Obstacle;
}

/** The wait has ended, because the directory must be read again. */
interface Reopen {
  readonly kind: "reopen";
}

const reopen: Reopen = { kind: "reopen" };

const waitingFor = (options: MemberOptions, obstacle: Obstacle): Waiting => ({
  kind: "wait",
  reason: obstacleText(options, obstacle),
  obstacle,
});

function joinPlan({ clusterId, members }: RemoteCluster, memberId: MemberId): FirstLogPlan {
  return {
    kind: "join",
    memberId,
    clusterId: toClusterId(clusterId),
    remotes: members.filter(({ id }) => id !== memberId),
  };
}

async function askSeedPeer(options: MemberOptions, { rpc }: StartPorts, urls: Urls): Promise<SeedPeerAnswer> {
  const { name, advertisePeerUrls: peerUrls, initialClusterToken: token } = options;
  const found = options.rejoin === true ? await rpc.call(urls, "find", { name, peerUrls }) : undefined;
  const finding = found?.kind === "answer" ? found.value : undefined;
  const mayHaveList =
    found === undefined ||
    finding !== undefined ||
    found.kind === "unimplemented" ||
    (found.kind === "unknown" && found.isOpen);
  const list = mayHaveList ? await rpc.members(urls) : undefined;
  const cluster = list?.kind === "answer" ? list.value : undefined;
  const isClosed = list?.kind === "closed" || found?.kind === "closed";
  if (cluster === undefined && !isClosed && options.bootstrapsWithMajority !== true) {
    const report = await rpc.call(urls, "report", {});
    const isWaiting = report.kind === "answer" && report.value.kind === "waiting" && report.value.condition === "empty";
    const error = report.kind === "unknown" && !report.isLate ? report.why : undefined;
    return { urls, finding, cluster, isWaiting, error };
  }
  if (cluster?.members.some(hasRun) !== true) return { urls, finding, cluster };
  const compared = await rpc.call(urls, "token", { token });
  return { urls, finding, cluster, hasSameToken: compared.kind === "answer" && compared.value.isSame };
}

/** @param asksAlways asks the seed peers even if `decideStart` does not need their answers. */
async function collectFacts(options: MemberOptions, ports: StartPorts, asksAlways = false): Promise<StartFacts> {
  const { initialCluster, initialClusterToken: token, name } = options;
  const startKind = ports.mode.kind === "join" ? "join" : options.initialClusterState;
  const rejoin = options.rejoin === true ? "on" : "off";
  const witnessFile = readWitnessFile(options, ports.disk);
  const others = new Map([...initialCluster].filter(([other]) => other !== name));
  // Earlier witnesses are asked only after a loss of data. Otherwise only the members in `--initial-cluster` matter.
  const all = new Map(
    [...(witnessFile.hasLostData ? witnessFile.witnesses : []), ...others.values()].map((urls) => [urls.join(), urls]),
  );
  const ask = async (urls: Urls): Promise<SeedPeerAnswer> =>
    asksAlways || needsAnswers({ startKind, rejoin })
      ? await askSeedPeer(options, ports, urls)
      : { urls, cluster: undefined, finding: undefined };
  const seedPeers = await Promise.all([...all.values()].map(ask));
  const peerUrls = [...(initialCluster.get(name) ?? options.advertisePeerUrls)].sort();
  const { clusterId, members } = newCluster(initialCluster, token);
  const initial = { clusterId, self: memberIdFor(peerUrls, token), ids: members.map(({ id }) => id) };
  const awaited = options.bootstrapsWithMajority === true ? new Map() : others;
  return { startKind, rejoin, peerUrls, awaited, initial, seedPeers, witnessFile };
}

/** `member/controllers/joining/rejoin-handler.ts` answers this call, even for a machine that was never a member. */
async function askLeader(joiner: JoinerInfo, { rpc }: StartPorts, urls: Urls): Promise<JoinDecision> {
  const result = await rpc.call(urls, "rejoin", joiner, { workMs: decideMs });
  if (result.kind === "answer") return result.value;
  const why = result.kind === "unimplemented" ? "it does not know this request" : rpcFailureText(result);
  return { kind: "wait", reason: `${urls.join(",")} has not decided (${why})` };
}

/** Tells the peers of the lost disk if this machine has the member's URL. The same name alone proves no loss. */
async function tellOfLoss(ports: StartPorts, obstacle: Obstacle, peerUrls: Urls): Promise<void> {
  if (obstacle.kind !== "lost" && obstacle.kind !== "other-token") return;
  const { cluster } = obstacle.peer;
  const listed = cluster?.members.find(({ id }) => id === obstacle.id)?.peerUrls ?? [];
  if (cluster !== undefined && listed.some((url) => peerUrls.includes(url)))
    await tellOfEmptyStart(cluster, obstacle.id, ports);
}

/** Asserts that joining through `urls` drops no write unasked, because the machine then quarantines its files. */
function assertLeavesNoWrite({ leaving, removed, reports }: PeersFacts, urls: Urls): void {
  const asked = ofKind(reports, "member").flatMap(({ url, handshake }) => (urls.includes(url) ? handshake : []));
  const mustJoin = leaving === undefined || asked.some((one) => branchOutcomeOf(leaving, one) === "joins");
  invariant(mustJoin, "a member leaves its branch for one that it need not join");
  const lacksWrites = (one: Handshake): boolean =>
    removed?.clusterId === one.clusterId && haveDiverged(removed, one) && hasDivergentWrites(removed, one);
  invariant(!asked.every(lacksWrites), "a removed member quarantines divergent writes");
}

async function act(
  options: MemberOptions,
  ports: StartPorts,
  facts: StartFacts | PeersFacts,
  machine: WaitingMachine,
): Promise<FirstLogPlan | Waiting | Reopen> {
  const { action, witnessFile } = decideStart(facts);
  const logPrefix = facts.startKind === "start" ? "quorate start" : "--rejoin";
  if (machine.reservations !== undefined)
    machine.reservations.isApplying = action.kind === "ask-leader" || action.kind === "join-etcd";
  await writeWitnessFile(options, ports.disk, witnessFile);
  switch (action.kind) {
    case "bootstrap":
      return await planNew(options, ports);
    case "join-prepared":
      return await planJoin(options, ports, {
        hasWaited: machine.awaitsBootstrap,
        whyWait: async () => {
          const obstacle = awaitedBootstrap(
            await collectFacts({ ...options, bootstrapsWithMajority: false }, ports, true),
          );
          return obstacle && waitingFor(options, obstacle);
        },
      });
    case "ask-by-client-api": {
      invariant(ports.mode.kind === "join", "only quorate join has a joiner");
      const assigned = await ports.mode.joiner.apply(machine);
      return "waitsFor" in assigned
        ? { kind: "wait", reason: assigned.waitsFor }
        : joinPlan(assigned, assigned.memberId);
    }
    case "ask-leader": {
      if (facts.startKind === "start") assertLeavesNoWrite(facts, action.urls);
      const decision = await askLeader(machine.joiner, ports, action.urls);
      if (decision.kind === "absent") {
        if (facts.startKind !== "start") return await act(options, ports, { ...facts, rejoin: "declined" }, machine);
        return { kind: "wait", reason: waitingText(options, { kind: "operator" }, []) };
      }
      if (decision.kind === "join") {
        ports.logger.log("info", `${logPrefix}: joining the running cluster`, {
          "local-member-id": hexId(decision.id),
        });
        return joinPlan(decision, decision.id);
      }
      if (decision.kind === "wait") return { kind: "wait", reason: decision.reason };
      throw new BootError(
        `${logPrefix}: ${decision.reason}; stop it first, or give this member another name and peer URL`,
      );
    }
    case "keep-reservation": {
      invariant(machine.directory.condition === "empty", "a machine with files bootstraps a cluster");
      const reply = await machine.reservations?.decide(action.reservation.id);
      if (reply?.kind !== "done") return { kind: "wait", reason: reply?.why ?? "" };
      const { clusterId, members } = clusterOf(action.reservation);
      const self = members.find(({ name }) => name === options.name);
      if (self !== undefined) return { kind: "new", memberId: self.id, clusterId, members };
      throw new BootError(`quorate init has met --data-dir ${options.dataDir} under another name; correct --name`);
    }
    case "join-etcd": {
      invariant(machine.directory.condition === "empty", "a machine quarantines its files for a cluster of etcd");
      const reason = await machine.checkVersion(action.cluster.members);
      return reason === undefined ? joinPlan(action.cluster, action.id) : { kind: "wait", reason };
    }
    case "wait-for-peers":
      // Check the version first. Otherwise the advice could make the operator add a member that can never start.
      if (action.need.kind === "own-member") await machine.checkVersion(action.need.members);
      if (mayLeadToRecovery(action.need) && facts.startKind === "start" && facts.condition === "damaged")
        return { kind: "wait", reason: `${damageText(options)} ${waitingText(options, action.need, facts.reports)}` };
      return {
        kind: "wait",
        reason: waitingText(options, action.need, facts.startKind === "start" ? facts.reports : []),
      };
    case "reopen":
      return reopen;
    case "stop":
      throw new BootError(`this member cannot quarantine its files, and so cannot join again: ${action.why}`);
    case "wait":
    case "refuse": {
      await tellOfLoss(ports, action.obstacle, facts.peerUrls);
      const waiting = waitingFor(options, action.obstacle);
      if (action.kind === "wait") return waiting;
      throw new BootError(waiting.reason);
    }
  }
}

/** The warning of a machine that waits. */
const waitMessages: Readonly<Record<StartMode["kind"] | "rejoin", string>> = {
  start: "this machine waits for its cluster",
  join: "join: waiting",
  rejoin: "--rejoin: waiting before this member is replaced",
  flags: "waiting before this member bootstraps a cluster",
};

/**
 * Determines the ID and the cluster of a member without a log. It may wait for other machines. The caller closes `machine`.
 *
 * @throws BootError if the flags contradict each other or the cluster.
 */
export async function findFirstLogPlan(
  options: MemberOptions,
  ports: StartPorts,
  machine: WaitingMachine,
): Promise<FirstLogPlan | Reopen> {
  const { clock, disk, logger, mode } = ports;
  const hasFlags = mode.kind === "flags";
  const message = waitMessages[hasFlags && options.rejoin === true ? "rejoin" : mode.kind];
  const pauseMs = mode.kind === "start" ? Math.min(1000, options.electionMs) : retryMs;
  // A mistake in the flags explains more than the answers of the others.
  if (hasFlags && options.rejoin !== true && options.initialClusterState === "new")
    await checkDescription(options, ports.peerRpc);
  // With etcd's flags, the machine opens its ports only if it must wait.
  if (!hasFlags) await machine.listen();
  const logThrottle = new LogThrottle(() => clock.nowMs(), warnMs);
  for (; ; await machine.pause(pauseMs)) {
    const facts = await (mode.kind === "start" ? machine.facts(mode.peers) : collectFacts(options, ports));
    if (machine.directory.hasChanged()) return reopen;
    const result = await act(options, ports, facts, machine);
    if (machine.directory.hasChanged()) return reopen;
    if (result.kind === "join") await writeWitnessFile(options, disk, emptyWitnessFile);
    if (result.kind !== "wait") return result;
    const { reason, obstacle } = result;
    if (reason !== machine.reason) logThrottle.clear();
    machine.reason = reason;
    machine.awaitsBootstrap = obstacle?.kind === "silent-members" || obstacle?.kind === "no-cluster-yet";
    if (hasFlags) await machine.listen();
    if (obstacle?.kind === "silent-members") ports.onMissingMembers?.(obstacle);
    if (logThrottle.passes(reason)) logger.log("warn", message, { reason, directory: machine.directory.text });
  }
}

/** Like `findFirstLogPlan` with etcd's flags, for a log that is open but has no entries. */
export async function planFirstStart(options: MemberOptions, given: StartPorts): Promise<FirstLogPlan> {
  const ports: StartPorts = given.mode.kind === "start" ? { ...given, mode: { kind: "flags" } } : given;
  const machine = new WaitingMachine(options, ports, { ...emptyDirectory, hasChanged: () => false });
  try {
    const plan = await findFirstLogPlan(options, ports, machine);
    invariant(plan.kind !== "reopen", "an open log has changed");
    return plan;
  } finally {
    await machine.close();
  }
}
