/** The plan of `undo --revisions`. */
import type { Client } from "@quorate/client";
import {
  allKeys,
  isCompactedError,
  jsonText,
  parseRevisionSpans,
  planRevert,
  planRevertFrom,
  readableRanges,
  type RequestRange,
  scanCostOf,
  type UndoPlan,
} from "@quorate/keys";
import { userOfOptions } from "../ctl/user-of-options.ts";
import { badArgs } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import type { UndoContext } from "./flags.ts";
import { withBackupPast } from "./invocation.ts";

async function ownRanges(c: UndoContext, client: Client): Promise<RequestRange[]> {
  const ranges = await readableRanges(client, userOfOptions(await c.callerOptions()));
  if (ranges !== undefined) c.io.err("Note: the undo covers only the keys that this user may read.\n");
  return ranges ?? [allKeys];
}

/** @param named undefined if the command line names no keys. */
export async function planOfRevisions(
  c: UndoContext,
  client: Client,
  named: readonly RequestRange[] | undefined,
): Promise<UndoPlan> {
  const other = c.options.firstGiven("to-revision", "to-time", "lost-after", "deleted-only");
  if (other !== undefined) throw badArgs(`--revisions and --${other} exclude each other`);
  const text = c.options.revisions.join();
  const spans = parseRevisionSpans(text);
  if (spans === undefined) throw badArgs(`--revisions must be a list such as 98,100-103, not ${jsonText(text)}`);
  const ranges = named ?? (await ownRanges(c, client));
  const request = { ranges, spans, isForced: c.options.force, txnOpsMax: c.options.maxTxnOps };
  if (c.options.given("from"))
    return await withBackupPast(c, client, ranges[0]?.key, (past) => planRevertFrom(client, past, past.last, request));
  const cost = await scanCostOf(client, ranges[0]?.key);
  try {
    const plan = await planRevert(client, { ...request, cost, silenceMs: c.timeoutMs });
    if (plan.doubt !== undefined) c.io.err(`Warning: ${plan.doubt}\n`);
    return plan;
  } catch (error) {
    if (!isCompactedError(error)) throw error;
    const first = spans[0]?.first ?? 1;
    throw new CommandError(
      Exit.error,
      `the cluster has compacted the values from before revision ${first}`,
      "Nothing was changed. Add --from with the target of `quoratectl backup run`.",
    );
  }
}
