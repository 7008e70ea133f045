/** A round of `admission-loop.ts` with etcd's flags or `quorate join`. `start-decision.ts` decides. */
import { invariant } from "@quorate/base";
import { BootError, memberIdFor, newCluster, readWitnessFile, writeWitnessFile } from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import { type AdmissionRound, type AdmissionWait, askLeader, joinPlan, type RoundOutcome } from "./admission-round.ts";
import { checkDescription, planJoin, planNew, tellOfEmptyStart } from "./bootstrap.ts";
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
import type { StartPorts } from "./start-ports.ts";
import { obstacleText } from "./start-text.ts";
import type { WaitingMachine } from "./waiting-machine.ts";

const retryMs = 250;

const waitingFor = (options: MemberOptions, obstacle: Obstacle): AdmissionWait => ({
  kind: "wait",
  reason: obstacleText(options, obstacle),
  obstacle,
});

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

/** Tells the peers of the lost disk if this machine has the member's URL. The same name alone proves no loss. */
async function tellOfLoss(ports: StartPorts, obstacle: Obstacle, peerUrls: Urls): Promise<void> {
  if (obstacle.kind !== "lost" && obstacle.kind !== "other-token") return;
  const { cluster } = obstacle.peer;
  const listed = cluster?.members.find(({ id }) => id === obstacle.id)?.peerUrls ?? [];
  if (cluster !== undefined && listed.some((url) => peerUrls.includes(url)))
    await tellOfEmptyStart(cluster, obstacle.id, ports);
}

async function act(
  options: MemberOptions,
  ports: StartPorts,
  facts: StartFacts,
  machine: WaitingMachine,
): Promise<RoundOutcome> {
  const { action, witnessFile } = decideStart(facts);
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
    case "ask-leader":
      return (
        (await askLeader(ports, machine.joiner, action.urls, "--rejoin")) ??
        (await act(options, ports, { ...facts, rejoin: "declined" }, machine))
      );
    case "wait":
    case "refuse": {
      await tellOfLoss(ports, action.obstacle, facts.peerUrls);
      const waiting = waitingFor(options, action.obstacle);
      if (action.kind === "wait") return waiting;
      throw new BootError(waiting.reason);
    }
  }
}

export function flagsRound(
  options: MemberOptions,
  ports: StartPorts,
  machine: WaitingMachine,
): AdmissionRound<StartFacts> {
  const isJoin = ports.mode.kind === "join";
  const message =
    options.rejoin === true
      ? "--rejoin: waiting before this member is replaced"
      : "waiting before this member bootstraps a cluster";
  return {
    message: isJoin ? "join: waiting" : message,
    pauseMs: retryMs,
    async prepare() {
      // With etcd's flags, the machine opens its ports only if it must wait.
      if (isJoin) await machine.listen();
      // A mistake in the flags explains more than the answers of the others.
      else if (options.rejoin !== true && options.initialClusterState === "new")
        await checkDescription(options, ports.peerRpc);
    },
    collect: () => collectFacts(options, ports),
    act: (facts) => act(options, ports, facts, machine),
    async onWait({ obstacle }) {
      machine.awaitsBootstrap = obstacle?.kind === "silent-members" || obstacle?.kind === "no-cluster-yet";
      await machine.listen();
      if (obstacle?.kind === "silent-members") ports.onMissingMembers?.(obstacle);
    },
  };
}
