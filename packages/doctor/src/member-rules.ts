/** Finds members that do not work, and what the cluster cannot survive. */
import {
  actionSteps,
  compareDirectories,
  connectionAdvice,
  dataDirWords,
  connectionFaultOf,
  cutLinkAdvice,
  cutLinksIn,
  hungDiskAdvice,
  lagAdvice,
  layoutOfStatus,
  layoutWarnings,
  newMachineWords,
  podAt,
  shellCommand,
  startsByUnit,
  successorText,
  unitSteps,
  usesQuorateStart,
  voteWaitCause,
  waitsForVote,
  writeStallAdvice,
} from "@quorate/api";
import { hexId } from "@quorate/base";
import type { RuleContext } from "./rule-context.ts";
import { linkFaultsIn } from "./connection-rules.ts";
import { critical, type Finding, type Step, warning } from "./finding.ts";
import {
  ageSecondsOf,
  hasLeader,
  type Observation,
  type ObservedMember,
  processesIn,
  reachesQuorum,
} from "./observation.ts";
import { startOf } from "./prober.ts";
import { lostQuorum } from "./lost-quorum.ts";
import { lacksCpu, slownessSteps } from "./slowness-rules.ts";

/** So many lost connections to a member, seen by another one that has run no longer than `recentSeconds`, are no plan. */
const disconnectsMax = 2;
const recentSeconds = 600;
const youngSeconds = 45;

/** Tells what this machine has found at the addresses of a member. */
function addressEvidence({ observation }: RuleContext, { clientUrls, peers, reason, view }: ObservedMember): string[] {
  const failed =
    view === undefined
      ? observation.views.filter(
          ({ endpoint, error }) => error !== "" && clientUrls.some((url) => url.includes(endpoint.text)),
        )
      : [];
  return [
    ...(reason === "" ? [] : [reason]),
    ...failed.map(({ endpoint, error }) => `client URL ${endpoint.text}: ${error}`),
    ...peers.filter(({ isAlive }) => !isAlive).map(({ url, error }) => `peer URL ${url}: ${error}`),
  ];
}

/** Without a quorum, no change of members works. */
const withQuorum = (c: RuleContext, steps: readonly Step[]): readonly Step[] => (c.canChangeMembers ? steps : []);

function flappingEvidence(c: RuleContext, member: ObservedMember): string | undefined {
  const seen = [...c.earlier, c.observation].map(({ members }) => members.find(({ id }) => id === member.id));
  const looping = seen.findLast((one) => one?.state === "crash-looping");
  const ageOf = (view: ObservedMember["view"]): number => ageSecondsOf(c.observation, view);
  // For a member of etcd, each new connection counts as a start. The age of its process can refute that.
  const isRefuted = member.isForeign && startOf(member.view) !== undefined && ageOf(member.view) > youngSeconds;
  if (looping !== undefined && !isRefuted) return looping.reason;
  const views = seen.map((one) => one?.view);
  const restarts = processesIn(views).length - 1;
  if (restarts >= 2) return `it has restarted ${restarts} times while doctor watched`;
  // Connections also break without a restart, for example with a wrong MTU.
  const { starts } = member;
  if (starts > 0 && starts - 1 <= disconnectsMax) return undefined;
  if (member.view !== undefined && ageOf(member.view) > youngSeconds) return undefined;
  // One process has lived through these outages, so they were no restarts.
  if ((member.view?.health?.leaderLosses.length ?? 0) > disconnectsMax) return undefined;
  const witnesses = c.observation.members
    .filter(({ id, view }) => id !== member.id && view !== undefined)
    .map(({ label, view }) => ({
      label,
      losses:
        view?.metrics?.value("etcd_network_disconnected_peers_total", { Remote: hexId(member.id) }) ??
        view?.health?.members.find(({ id }) => id === member.id)?.reconnections ??
        0,
      seconds: Math.round(ageOf(view)),
    }));
  // A busy member of etcd may count one restart of a peer several times, so the others must agree.
  if (member.view === undefined || witnesses.some(({ losses }) => losses <= disconnectsMax)) return undefined;
  const recent = witnesses.find(({ seconds }) => seconds <= recentSeconds);
  return recent && `${recent.label} has lost its connection to it ${recent.losses} times within ${recent.seconds} s`;
}

