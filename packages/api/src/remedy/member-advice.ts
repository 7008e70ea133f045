/** Chooses what to do about one member that does not work. The status and doctor print the same verdict. */
import { hexId } from "@quorate/base";
import { upgradeAdvice } from "@quorate/base/release";
import { shellCommand } from "../advice.ts";
import { fenceOfRow } from "../fence.ts";
import type { MemberHealth } from "../gen/quorate.gen.ts";
import { dataDirWords, newMachineWords, podAt, usesQuorateStart } from "./machine.ts";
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

/** Replaces a lost machine with a new one. A removal alone would leave the cluster smaller. */
function succession(rows: Rows, { id, name, role, zone, isForeign, peerUrls }: MemberHealth): Advice[] {
  const gone = "the machine is gone for good";
  if (role !== "voter") return [when(gone, "remove")];
  const shrink = when("the cluster should stay smaller", "remove");
  // Kubernetes finds another machine for a pod.
  if (podAt(peerUrls) !== undefined) return [shrink];
  const working = rows.filter((one) => one.role === "voter" && one.state === "healthy");
  if (isForeign && working.every((one) => one.isForeign)) return [when(gone, "remove", "add-another")];
  const urls = working.flatMap(({ clientUrls }) => clientUrls);
  const [note, ...flags] = usesQuorateStart(rows)
    ? ["Add the other flags of the members.", `--name=${name}`, ...dataDirWords(rows, name)]
    : ["Add the flags for TLS and --user if needed.", "--name", "NAME", "--replace", hexId(id)];
  const run = shellCommand(...newMachineWords(rows, urls), ...flags, ...(zone === "" ? [] : [`--zone=${zone}`]));
  const clause = `replace it by running this on a new machine${flags.includes("--data-dir") ? "" : ", with its --data-dir"}`;
  return [when(gone, { clause, note, run }), shrink];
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
  if (member.state !== "unreachable") return [];
  return ways("restart", when("its data is lost", ...replacementOf(rows, member)), ...succession(rows, member));
}
