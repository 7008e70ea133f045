/** The remedy for a running cluster without a quorum, as steps. */
import {
  isRecoverable,
  ranked,
  recoverCommand,
  type Remedy,
  remedyFor,
  type StatusHolder,
  statusHolders,
  usesStartLine,
  withoutMissing,
} from "@quorate/api";
import type { Case } from "./case.ts";
import { connectionFindings, isRunning, obstaclesIn } from "./connection-rules.ts";
import { counted, critical, type Finding, type Step } from "./finding.ts";
import type { Patient } from "./look.ts";
import { addAgain, continueFrom, directoryOf, service, trustStep } from "./recovery.ts";

type Survivor = StatusHolder<Patient>;

export const compareDirectories: Step = {
  text: "Stop all members, and compare their data directories. This prints the next steps.",
  command: "quorateutl doctor DIR…",
};

const stop = (c: Case, member: Patient): Step => ({
  text: "Stop it.",
  command: service(c.machine(member), "stop"),
  on: member.label,
});

const giveUp = "Keep those machines off. Writes that only they had are lost.";
const unlessFiles =
  "If files of theirs are left, even damaged ones, give all directories to `quorateutl doctor` instead.";

function forceSteps(c: Case, best: Patient, survivors: readonly Patient[]): Step[] {
  const { members } = c.look;
  const endpoint = best.view?.endpoint.text ?? best.clientUrls.join();
  const others = members
    .filter((member) => member.id !== best.id && member.name !== "" && member.role === "voter")
    .map((member) => c.machine(member));
  const fenced = members.filter((member) => member.state === "fenced" && !survivors.includes(member));
  return [
    { text: `${giveUp} Continue from ${best.label}, which holds the most. ${unlessFiles}` },
    ...[...survivors, ...fenced].map((one) => stop(c, one)),
    // A member of etcd tells only what it knows to be committed.
    ...(survivors.length < 2 || survivors.every(({ lastTerm }) => lastTerm > 0) ? [] : survivors).map((one) => ({
      text: `Read its last entry. If that of another survivor has a higher term or index than that of ${best.label}, continue from that one.`,
      command: `quorateutl doctor ${directoryOf(c.machine(one))}`,
      on: one.label,
    })),
    ...continueFrom(c.machine(best), others, (...words) => c.ctlAt(endpoint, ...words)),
  ];
}

const askAgain: Step = {
  text: "When the cluster has a leader, run doctor again. It tells how to replace the lost members.",
};

/** Returns how the members come back that `quorate recover` has removed. */
function returnSteps(c: Case, from: Patient, survivors: readonly Patient[]): Step[] {
  const { members } = c.look;
  if (usesStartLine(members))
    return [{ text: "Then start those machines, or new ones, with the usual line. They join by themselves." }];
  const lost = members.filter(
    ({ id, name, role }) => name !== "" && role === "voter" && survivors.every((one) => one.id !== id),
  );
  const ctl = (...words: string[]): string => c.ctlAt(from.view?.endpoint.text ?? from.clientUrls.join(), ...words);
  return lost.flatMap((one) => (one.isForeign ? addAgain(c.machine(one), ctl) : c.replacement(one)));
}

/** Undefined if a survivor runs etcd or an earlier release. */
function recoverSteps(c: Case, remedy: Remedy<Survivor>, holders: readonly Survivor[]): Step[] | undefined {
  const survivors = holders.filter(({ history }) => history === 0).map(({ row }) => row);
  const [[from], commands] = [survivors, survivors.map(recoverCommand)];
  if (!isRecoverable(remedy) || from === undefined || commands[0] === undefined || commands.includes(undefined))
    return undefined;
  return [
    { text: `${giveUp} ${unlessFiles}` },
    { text: "Continue with the running members. This shows its plan, and asks.", command: commands[0], on: from.label },
    ...(remedy.kind === "force" ? returnSteps(c, from, survivors) : [askAgain]),
  ];
}

function lastResortSteps(c: Case, remedy: Remedy<Survivor>, survivors: readonly Survivor[]): Step[] {
  const last = withoutMissing(remedy);
  const steps = recoverSteps(c, last, survivors);
  if (steps !== undefined) return steps;
  if (last.kind === "force")
    return forceSteps(
      c,
      last.from.row,
      survivors.map(({ row }) => row),
    );
  if (last.kind !== "trust-copy") return last.kind === "start" || survivors.length === 0 ? [] : [compareDirectories];
  return [
    { text: `${giveUp} The running members keep all that they hold. ${unlessFiles}` },
    ...last.trust.flatMap(({ row }) => [stop(c, row), trustStep(c.machine(row))]),
    askAgain,
  ];
}

function survivorText({ row, last, condition }: Survivor, at: number): string {
  const what = condition === "intact" ? "" : condition === "copy" ? ", a copy" : ", another history";
  const entry = last.term === 0 ? last.index : `${last.index} of term ${last.term}`;
  return `survivor ${at + 1}: ${row.label} (${row.role}${what}) holds entry ${entry}, revision ${row.view?.status?.header?.revision ?? row.revision}`;
}

/** A member that is cut off from the others still tells doctor what it holds. */
function asSeen(member: Patient): Patient {
  if (member.view?.status === undefined || (member.state !== "unreachable" && member.state !== "unstarted"))
    return member;
  return { ...member, state: "healthy", ...member.view.health?.members.find(({ id }) => id === member.id) };
}

const labelsOf = (some: readonly Patient[]): string => some.map(({ label }) => label).join(", ");

/** If names or certificates keep a quorum apart, a forced cluster would be the wrong remedy. */
function blockedQuorum(c: Case, voters: readonly Patient[], evidence: readonly string[]): Finding | undefined {
  const { status } = c.look;
  const causes = connectionFindings(c);
  const blocked = obstaclesIn(c.look).map(({ to }) => to);
  const usable = voters.filter(({ state }) => state !== "fenced");
  const possible = usable.filter((one) => isRunning(one) || blocked.includes(one));
  if (causes.length === 0 || possible.length < status.quorum) return undefined;
  // Some platforms remove the name of a member that has stopped.
  const unseen = usable.filter(isRunning).length >= status.quorum ? [] : usable.filter((one) => !isRunning(one));
  const otherwise = [
    { text: `Start ${labelsOf(unseen)} with the data.`, onlyIf: "they do not run" },
    { ...compareDirectories, onlyIf: "they are lost for good" },
  ];
  const first = `Follow the steps of the finding ${causes.map(({ code }) => code).join(" and ")}. Delete no data directory.`;
  return critical("no-quorum", "", {
    title: `${causes.map((cause) => cause.title).join(", ")}, and the cluster has no quorum`,
    evidence,
    steps: [{ text: first }, ...(unseen.length === 0 ? [] : otherwise)],
  });
}

export function lostQuorum(c: Case): Finding {
  const { members, status } = c.look;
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
  const title = "the cluster has no quorum, so it cannot write";
  const blocked = blockedQuorum(c, voters, evidence);
  if (blocked !== undefined) return blocked;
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
  const otherwise = lastResortSteps(c, remedy, survivors).map((step) => ({
    ...step,
    onlyIf: "they are lost for good",
  }));
  return critical("no-quorum", "", { title, evidence, steps: [...(absent.length === 0 ? [] : [back]), ...otherwise] });
}
