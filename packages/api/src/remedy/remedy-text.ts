/** A remedy in one sentence, for logs, refusals and the status. Doctor prints it as steps. */
import type { MemberHealth } from "../gen/quorate.gen.ts";
import type { DataCopy } from "./data-copy.ts";
import { recoverCommand, usesQuorateStart } from "./machine.ts";
import { forceFlags } from "./printer.ts";
import { type Remedy, remedyFor } from "./remedy.ts";
import { statusHolders } from "./status-holders.ts";

/** Returns what to do if no missing voter comes back. */
export const withoutMissing = <One extends DataCopy>(
  remedy: Remedy<One>,
): Exclude<Remedy<One>, { kind: "bring-back" }> => (remedy.kind === "bring-back" ? remedy.otherwise : remedy);

/** Tells whether `quorate recover` carries out a remedy. It does not continue from a disk that has replaced a lost one. */
export const isRecoverable = (remedy: Remedy): boolean =>
  remedy.kind === "trust-copy" || (remedy.kind === "force" && remedy.from.condition !== "replaced");

/**
 * Says what to do if no missing voter comes back, without a full stop. A member that does not run may still have files,
 * so doctor must see them.
 *
 * @param recover the command line of `quorate recover`, if the running members support it.
 * @param isStart the members run `quorate start`, which refuses a forced start.
 */
export function lastResortText<One extends DataCopy>(
  remedy: Remedy<One>,
  nameOf: (holder: One) => string,
  { recover, isStart }: { readonly recover?: string | undefined; readonly isStart?: boolean } = {},
): string {
  const last = withoutMissing(remedy);
  if (recover !== undefined && isRecoverable(last))
    return `run \`${recover}\`; if files of theirs are left, first give all directories to \`quorateutl doctor\``;
  if (last.kind === "trust-copy") return `restart ${last.trust.map(nameOf).join(" and ")} once with --trust-copy`;
  const compare = "stop all members, and compare their data directories with `quorateutl doctor`";
  if (last.kind !== "force" || isStart === true) return `${compare}, which prints the steps`;
  return `${compare}; unless another one holds more, copy that of ${nameOf(last.from)}, and start it once with \`${forceFlags}\``;
}

/** The same for a status. `quorate recover` does not work while a member of etcd runs. */
export function lastResortOf(rows: readonly MemberHealth[], nameOf: (row: MemberHealth) => string): string {
  const holders = statusHolders(rows);
  const running = holders.map(({ row }) => row);
  const recover = running.some(({ isForeign }) => isForeign) ? undefined : running.map(recoverCommand).find(Boolean);
  return lastResortText(remedyFor(holders), ({ row }) => nameOf(row), { recover, isStart: usesQuorateStart(rows) });
}
