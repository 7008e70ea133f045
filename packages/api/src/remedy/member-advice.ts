/** Chooses what to do about one member that does not work. The status and doctor print the same verdict. */
import { durationText, hexId } from "@quorate/base";
import { upgradeAdvice } from "@quorate/base/release";
import { shellCommand } from "../advice.ts";
import { fenceOfRow } from "../fence.ts";
import type { MemberHealth } from "../gen/quorate.gen.ts";
import { voteWaitAdvice, waitsForVote } from "../vote-wait.ts";
import { dataDirWords, newMachineWords, podAt, usesQuorateStart } from "./machine.ts";
import { unitSteps, usesUnit } from "./new-machine.ts";
import type { OperatorAction, Advice, AdviceStep } from "./printer.ts";
import { writesAtRisk } from "./status-holders.ts";

type Rows = readonly MemberHealth[];

const when = (onlyIf: string, ...actions: OperatorAction[]): Advice => ({ onlyIf, actions });

export const compareDirectories: AdviceStep = {
  text: "Stop all members, and compare their data directories. This prints the next steps.",
  command: "quorateutl doctor DIR…",
};

/** Lets a member return as a new one. Only another member of Quorate can grant `--rejoin`. */
export function replacementOf(rows: Rows, { id }: MemberHealth): OperatorAction[] {
  return rows.some((one) => one.id !== id && !one.isForeign) ? ["replace"] : ["stop", "move-away", "remove", "add"];
}

const gone = "the machine is gone for good";

/** Returns a sentence about the new machine that waits to replace a member. Undefined if none does. */
export function successorText({ name, successor }: MemberHealth): string | undefined {
  if (successor === undefined) return undefined;
  const { peerUrls, replaceAfterMs } = successor;
  const start = `A new machine at ${peerUrls.join()} waits to replace it`;
  return replaceAfterMs === 0
    ? `${start}, and replace-after is never.`
    : `${start}, until ${name} has been silent for ${durationText(replaceAfterMs)} (replace-after).`;
}

/** Returns the steps that start a machine in the place of a lost voter. */
function successorActions(rows: Rows, { id, name, zone }: MemberHealth, working: Rows): OperatorAction[] {
  const isStart = usesQuorateStart(rows);
  // The unit does not run `quorate join`.
  if (usesUnit(rows) && !isStart) return ["remove", "add-to-unit"];
  const urls = working.flatMap(({ clientUrls }) => clientUrls);
  const [note, ...flags] = isStart
    ? ["Add the other flags of the members.", `--name=${name}`, ...dataDirWords(rows, name)]
    : ["Add the flags for TLS and --user if needed.", "--name", "NAME", "--replace", hexId(id)];
  const words = [...newMachineWords(rows, urls), ...flags, ...(zone === "" ? [] : [`--zone=${zone}`])];
  if (usesUnit(rows)) return unitSteps(words);
  const clause = `replace it by running this on a new machine${flags.includes("--data-dir") ? "" : ", with its --data-dir"}`;
  return [{ clause, note, run: shellCommand(...words) }];
}

/** Replaces a lost machine with a new one. A removal alone would leave the cluster smaller. */
function succession(rows: Rows, member: MemberHealth): Advice[] {
  if (member.successor !== undefined) return [when(gone, "end-wait")];
  if (member.role !== "voter") return [when(gone, "remove")];
  const hasSpare = rows.some(({ isSpare, isStandby, state }) => isSpare && !isStandby && state === "healthy");
  const removal = hasSpare
    ? "a spare should take its vote without the wait for replace-after"
    : "the cluster should stay smaller";
  // Kubernetes finds another machine for a pod.
  if (podAt(member.peerUrls) !== undefined) return [when(removal, "remove")];
  const working = rows.filter((one) => one.role === "voter" && one.state === "healthy");
  if (member.isForeign && working.every((one) => one.isForeign)) return [when(gone, "remove", "add-another")];
  const wait = "the new machine has another address, and should not wait for replace-after";
  const waits = usesQuorateStart(rows) && !hasSpare;
  return [
    when(gone, ...successorActions(rows, member, working)),
    when(waits ? `${wait}, or if ${removal}` : removal, "remove"),
  ];
}

function forFenced(rows: Rows, member: MemberHealth, hasQuorum: boolean): Advice[] {
  const kind = fenceOfRow(member)?.kind;
  if (kind === "outdated") return [{ text: upgradeAdvice }];
  if (kind === "copy")
    return [{ text: "Start the other members. It votes again by itself when enough of them have told it their logs." }];
  const atRisk = writesAtRisk(rows, member);
  const text = `${member.name || "It"} has keys, and the other members have none. Keep its data directory in place.`;
  if (atRisk === "all") return [{ text }, compareDirectories];
  const old = when("its old data still exists, for example on a volume that is not mounted", "start-old");
  const onlyIf = [
    ...(hasQuorum ? [] : ["its old data is lost and the quorum is back"]),
    ...(atRisk === "none" ? [] : [`its own writes up to revision ${member.revision} can be quarantined`]),
  ].join(", and ");
  const keep = atRisk === "none" ? [] : [{ ...compareDirectories, onlyIf: "its data is the one to keep" }];
  return [old, ...keep, when(onlyIf, ...replacementOf(rows, member))];
}

/** Empty for a state that needs no start and no change of members. Without a quorum, no such change works. */
export function memberAdvice(rows: Rows, member: MemberHealth, hasQuorum: boolean): Advice[] {
  const ways = (first: OperatorAction, ...changes: Advice[]): Advice[] => [
    { actions: [first] },
    ...(hasQuorum ? changes : []),
  ];
  if (member.state === "unstarted") return ways("first-start", when("it was added by mistake", "remove"));
  if (member.state === "crash-looping") return ways("read-log", when("it cannot be repaired", "remove"));
  if (member.state === "fenced") return forFenced(rows, member, hasQuorum);
  if (waitsForVote(member)) {
    const text = member.callError
      ? voteWaitAdvice(member)
      : `The leader gives it the vote when it answers at ${member.peerUrls.join()}. If that lasts, the leader's log says why.`;
    return [{ text }, ...(hasQuorum && member.role === "pending-voter" ? [when("that URL is wrong", "remove")] : [])];
  }
  if (member.state !== "unreachable") return [];
  // A member that exits at each start, as on a full disk, logs the cause and the cure.
  const repairs = ways(
    "restart",
    when("its data is lost", ...replacementOf(rows, member)),
    ...succession(rows, member),
  );
  return [{ actions: ["read-log"] }, ...repairs];
}