/** A member lags if it is too far behind for a read, or lacks what was committed at the observation before. */
function lagOf(c: RuleContext, member: ObservedMember): number {
  const applied = member.view?.status?.raftAppliedIndex;
  const committed = c.earlier.at(-1)?.status.commitIndex;
  if (member.state === "catching-up") return Math.max(1, member.lagEntries);
  if (member.view === undefined || applied === undefined || !c.observation.status.hasQuorum) return 0;
  return applied < (committed ?? 0) || !reachesQuorum(member.view) ? c.observation.status.commitIndex - applied : 0;
}

/** etcd does not tell that its disk hangs. It has a leader, and answers, but its position stays. */
function stallOf(c: RuleContext, member: ObservedMember): string | undefined {
  const { state, reason, isForeign, view } = member;
  if (state === "stalled") return reason;
  const applied = view?.status?.raftAppliedIndex;
  if (!isForeign || view === undefined || applied === undefined || view.canRead || !hasLeader(view)) return undefined;
  const isStuck = applied === c.before(member)?.view?.status?.raftAppliedIndex;
  if (!isStuck || applied >= (c.earlier.at(-1)?.status.commitIndex ?? 0)) return undefined;
  return `it stays at entry ${applied} of ${c.observation.status.commitIndex}; its disk hangs, unless it is receiving a snapshot`;
}

function stalled(c: RuleContext, member: ObservedMember, evidence: string): Finding {
  const { label, isForeign } = member;
  const stop = actionSteps(c.machine(member), ["stop"], "the disk does not return soon");
  // A slow member of etcd moves between some observations and not between others, and its finding must keep one code.
  return warning(isForeign ? "member-lagging" : "member-stalled", label, {
    title: `${label} runs, but applies no entries`,
    evidence: [evidence],
    steps: [{ text: hungDiskAdvice, on: label }, ...withQuorum(c, isForeign ? stop : [])],
  });
}

/** Only a closed port shows that a member has not started. Returns the error that leaves it open. */
function doubtOf({ observation }: RuleContext, member: ObservedMember): string | undefined {
  const tried = observation.own
    .flatMap(({ health }) => health?.connections ?? [])
    .filter(({ peerUrl }) => member.peerUrls.includes(peerUrl));
  const errors = (tried.length > 0 ? tried : member.peers).map(({ error }) => error);
  return errors.some((error) => connectionFaultOf(error) === "closed") ? undefined : errors[0];
}

function unstarted(c: RuleContext, member: ObservedMember): Finding {
  const isVoter = member.role === "voter";
  const doubt = doubtOf(c, member);
  const steps = c.advice(member);
  const unlessRunning = steps.map((step) => ({ onlyIf: "it does not run", ...step }));
  const what =
    doubt === undefined
      ? "has never started"
      : doubt === ""
        ? "answers at its peer URL, but has not joined"
        : `cannot be reached: ${doubt}`;
  return warning(isVoter ? "member-unstarted" : "learner-unstarted", member.label, {
    title: `${isVoter ? "voter" : "learner"} ${member.label} ${what}`,
    evidence: [
      isVoter
        ? "it counts for the quorum, but has never told its client URL"
        : "it has no vote, but it can block the next addition",
      ...addressEvidence(c, member),
    ],
    steps: doubt === undefined ? steps : [{ text: connectionAdvice(doubt) }, ...unlessRunning],
  });
}

