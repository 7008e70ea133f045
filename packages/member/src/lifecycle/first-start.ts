/** The start of a member without a log: collects the facts for `decideStart`, and carries out its verdict. */
import { hexId, invariant, type MemberId, toClusterId } from "@quorate/base";
import { Fields, toJson } from "../asking/card.ts";
import { type Applicant, askFinding, type Decision, readDecision } from "../asking/rejoin-messages.ts";
import { clusterOf } from "../asking/founding.ts";
import { type Reply, sleep } from "./orders.ts";
import type { PeersFacts } from "./peers-verdict.ts";
import { waitingText } from "./waiting-text.ts";
import type { MemberOptions, MemberPorts, RemoteCluster } from "../options.ts";
import { memberIdFor } from "../records/ids.ts";
import {
  BootError,
  type BootstrapPlan,
  checkDescription,
  newCluster,
  planJoin,
  planNew,
  tellOfEmptyStart,
} from "./bootstrap.ts";
import { noMemory, readStartMemory, writeStartMemory } from "../data-dir/start-memory.ts";
import { obstacleText } from "./start-text.ts";
import {
  type Contact,
  decideStart,
  hasRun,
  needsAnswers,
  type Obstacle,
  type StartFacts,
  type Urls,
} from "./start-verdict.ts";

/** What the start needs of a machine with `quorate start` that waits. */
interface IdleMachine {
  readonly pledges: { isApplying: boolean; decide(id: bigint): Promise<Reply> };
  readonly applicant: Applicant;
  readonly directory: { readonly text: string };
  facts(): Promise<PeersFacts>;
  pause(reason: string): Promise<void>;
}

/** Time for an answer that needs no quorum. */
const answerMs = 1000;
/** Time for a replacement, which is several changes. */
const decideMs = 30_000;
const retryMs = 250;
const warnMs = 10_000;

/** The member must ask again. */
interface Waiting {
  readonly kind: "wait";
  readonly reason: string;
}

const applicantOf = ({ name, advertisePeerUrls }: MemberOptions): Applicant => ({ name, peerUrls: advertisePeerUrls });

function joinPlan({ clusterId, members }: RemoteCluster, memberId: MemberId): BootstrapPlan {
  return {
    kind: "join",
    memberId,
    clusterId: toClusterId(clusterId),
    remotes: members.filter(({ id }) => id !== memberId),
  };
}

async function askContact(options: MemberOptions, { directory }: MemberPorts, urls: Urls): Promise<Contact> {
  const finding = options.rejoin === true ? await askFinding(directory, urls, applicantOf(options)) : undefined;
  if (finding === "closed") return { urls, cluster: undefined, finding: undefined };
  const cluster = await directory.members(urls, answerMs).catch(() => undefined);
  if (cluster?.members.some(hasRun) !== true) return { urls, finding, cluster };
  const answer = await directory.identity(urls, toJson({ token: { token: options.initialClusterToken } }), answerMs);
  const hasSameToken =
    answer.kind === "answer" && Fields.parse(answer.body, (fields) => fields.flag("isSame")) === true;
  return { urls, finding, cluster, hasSameToken };
}

async function collectFacts(options: MemberOptions, ports: MemberPorts): Promise<StartFacts> {
  const { initialCluster, initialClusterToken: token, name } = options;
  const line = ports.joiner === undefined ? options.initialClusterState : "join";
  const rejoin = options.rejoin === true ? "on" : "off";
  const memory = readStartMemory(options, ports.disk);
  const listed = [...initialCluster].flatMap(([other, urls]) => (other === name ? [] : [urls]));
  // A member of another cluster matters only while the list has it.
  const all = new Map([...(memory.hasLostData ? memory.witnesses : []), ...listed].map((urls) => [urls.join(), urls]));
  const ask = async (urls: Urls): Promise<Contact> =>
    needsAnswers({ line, rejoin })
      ? await askContact(options, ports, urls)
      : { urls, cluster: undefined, finding: undefined };
  const contacts = await Promise.all([...all.values()].map(ask));
  const peerUrls = [...(initialCluster.get(name) ?? options.advertisePeerUrls)].sort();
  const { clusterId, members } = newCluster(initialCluster, token);
  const founding = { clusterId, self: memberIdFor(peerUrls, token), ids: members.map(({ id }) => id) };
  return { line, rejoin, peerUrls, founding, contacts, memory };
}

async function askLeader(applicant: Applicant, { directory }: MemberPorts, urls: Urls): Promise<Decision> {
  const answer = await directory.identity(urls, toJson({ rejoin: applicant }), decideMs);
  const decision = answer.kind === "answer" ? Fields.parse(answer.body, readDecision) : undefined;
  return decision ?? { kind: "wait", reason: `${urls.join(",")} has not answered` };
}

/** Another machine with the same name proves nothing about the disk of a member. */
async function tellOfLoss(ports: MemberPorts, obstacle: Obstacle, peerUrls: Urls): Promise<void> {
  if (obstacle.kind !== "lost" && obstacle.kind !== "other-token") return;
  const { cluster } = obstacle.contact;
  const listed = cluster?.members.find(({ id }) => id === obstacle.id)?.peerUrls ?? [];
  if (cluster !== undefined && listed.some((url) => peerUrls.includes(url)))
    await tellOfEmptyStart(cluster, obstacle.id, ports);
}

