/** `quorate recover --keep`. */
import { cleanSetting, escapeControls, hexId, noMember } from "@quorate/base";
import { type Choice, joinsByItself, keepBranch, type LeavingMember } from "@quorate/machine";
import { keysText, writesText } from "@quorate/member";
import { confirm } from "../confirm.ts";
import { CommandError, Exit } from "../io.ts";
import { columns } from "../print/table.ts";
import type { LifecycleContext, recoverOptions } from "./context.ts";
import { damageWarning } from "./damage-warning.ts";

function outcomeOf(member: LeavingMember, choice: Choice): string {
  if (joinsByItself(member, choice))
    return `QUARANTINES its files, and joins${member.url === undefined ? " when it returns" : ""}`;
  return member.handshake.branch.seedPeers === undefined ? "EXITS, and keeps its files" : "was removed, and stays OUT";
}

function rowsOf(choice: Choice): string[][] {
  const { kept, leaving, unseen, recovery } = choice;
  const isListed = (id: bigint): boolean => leaving.some(({ handshake }) => handshake.id === id);
  return [
    ...kept.map(({ handshake }) => [handshake.name, hexId(handshake.id), `revision ${handshake.revision}`, "goes on"]),
    ...(recovery?.missing ?? []).flatMap(({ name, id }) =>
      isListed(id) ? [] : [[name || "-", hexId(id), "unknown", "is EVICTED"]],
    ),
    ...leaving.map((one) => [
      one.handshake.name,
      hexId(one.handshake.id),
      `revision ${one.handshake.revision}`,
      outcomeOf(one, choice),
    ]),
    ...unseen.map(({ name, id }) => [
      name || "-",
      hexId(id),
      "unknown",
      "joins when it returns, unless it has further writes",
    ]),
  ];
}

/** Describes the divergent writes that will be dropped. Members with the same writes share a line. */
function droppedLines(leaving: readonly LeavingMember[]): string[] {
  const textOf = ({ divergentWrites }: LeavingMember): string =>
    divergentWrites === undefined
      ? "an unknown number of writes"
      : `${writesText(divergentWrites)}${keysText(divergentWrites)}`;
  return [...new Set(leaving.map(textOf))].map((text) => {
    const names = leaving.flatMap((one) => (textOf(one) === text ? one.handshake.name : []));
    return `DROPPED, only on the branch of ${names.sort().join(", ")}: ${text}`;
  });
}

const linesText = (lines: readonly (string | false)[]): string =>
  lines.map((line) => (line === false ? "" : `${escapeControls(line)}\n`)).join("");

export function keepPlanText(choice: Choice, member: string): string {
  const { leaving, divergentWrites, recovery, waiting } = choice;
  const table = columns([["NAME", "ID", "HOLDS", "PLAN"], ...rowsOf(choice).map((row) => row.map(escapeControls))]);
  const notes = linesText([
    divergentWrites !== undefined &&
      `Kept, only on the branch of ${member}: ${writesText(divergentWrites)}${keysText(divergentWrites)}`,
    ...droppedLines(leaving),
    damageWarning(waiting),
    leaving.some((one) => one.divergentWrites?.access !== divergentWrites?.access) &&
      `Warning: the branches may differ in users, roles, passwords or auth enable. Only those of ${member} stay, so check them afterwards.`,
    leaving.length > 0 && "Leases that only the other branch has end too.",
    leaving.length > 0 && "No file is deleted. `quorateutl salvage` reads the dropped writes from the old files.",
    leaving.some(
      ({ handshake, url }) => url !== undefined && !handshake.branch.isStopped && handshake.lead !== noMember,
    ) &&
      "Warning: the other branch still serves. The writes that it takes until this command stops it are dropped too.",
    recovery !== undefined && "The kept branch pauses while its revision jumps, and all watchers read again.",
  ]);
  return `This plan keeps the branch of ${escapeControls(member)}.\n\n${table}\n${notes}`;
}

export async function runKeep(c: LifecycleContext<typeof recoverOptions>): Promise<void> {
  const member = cleanSetting(c.options.keep);
  // An unset variable in a script must not start an ordinary recovery.
  if (member === "") throw new CommandError(Exit.error, "--keep is empty; name a member of the branch that goes on");
  const { revision, leaving } = await keepBranch(c.ports, {
    member,
    timeoutMs: c.options.timeout,
    agree: async (choice, isRepeated) => {
      c.io.out(`${isRepeated ? "\nThe branches have changed meanwhile. " : ""}${keepPlanText(choice, member)}`);
      await confirm(c);
    },
  });
  c.io.out(`\n${linesText([...droppedLines(leaving), `The branch of ${member} serves, at revision ${revision}.`])}`);
}
