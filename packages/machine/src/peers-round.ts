/** A round of `admission-loop.ts` with `quorate start`. `peers-decision.ts` decides. */
import { invariant } from "@quorate/base";
import { BootError, emptyWitnessFile, writeWitnessFile } from "@quorate/datadir";
import {
  branchOutcomeOf,
  clusterOf,
  type Handshake,
  hasDivergentWrites,
  haveDiverged,
  type MemberOptions,
  ofKind,
  type PeersPort,
} from "@quorate/member";
import { type AdmissionRound, askLeader, joinPlan, type RoundOutcome } from "./admission-round.ts";
import { decideWithPeers, type PeersFacts } from "./peers-decision.ts";
import type { Urls } from "./start-decision.ts";
import type { StartPorts } from "./start-ports.ts";
import type { WaitingMachine } from "./waiting-machine.ts";
import { damageText, mayLeadToRecovery, waitingText } from "./waiting-text.ts";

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
  facts: PeersFacts,
  machine: WaitingMachine,
): Promise<RoundOutcome> {
  const action = decideWithPeers(facts);
  if (machine.reservations !== undefined)
    machine.reservations.isApplying = action.kind === "ask-leader" || action.kind === "join-etcd";
  // `quorate start` never decides to bootstrap, so it needs no witnesses.
  await writeWitnessFile(options, ports.disk, emptyWitnessFile);
  switch (action.kind) {
    case "ask-leader": {
      assertLeavesNoWrite(facts, action.urls);
      const outcome = await askLeader(ports, machine.joiner, action.urls, "quorate start");
      return outcome ?? { kind: "wait", reason: waitingText(options, { kind: "operator" }, []) };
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
    case "wait-for-peers": {
      // Check the version first. Otherwise the advice could make the operator add a member that can never start.
      if (action.need.kind === "own-member") await machine.checkVersion(action.need.members);
      const reason = waitingText(options, action.need, facts.reports);
      const namesDamage = mayLeadToRecovery(action.need) && facts.condition === "damaged";
      return { kind: "wait", reason: namesDamage ? `${damageText(options)} ${reason}` : reason };
    }
    case "reopen":
      return action;
    case "stop":
      throw new BootError(`this member cannot quarantine its files, and so cannot join again: ${action.why}`);
  }
}

export const peersRound = (
  options: MemberOptions,
  ports: StartPorts,
  machine: WaitingMachine,
  peers: PeersPort,
): AdmissionRound<PeersFacts> => ({
  message: "this machine waits for its cluster",
  pauseMs: Math.min(1000, options.electionMs),
  prepare: () => machine.listen(),
  collect: () => machine.facts(peers),
  act: (facts) => act(options, ports, facts, machine),
});
