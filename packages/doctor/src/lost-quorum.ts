/** The remedy for a running cluster without a quorum, as steps. */
import {
  actionSteps,
  compareDirectories,
  directoryWord,
  isRecoverable,
  ranked,
  recoverCommand,
  type Remedy,
  remedyFor,
  runsOldRelease,
  type StatusHolder,
  statusHolders,
  usesQuorateStart,
  waitsForDisks,
  withoutMissing,
  writeStallAdvice,
} from "@quorate/api";
import { upgradeAdvice } from "@quorate/base/release";
import type { RuleContext } from "./rule-context.ts";
import { connectionFindings, isAnswering, linkFaultsIn } from "./connection-rules.ts";
import { counted, critical, type Finding, type Step } from "./finding.ts";
import type { ObservedMember } from "./observation.ts";

type Survivor = StatusHolder<ObservedMember>;

const ifLost = (step: Step): Step => ({ ...step, onlyIf: "they are lost for good" });
const dataLossWarning = "Keep those machines off. Writes that only they had are lost.";
const unlessFiles =
  "If files of theirs are left, even damaged ones, give all directories to `quorateutl doctor` instead.";

const startedVoters = ({ observation }: RuleContext, without: readonly ObservedMember[]): ObservedMember[] =>
  observation.members.filter(
    ({ id, name, role }) => name !== "" && role === "voter" && without.every((one) => one.id !== id),
  );

/** Returns the steps that add a stopped machine to the cluster of `best`. */
function addAgain(c: RuleContext, member: ObservedMember, best: ObservedMember): Step[] {
  const ctl = c.ctlAt(best.view?.endpoint.text ?? best.clientUrls.join());
  return actionSteps({ ...c.machine(member), ctl }, ["move-away", "add"]);
}

function forceSteps(c: RuleContext, best: ObservedMember, holders: readonly Survivor[]): Step[] {
  const survivors = holders.map(({ row }) => row);
  const fenced = c.observation.members.filter((member) => member.state === "fenced" && !survivors.includes(member));
  return [
    { text: `${dataLossWarning} Continue from ${best.label}, which holds the most. ${unlessFiles}` },
    ...[...survivors, ...fenced].flatMap((one) => c.steps(one, "stop")),
    // A member of etcd tells only what it knows to be committed.
    ...(survivors.length < 2 || survivors.every(({ lastTerm }) => lastTerm > 0) ? [] : survivors).map((one) => ({
      text: `Read its last entry. If that of another survivor has a higher term or index than that of ${best.label}, continue from that one.`,
      command: `quorateutl doctor ${directoryWord(c.machine(one).dataDir)}`,
      on: one.label,
    })),
    ...c.steps(best, "keep-copy", "force"),
    ...startedVoters(c, [best]).flatMap((one) => addAgain(c, one, best)),
  ];
}

/** Returns how the members come back that `quorate recover` has removed. */
function returnSteps(c: RuleContext, from: ObservedMember, survivors: readonly ObservedMember[]): Step[] {
  if (usesQuorateStart(c.observation.members))
    return [{ text: "Then start those machines, or new ones, with the usual command line. They join by themselves." }];
  return startedVoters(c, survivors).flatMap((one) => (one.isForeign ? addAgain(c, one, from) : c.replacement(one)));
}

function lastResortSteps(c: RuleContext, remedy: Remedy<Survivor>, holders: readonly Survivor[]): Step[] {
  const last = withoutMissing(remedy);
  const again = { text: "When the cluster has a leader, run doctor again. It tells how to replace the lost members." };
  const survivors = holders.filter(({ timeline }) => timeline === 0).map(({ row }) => row);
  const [from] = survivors;
  const [command] = survivors.map(recoverCommand);
  // A survivor lacks the command if it runs etcd.
  if (isRecoverable(last) && from !== undefined && command !== undefined && survivors.every(recoverCommand)) {
    const text = "Continue with the running members. This shows its plan, and asks.";
    const after = last.kind === "force" ? returnSteps(c, from, survivors) : [again];
    return [{ text: `${dataLossWarning} ${unlessFiles}` }, { text, command, on: from.label }, ...after];
  }
  if (last.kind === "force" && c.machine(last.from.row).startMode !== "start")
    return forceSteps(c, last.from.row, holders);
  if (last.kind !== "trust-copy") return last.kind === "start" || holders.length === 0 ? [] : [compareDirectories];
  const trust = last.trust.flatMap(({ row }) => c.steps(row, "stop", "trust-copy"));
  return [{ text: `${dataLossWarning} The running members keep all that they hold. ${unlessFiles}` }, ...trust, again];
}

