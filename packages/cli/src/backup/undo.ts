/** undo */
import { keysInBackup } from "@quorate/backup";
import type { Client } from "@quorate/client";
import {
  allKeys,
  applyPlan,
  isCompactedError,
  type RequestRange,
  keysDeletedAfter,
  lastDeletions,
  type KeyPlan,
  planLines,
  planSummary,
  planUndo,
  rangesOfPrefixes,
  readHead,
  skipLine,
} from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import { confirm } from "../confirm.ts";
import type { Context } from "../ctl/context.ts";
import { CommandError, Exit } from "../io.ts";
import {
  badArgs,
  expectArguments,
  writeOutOf,
  givenRevision,
  givenText,
  stepOf,
  withWork,
  keyCountText,
} from "../invocation.ts";
import { clusterLine } from "../keys/output.ts";
import { printRebuilt, restoreRequestOf, withTarget } from "./invocation.ts";

const unconfirmedText = ({ timeoutMs }: Context): string =>
  `The search may be incomplete: the member has not confirmed its end within ${timeoutMs / 1000} s (--command-timeout).`;

function rangesOf({ options, args }: Context): RequestRange[] {
  const isPrefix = options.given("prefix");
  const isAll = options.bool("all-keys");
  if (isPrefix && isAll) throw badArgs("--prefix and --all-keys exclude each other");
  // `del app/ --prefix` has this order.
  if (args.length > 0 && options.strings("prefix").some((prefix) => prefix.startsWith("-")))
    throw badArgs("here, the prefix comes after its flag, as in: undo --prefix app/");
  expectArguments(args, ...(isPrefix || isAll ? [] : ["--prefix or one key"]));
  if (isAll) return [allKeys];
  const texts = isPrefix ? options.strings("prefix") : args;
  if (texts.includes(""))
    throw badArgs("the prefix or key is empty", "To undo the changes of all keys, use --all-keys.");
  const keys = texts.map((text) => textToBytes(text));
  return isPrefix ? rangesOfPrefixes(keys) : keys.map((key) => ({ key }));
}

/** `del` does not print its revision, so the error helps to find it. */
async function withoutRevision(c: Context, client: Client, message: string): Promise<CommandError> {
  const { bursts, first, isComplete } = await lastDeletions(client, rangesOf(c), c.timeoutMs);
  const lines = bursts.map(
    ({ before, keys }) => `  --to-revision ${before} is just before the deletion of ${keyCountText(keys)}`,
  );
  if (lines.length > 0) {
    lines.unshift("The largest recent deletions there:");
    lines.push("With --deleted-only, the undo puts deleted keys back, and leaves all others as they are.");
  } else if (isComplete) {
    lines.push(`No deletion was found there from revision ${first} on.`);
  }
  if (!isComplete) lines.push(unconfirmedText(c));
  if (bursts.length === 0) lines.push("`quoratectl get KEY -w fields` shows the revision of a key's last write.");
  return badArgs(message, lines.join("\n"));
}

async function planOf(c: Context, client: Client): Promise<KeyPlan> {
  const ranges = rangesOf(c);
  const request = restoreRequestOf(c);
  const from = givenText(c, "from");
  const lostAfter = givenRevision(c, "lost-after");
  const settings = {
    ranges,
    lostAfter,
    isDeletedOnly: c.options.bool("deleted-only"),
    txnOpsMax: c.options.number("max-txn-ops"),
  };
  if (settings.txnOpsMax === 0) throw badArgs("--max-txn-ops must be at least 1");
  const unused =
    from === undefined ? ["history", "identity", "lost-after"].find((name) => c.options.given(name)) : undefined;
  if (unused !== undefined) throw badArgs(`--${unused} needs --from`);
  if (lostAfter !== undefined && request.timeline === undefined)
    throw badArgs("--lost-after needs --history", "`quoratectl backup list` prints the whole command.");
  if (request.revision === undefined && request.atMs === undefined && lostAfter === undefined)
    throw await withoutRevision(c, client, "undo needs --to-revision or --to-time");
  if (from !== undefined) {
    const found = await withTarget(c, from, (target, work) =>
      keysInBackup(client, target, { ...request, ranges, lostAfter }, work),
    );
    printRebuilt(c.io, request, found);
    if ((lostAfter ?? 0) > found.revision) throw badArgs(`--lost-after is above revision ${found.revision}`);
    const deletedSince =
      lostAfter === undefined
        ? undefined
        : await keysDeletedAfter(client, ranges, Math.max(lostAfter, found.jumpedTo), c.timeoutMs);
    const doubt =
      deletedSince?.wasCompacted === true
        ? `The cluster has compacted revisions after ${lostAfter}, which may have had deletions. So missing keys are skipped.`
        : `${unconfirmedText(c)} So missing keys are skipped. Repeat with a longer timeout.`;
    if (deletedSince?.isComplete === false)
      c.io.err(
        `Warning: ${doubt} ` +
          `To put back all missing keys, also deleted ones, replace --lost-after with \`--to-revision ${found.revision} --deleted-only\`.\n`,
      );
    return await planUndo(client, {
      ...settings,
      deletedSince,
      isInBackup: found.isInBackup,
      past: found.keys.values(),
    });
  }
  if (request.revision === undefined)
    throw await withoutRevision(
      c,
      client,
      "--to-time needs --from, because only a backup knows the times of revisions",
    );
  return await planUndo(client, { ...settings, past: request.revision }).catch((error: unknown) => {
    if (!isCompactedError(error)) throw error;
    const advice = "Add --from with the target of `quoratectl backup run`.";
    throw new CommandError(Exit.error, `the cluster has compacted revision ${request.revision}`, advice);
  });
}

export async function undo(c: Context): Promise<number> {
  writeOutOf(c);
  const client = await c.client();
  const plan = await planOf(c, client);
  const { clusterId } = await readHead(client, undefined, rangesOf(c)[0]?.key);
  for (const line of planLines(plan)) c.io.out(`${line}\n`);
  // After the keys, so that a long plan does not push it off the screen.
  c.io.err(`${clusterLine(c, clusterId)}\n`);
  // With --deleted-only, the user has asked to leave the keys that exist.
  let left = plan.skipped.filter(({ why }) => why !== "createdAgain" || c.options.given("lost-after")).length;
  if (plan.transactions.length === 0 && left > 0) {
    c.io.out("Nothing was undone.\n");
  } else if (plan.transactions.length === 0) {
    const state = c.options.bool("deleted-only") ? "of that state is missing" : "there differs from that state";
    c.io.out(
      `Nothing to undo: no ${plan.skipped.length > 0 ? "other " : ""}key ${c.options.given("lost-after") ? "lacks a write" : state}.\n`,
    );
  } else {
    c.io.out(`\n${planSummary(plan)}\n`);
    await confirm(c);
    const { skipped } = await withWork(c.io, (work) =>
      applyPlan(client, plan, "undo", stepOf(work, "Writing transactions:")),
    );
    for (const one of skipped) c.io.out(`${skipLine(one)}\n`);
    left += skipped.length;
    c.io.out(
      `${left === 0 ? "Undone." : "The other keys are undone."} The state before this undo is revision ${plan.basis}.\n`,
    );
  }
  if (left === 0) return Exit.success;
  throw new CommandError(
    Exit.incomplete,
    `skipped ${keyCountText(left)}`,
    "The lines with `skip` name them, and say why.",
  );
}