/** @param machine set for `quorate start`. */
async function act(
  options: MemberOptions,
  ports: MemberPorts,
  facts: StartFacts | PeersFacts,
  machine?: IdleMachine,
): Promise<BootstrapPlan | Waiting> {
  const { action, memory } = decideStart(facts);
  const line = machine === undefined ? "--rejoin" : "quorate start";
  if (machine !== undefined) machine.pledges.isApplying = action.kind === "ask-leader" || action.kind === "enter";
  await writeStartMemory(options, ports.disk, memory);
  switch (action.kind) {
    case "found":
      return await planNew(options, ports);
    case "take-place":
      return await planJoin(options, ports);
    case "apply": {
      invariant(ports.joiner !== undefined, "only quorate join applies for a place");
      const admitted = await ports.joiner.admit();
      return joinPlan(admitted, admitted.memberId);
    }
    case "ask-leader": {
      const decision = await askLeader(machine?.applicant ?? applicantOf(options), ports, action.urls);
      if (decision.kind === "absent") {
        if (facts.line !== "start") return await act(options, ports, { ...facts, rejoin: "declined" });
        return { kind: "wait", reason: waitingText(options, { kind: "operator" }, []) };
      }
      if (decision.kind === "join") {
        ports.logger.log("info", `${line}: joining the running cluster`, { "local-member-id": hexId(decision.id) });
        return joinPlan(decision, decision.id);
      }
      if (decision.kind === "wait") return { kind: "wait", reason: decision.reason };
      throw new BootError(`${line}: ${decision.reason}; stop it first, or give this member another name and peer URL`);
    }
    case "keep-pledge": {
      const reply = await machine?.pledges.decide(action.pledge.id);
      if (reply?.kind !== "done") return { kind: "wait", reason: reply?.why ?? "" };
      const { clusterId, members } = clusterOf(action.pledge);
      const self = members.find(({ name }) => name === options.name);
      if (self !== undefined) return { kind: "new", memberId: self.id, clusterId, members };
      throw new BootError(`quorate init has met --data-dir ${options.dataDir} under another name; correct --name`);
    }
    case "enter":
      return joinPlan(action.cluster, action.id);
    case "await":
      return { kind: "wait", reason: waitingText(options, action.need, facts.line === "start" ? facts.reports : []) };
    case "stop":
      throw new BootError(`this member cannot set its files aside, and so cannot join again: ${action.why}`);
    case "wait":
    case "refuse": {
      await tellOfLoss(ports, action.obstacle, facts.peerUrls);
      const reason = obstacleText(options, action.obstacle);
      if (action.kind === "wait") return { kind: "wait", reason };
      throw new BootError(reason);
    }
  }
}

interface Attempts {
  attempt(): Promise<BootstrapPlan | Waiting>;
  warn(reason: string): void;
  pause(reason: string): Promise<void>;
}

async function untilPlanned({ clock }: MemberPorts, attempts: Attempts): Promise<BootstrapPlan> {
  let warned = { reason: "", atMs: 0 };
  for (;;) {
    const result = await attempts.attempt();
    if (result.kind !== "wait") return result;
    const { reason } = result;
    if (reason !== warned.reason || clock.nowMs() - warned.atMs >= warnMs) {
      warned = { reason, atMs: clock.nowMs() };
      attempts.warn(reason);
    }
    await attempts.pause(reason);
  }
}

/** Like `planFirstStart`, for `quorate start`. */
export function planWithPeers(
  options: MemberOptions,
  ports: MemberPorts,
  machine: IdleMachine,
): Promise<BootstrapPlan> {
  const directory = machine.directory.text;
  return untilPlanned(ports, {
    attempt: async () => await act(options, ports, await machine.facts(), machine),
    warn: (reason) => ports.logger.log("warn", "this machine waits for its cluster", { reason, directory }),
    pause: (reason) => machine.pause(reason),
  });
}

/**
 * Determines the ID and the cluster of a member without a log. It may wait for other members.
 *
 * @param witnesses members that have known another disk than the directory that `--rejoin` has just discarded.
 * @throws BootError if the flags contradict each other or the cluster.
 */
export async function planFirstStart(
  options: MemberOptions,
  ports: MemberPorts,
  witnesses: readonly Urls[] = [],
): Promise<BootstrapPlan> {
  const { clock, directory, disk, logger } = ports;
  const rejoins = options.rejoin === true;
  if (witnesses.length > 0) await writeStartMemory(options, disk, { witnesses, hasLostData: true });
  // A mistake in the flags explains more than the answers of the others.
  if (!rejoins && ports.joiner === undefined && options.initialClusterState === "new")
    await checkDescription(options, directory);
  const message = rejoins
    ? "--rejoin: waiting before this member is replaced"
    : "waiting before this member founds a cluster";
  const plan = await untilPlanned(ports, {
    attempt: async () => await act(options, ports, await collectFacts(options, ports)),
    warn: (reason) => logger.log("warn", message, { reason }),
    pause: () => sleep(clock, rejoins ? retryMs : answerMs),
  });
  if (plan.kind === "join") await writeStartMemory(options, disk, noMemory);
  return plan;
}