function isolated(c: RuleContext, member: ObservedMember): Finding {
  const { label, peerUrls } = member;
  return warning("member-isolated", label, {
    title: `${label} runs, but has no contact with the others`,
    evidence: [
      ...addressEvidence(c, member),
      ...(member.state === "unstarted" ? ["the others have never heard from it"] : []),
    ],
    steps: [
      ...c.steps(member, "read-log"),
      { text: `Let it listen at ${peerUrls.join()}, and open the network between all peer URLs.`, on: label },
      ...withQuorum(c, actionSteps(c.machine(member), ["update-url"], "it has moved")),
    ],
  });
}

function lagging(c: RuleContext, member: ObservedMember, lag: number): Finding {
  const { label, reason, transfer } = member;
  const causes = slownessSteps(c, member);
  const advice = { text: lagAdvice(transfer), on: label };
  const finding = (what: string, steps: readonly Step[]): Finding =>
    warning("member-lagging", label, {
      title: `${label} ${what}`,
      evidence: [`it lacks ${lag.toLocaleString("en-US")} committed entries`, ...(reason === "" ? [] : [reason])],
      steps,
    });
  if (transfer?.obstacle) return finding("does not catch up", [...causes, advice]);
  if (causes.length > 0) return finding("lags behind the others", causes);
  // The leader follows the transfer, and would name an obstacle.
  if (transfer !== undefined) return finding("is catching up", [advice]);
  return finding("lags behind the others", [...c.steps(member, "read-log"), advice]);
}

/** Each join passes through this state for a moment, so it needs a cause, or must have lasted. */
function voteWait(c: RuleContext, member: ObservedMember): Finding | undefined {
  if (!waitsForVote(member)) return undefined;
  const callError = member.callError || callErrorAt(c.observation, member);
  const before = c.before(member);
  if (callError === "" && (before === undefined || !waitsForVote(before))) return undefined;
  const seen = { ...member, callError };
  return warning("vote-waits", member.label, {
    title: `${member.label} has caught up, but its vote waits`,
    evidence: [voteWaitCause(seen) || "it is still a pending voter"],
    steps: c.advice(seen),
  });
}

/** Returns the error of the new connections that the leader has just tried, if all have failed. */
function callErrorAt({ members, status }: Observation, { peerUrls }: ObservedMember): string {
  const tried = members.find(({ id }) => id === status.leader)?.view?.health?.connections ?? [];
  const errors = tried.flatMap(({ peerUrl, error }) => (peerUrls.includes(peerUrl) ? error : []));
  return errors.includes("") ? "" : (errors[0] ?? "");
}

function findingOf(c: RuleContext, member: ObservedMember): Finding | undefined {
  const { label, state, view } = member;
  const flapping = flappingEvidence(c, member);
  const isCutOff = state === "unstarted" || state === "unreachable";
  const isBlocked = linkFaultsIn(c.observation).some(({ to }) => to === member);
  // The finding about the cause has the steps.
  if (isCutOff && isBlocked && !c.observation.status.hasQuorum) return undefined;
  if (state === "unreachable" && lacksCpu(member)) return undefined;
  if (state === "unstarted") return view === undefined ? unstarted(c, member) : isolated(c, member);
  if (state === "fenced") {
    return warning("member-fenced", label, {
      title: `${label} is fenced, so its vote does not count`,
      evidence: [member.reason],
      steps: c.advice(member),
    });
  }
  if (flapping !== undefined) {
    return warning("member-flapping", label, {
      title: `${label} stops and starts again and again`,
      evidence: [flapping],
      steps: c.advice(member, "crash-looping"),
    });
  }
  const stall = stallOf(c, member);
  if (stall !== undefined) return stalled(c, member, stall);
  if (state === "unreachable" && view !== undefined) return isolated(c, member);
  if (state === "unreachable") {
    return warning("member-dead", label, {
      title: `${label} does not answer`,
      evidence: [...addressEvidence(c, member), ...[successorText(member) ?? []].flat()],
      steps: c.advice(member),
    });
  }
  const lag = lagOf(c, member);
  return (lag === 0 || member.callError !== "" ? undefined : lagging(c, member, lag)) ?? voteWait(c, member);
}

