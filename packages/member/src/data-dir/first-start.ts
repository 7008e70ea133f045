/** The start of a member without a log: collects the facts for `decideStart`, and carries out its verdict. */
import { hexId, invariant, type MemberId, toClusterId } from "@quorate/base";
import { Fields, toJson } from "../identity/card.ts";
import { type Applicant, askFinding, type Decision, readDecision } from "../identity/rejoin-messages.ts";
import type { MemberOptions, MemberPorts, RemoteCluster } from "../options.ts";
import { memberIdFor } from "../requests/ids.ts";
import {
  BootError,
  type BootstrapPlan,
  checkDescription,
  newCluster,
  planJoin,
  planNew,
  tellOfEmptyStart,
} from "./bootstrap.ts";
import { noMemory, readStartMemory, writeStartMemory } from "./start-memory.ts";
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

async function askLeader(options: MemberOptions, { directory }: MemberPorts, urls: Urls): Promise<Decision> {
  const answer = await directory.identity(urls, toJson({ rejoin: applicantOf(options) }), decideMs);
  const decision = answer.kind === "answer" ? Fields.parse(answer.body, readDecision) : undefined;
  return decision ?? { kind: "wait", reason: `${urls.join(",")} has not answered` };
}

/** Another machine with the same name proves nothing about the disk of a member. */
async function tellOfLoss(ports: MemberPorts, obstacle: Obstacle, { peerUrls }: StartFacts): Promise<void> {
  if (obstacle.kind !== "lost" && obstacle.kind !== "other-token") return;
  const { cluster } = obstacle.contact;
  const listed = cluster?.members.find(({ id }) => id === obstacle.id)?.peerUrls ?? [];
  if (cluster !== undefined && listed.some((url) => peerUrls.includes(url)))
    await tellOfEmptyStart(cluster, obstacle.id, ports);
}

async function act(options: MemberOptions, ports: MemberPorts, facts: StartFacts): Promise<BootstrapPlan | Waiting> {
  const { action, memory } = decideStart(facts);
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
      const decision = await askLeader(options, ports, action.urls);
      if (decision.kind === "absent") return await act(options, ports, { ...facts, rejoin: "declined" });
      if (decision.kind === "join") {
        ports.logger.log("info", "--rejoin: joining the running cluster", { "local-member-id": hexId(decision.id) });
        return joinPlan(decision, decision.id);
      }
      if (decision.kind === "wait") return { kind: "wait", reason: decision.reason };
      throw new BootError(`--rejoin: ${decision.reason}; stop it first, or give this member another name and peer URL`);
    }
    case "wait":
    case "refuse": {
      await tellOfLoss(ports, action.obstacle, facts);
      const reason = obstacleText(options, action.obstacle);
      if (action.kind === "wait") return { kind: "wait", reason };
      throw new BootError(reason);
    }
  }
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
  let warned = { reason: "", atMs: 0 };
  for (;;) {
    const result = await act(options, ports, await collectFacts(options, ports));
    if (result.kind === "join") await writeStartMemory(options, disk, noMemory);
    if (result.kind !== "wait") return result;
    const { reason } = result;
    if (reason !== warned.reason || clock.nowMs() - warned.atMs >= warnMs) {
      warned = { reason, atMs: clock.nowMs() };
      logger.log(
        "warn",
        rejoins ? "--rejoin: waiting before this member is replaced" : "waiting before this member founds a cluster",
        { reason },
      );
    }
    await new Promise<void>((resolve) => clock.startTimer(rejoins ? retryMs : answerMs, resolve));
  }
}
