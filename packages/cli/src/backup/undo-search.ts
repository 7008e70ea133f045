/** The search of an `undo` that has got no revision. It lists deletions, because `del` does not print its revision. */
import type { Client } from "@quorate/client";
import { findAuthors } from "@quorate/doctor";
import { allKeys, deletionsIn, lastDeletions, readKey, type RequestRange, type ScanCost } from "@quorate/keys";
import { badArgs } from "../invocation.ts";
import type { CommandError } from "../io.ts";
import { noteScan, scanCostFor } from "../keys/scanning.ts";
import type { UndoContext } from "./flags.ts";
import { withBackupPast } from "./invocation.ts";
import { burstsMax, suggestionLines } from "./undo-suggestions.ts";

const historyAdvice = "`quoratectl history KEY` lists the revisions of a key, and --revisions takes some back.";
const repeatAdvice = "Some may be the normal work of programs. Repeat the command with the flags below the mistake.";

export const unconfirmedText = ({ silenceMs }: ScanCost): string =>
  `The search may be incomplete: the member has not confirmed its end, and has sent nothing for at least ${silenceMs / 1000} s (--command-timeout).`;

async function searchCluster(c: UndoContext, client: Client, ranges: readonly RequestRange[]): Promise<string[]> {
  const [{ key, rangeEnd } = allKeys] = ranges;
  const cost = await scanCostFor(c, client, key);
  if (cost.warning !== undefined && rangeEnd === undefined && (await readKey(client, key, 0)) !== undefined)
    return [historyAdvice];
  noteScan(c, cost);
  const { deletions, first, isComplete } = await lastDeletions(client, ranges, cost.silenceMs);
  const revisions = deletions.map(({ begun }) => begun);
  const lines = suggestionLines(deletions, await findAuthors(client, await c.callerOptions(), revisions));
  if (lines.length > 0) {
    lines.unshift("The largest recent deletions there:");
    lines.push(repeatAdvice);
  } else if (isComplete) {
    lines.push(`No deletion was found there from revision ${first} on.`);
  }
  if (!isComplete) lines.push(unconfirmedText(cost));
  if (deletions.length === 0) lines.push(historyAdvice);
  return lines;
}

function searchBackup(c: UndoContext, client: Client, ranges: readonly RequestRange[]): Promise<string[]> {
  return withBackupPast(c, client, ranges[0]?.key, async (past) => {
    const first = past.first + 1;
    const lines = suggestionLines(await deletionsIn(past, { ranges, first, last: past.last }, burstsMax), new Map());
    if (lines.length === 0) return [`The backup has no deletion there from revision ${first} on.`];
    return ["The largest deletions there that the backup has:", ...lines, repeatAdvice];
  });
}

/** Returns the error for a missing revision. */
export async function withoutRevision(
  c: UndoContext,
  client: Client,
  ranges: readonly RequestRange[],
  message: string,
): Promise<CommandError> {
  const search = c.options.given("from") ? searchBackup : searchCluster;
  return badArgs(message, (await search(c, client, ranges)).join("\n"));
}