function survivorText({ row, last, condition }: Survivor, at: number): string {
  const what = condition === "intact" ? "" : condition === "copy" ? ", a copy" : ", another timeline";
  const entry = last.term === 0 ? last.index : `${last.index} of term ${last.term}`;
  return `survivor ${at + 1}: ${row.label} (${row.role}${what}) holds entry ${entry}, revision ${row.view?.status?.header?.revision ?? row.revision}`;
}

/** A member that is cut off from the others still tells doctor what it holds. */
function asSeen(member: ObservedMember): ObservedMember {
  if (member.view?.status === undefined || (member.state !== "unreachable" && member.state !== "unstarted"))
    return member;
  return { ...member, state: "healthy", ...member.view.health?.members.find(({ id }) => id === member.id) };
}

const labelsOf = (some: readonly ObservedMember[]): string => some.map(({ label }) => label).join(", ");

/** If names or certificates keep a quorum apart, a forced cluster would be the wrong remedy. */
function blockedQuorum(
  c: RuleContext,
  voters: readonly ObservedMember[],
  evidence: readonly string[],
): Finding | undefined {
  const { status } = c.observation;
  const causes = connectionFindings(c);
  const blocked = linkFaultsIn(c.observation).map(({ to }) => to);
  const usable = voters.filter(({ state }) => state !== "fenced");
  const possible = usable.filter((one) => isAnswering(one) || blocked.includes(one));
  if (causes.length === 0 || possible.length < status.quorum) return undefined;
  // Some platforms remove the name of a member that has stopped.
  const unseen = usable.filter(isAnswering).length >= status.quorum ? [] : usable.filter((one) => !isAnswering(one));
  const otherwise = [
    { text: `Start ${labelsOf(unseen)} with the data.`, onlyIf: "they do not run" },
    ifLost(compareDirectories),
  ];
  const first = `Follow the steps of the finding ${causes.map(({ code }) => code).join(" and ")}. Delete no data directory.`;
  return critical("no-quorum", "", {
    title: `${causes.map((cause) => cause.title).join(", ")}, and the cluster has no quorum`,
    evidence,
    steps: [{ text: first }, ...(unseen.length === 0 ? [] : otherwise)],
  });
}

export function lostQuorum(c: RuleContext): Finding {
  const { members, status } = c.observation;
  const voters = members.filter(({ role }) => role === "voter");
  const missing = voters.filter(({ state }) => state !== "healthy" && state !== "catching-up");
  const holders = statusHolders(
    members.map(asSeen),
    ({ view, lastIndex }) => lastIndex || (view?.status?.raftIndex ?? 0),
  ).filter(({ row, condition }) => condition === "empty" || row.view?.status !== undefined || row.lastTerm > 0);
  const survivors = ranked(holders);
  const evidence = [
    `${voters.length - missing.length} of ${counted(voters.length, "voter")} work, and ${status.quorum} are needed`,
    ...(missing.length === 0 ? [] : [`missing: ${labelsOf(missing)}`]),
    ...survivors.map(survivorText),
  ];
  const title =
    status.quorumDoubt === ""
      ? "the cluster has no quorum, so it cannot write"
      : `the quorum is unknown (${status.quorumDoubt})`;
  const blocked = blockedQuorum(c, voters, evidence);
  if (blocked !== undefined) return blocked;
  if (waitsForDisks(members))
    return critical("no-quorum", "", { title, evidence, steps: [{ text: writeStallAdvice }] });
  if (missing.some(runsOldRelease))
    return critical("no-quorum", "", { title, evidence, steps: [{ text: upgradeAdvice }] });
  const remedy = remedyFor(holders);
  const lacking = status.quorum - voters.length + missing.length;
  if (lacking <= 0 || remedy.kind === "start") {
    const text =
      "Enough voters run, but they elect no leader. Open the network between their peer URLs, and read their logs.";
    return critical("no-quorum", "", { title, evidence, steps: [{ text }] });
  }
  const absent = missing.filter(({ id }) => !survivors.some((one) => one.id === id && one.condition === "copy"));
  const back = {
    text: `Bring back ${Math.min(lacking, absent.length)} of ${labelsOf(absent)} with the data. Then nothing is lost. Delete no data directory.`,
  };
  const otherwise = lastResortSteps(c, remedy, survivors).map(ifLost);
  return critical("no-quorum", "", { title, evidence, steps: [...(absent.length === 0 ? [] : [back]), ...otherwise] });
}
