/**
 * A run as text. Each line has one step, and its comment shows what the step has changed. A log is given by the terms of
 * its entries.
 *
 * ```
 *   m1 proposes remove m3          # m1 leader in term 2, log 1 2 2, commit 2, voters m1 m2 m3
 *   m2 gets the append of m1       # The answer is lost.
 *   m2 answers the append of m1    # The answer arrives.
 * ```
 */
import { votersText } from "../model/changes.ts";
import type { ExploredMember } from "../model/explored-member.ts";
import { type Move, type Packet, packetName } from "../model/inputs.ts";
import type { Scope } from "../model/scope.ts";
import { InputKeeper } from "./keepers.ts";
import { type ClusterStep, ClusterSteps } from "./steps.ts";

const packetText = (packet: Packet): string =>
  `the ${packet.isLate === true ? "late " : ""}${packetName(packet)} of m${packet.from}`;

function moveText(name: string, move: Move): string {
  switch (move.kind) {
    case "campaign":
      return `${name} campaigns`;
    case "put":
      return `${name} takes a put`;
    case "change":
      return `${name} proposes ${move.text}`;
    case "apply":
      return `${name} applies a change`;
    case "compact":
      return `${name} compacts its log`;
    case "stall":
      return `${name} stops syncing`;
    case "sync":
      return `${name} syncs`;
    case "crash":
      return `${name} restarts with commit ${move.commit}${move.kept > 0 ? ` and ${move.kept} of its unsynced records` : ""}`;
    case "loseDisk":
      return `${name} is ${move.loss}`;
    case "delay":
      return `the network delays ${packetText(move.request)} to m${move.request.to}`;
    case "delayAnswer":
      return `the network delays the next answer of ${name}`;
  }
}

export function clusterStepText({ at, input, isAnswered }: ClusterStep): string {
  if (!("to" in input)) return moveText(`m${at + 1}`, input);
  return `m${input.to} ${isAnswered ? "answers" : "gets"} ${packetText(input)}`;
}

function memberText({ host: { raw, log }, returned }: ExploredMember): string {
  const role = returned?.isFenced === true ? "fenced" : raw.role;
  const terms = [1, ...log.map(({ term }) => term)].join(" ");
  return `m${raw.id} ${role} in term ${raw.term}, log ${terms}, commit ${raw.commit}, voters ${votersText(raw.status().config)}`;
}

export function storyOfRun(steps: ClusterSteps, run: readonly ClusterStep[]): string[] {
  const textsIn = (row: readonly number[]): string[] => steps.membersIn(row).map(memberText);
  const width = Math.max(...run.map((step) => clusterStepText(step).length));
  return run.map((step, at) => {
    const before = textsIn(run[at - 1]?.next ?? steps.first);
    const changed = textsIn(step.next).filter((text, position) => text !== before[position]);
    return changed.length === 0
      ? clusterStepText(step)
      : `${clusterStepText(step).padEnd(width)}  # ${changed.join("; ")}`;
  });
}

export type ReplayResult =
  | { readonly kind: "safe" }
  | { readonly kind: "fault"; readonly fault: string }
  /** The code does not send that request or answer, or the step leaves the scope. */
  | { readonly kind: "impossible"; readonly step: string };

/** Returns the steps of a story, without comments and empty lines. */
export const linesOfStory = (story: string): string[] =>
  story.split("\n").flatMap((line) => line.replace(/#.*/, "").trim() || []);

/** Runs a story on the unchanged code, and then lets each quorum go on. */
export function replayStory(scope: Scope, story: string): ReplayResult {
  const steps = new ClusterSteps(scope, new InputKeeper(scope));
  let row = steps.first;
  for (const line of linesOfStory(story)) {
    const step = steps.from(row).find((one) => clusterStepText(one) === line);
    if (step === undefined) return { kind: "impossible", step: line };
    row = step.next;
    if (steps.faultIn(row) !== undefined) break;
  }
  const fault = steps.faultIn(row) ?? steps.stuckQuorumIn(row);
  return fault === undefined ? { kind: "safe" } : { kind: "fault", fault };
}