/** @param words the command line of the new machine. */
function growthSteps(members: readonly ObservedMember[], words: readonly string[]): Step[] {
  if (usesQuorateStart(members) && members.every(({ peerUrls }) => podAt(peerUrls) !== undefined))
    return [{ text: "Add a voter. Raise the number of replicas." }];
  if (!startsByUnit(members))
    return [
      {
        text: "Add a voter. Run this on a new machine, with its name and --data-dir.",
        command: shellCommand(...words),
      },
    ];
  const machine = { name: "NAME", startMode: "start", peerUrls: [] } as const;
  const steps = actionSteps(machine, unitSteps([...words, ...dataDirWords(members, "NAME")]));
  return steps.map((step, at) =>
    at === 0 ? { ...step, text: `Add a voter, with a name for NAME. ${step.text}` } : step,
  );
}

function toleranceFindings(c: RuleContext): Finding[] {
  const { members, status } = c.observation;
  if (!status.hasQuorum) return [lostQuorum(c)];
  if (status.writeStall) {
    const title = "writes stand still, because too few voters store them";
    return [
      critical("writes-stalled", "", { title, evidence: [status.writeStall], steps: [{ text: writeStallAdvice }] }),
    ];
  }
  const ill = members.filter(({ role, state }) => role === "voter" && state !== "healthy").map(({ label }) => label);
  const words = [...newMachineWords(members, [c.observation.own[0]?.endpoint.text ?? "URL"]), "--name", "NAME"];
  const command = shellCommand(...words);
  const grow = growthSteps(members, words);
  const apply = c.ctl(["member", "apply", "--remove", "OLD", "--add", "NAME=PEER_URL@ZONE"]);
  const replace = "Replace a voter of that zone by one in another zone. Run this";
  const move = usesQuorateStart(members)
    ? { text: `${replace}, and then start the new machine.`, command: apply }
    : { text: `${replace} on the new machine.`, command: `${command} --zone ZONE --replace OLD` };
  const findings = (status.operation === "" ? layoutWarnings(members) : []).map(({ code, problem, advice }) =>
    warning(code, "", { title: problem, evidence: [advice], steps: code === "even-voters" ? grow : [move] }),
  );
  const cuts = cutLinksIn(layoutOfStatus(status).members);
  if (cuts.length > 0) {
    const title = "members reach the leader, but not each other";
    findings.push(warning("link-cut", "", { title, evidence: cuts, steps: [{ text: cutLinkAdvice }] }));
  }
  const broken = cuts.length === 0 ? ill : [...ill, "the cut links"];
  // One voter is a choice, not a fault.
  if (status.voters < 2 || (status.canLose?.members ?? 0) > 0) return findings;
  const tolerance = critical("no-tolerance", "", {
    title: "the next failure of a voter stops the cluster",
    evidence: [
      `${status.voters - ill.length} of ${status.voters} voters are healthy, and ${status.quorum} are needed`,
      ...cuts,
    ],
    steps:
      broken.length === 0
        ? grow
        : [
            {
              text: `Repair ${broken.join(", ")} first. Restart no other member before \`quoratectl member status --can-stop NAME\` succeeds.`,
            },
          ],
  });
  return [tolerance, ...findings];
}

export function memberFindings(c: RuleContext): Finding[] {
  const { members, own } = c.observation;
  if (members.length > 0) return [...toleranceFindings(c), ...members.flatMap((member) => findingOf(c, member) ?? [])];
  if (own.length === 0 || own.some(hasLeader)) return [];
  const evidence = own.map(({ endpoint }) => `${endpoint.text} has no leader, and does not list the members`);
  const steps = [{ text: "Start the missing members." }, { ...compareDirectories, onlyIf: "they are lost for good" }];
  return [critical("no-quorum", "", { title: "the cluster has no quorum, so it cannot write", evidence, steps })];
}
