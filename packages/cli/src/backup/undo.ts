/** The command `undo`. */
import { keysInBackup } from "@quorate/backup";
import { escapeControls } from "@quorate/base";
import type { Client } from "@quorate/client";
import {
  allKeys,
  type Applied,
  applyUndo,
  isCompactedError,
  type RequestRange,
  keysDeletedAfter,
  type KeyPlan,
  planLines,
  planSummary,
  planUndo,
  rangesOfPrefixes,
  keyWord,
  rangesAround,
  type Selection,
  skipLine,
  type Skipped,
  StoppedError,
  type UndoPlan,
} from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import { confirm } from "../confirm.ts";
import { CommandError, Exit } from "../io.ts";
import {
  givenBackup,
  badArgs,
  expectArguments,
  writeOutOf,
  givenRevision,
  givenText,
  stepOf,
  withWork,
  keyCountText,
} from "../invocation.ts";
import { clusterLine, printAll } from "../keys/output.ts";
import { noteScan, scanCostFor } from "../keys/scanning.ts";
import { stoppedAdvice, undoCommand } from "../keys/way-back.ts";
import type { UndoContext } from "./flags.ts";
import { printRebuilt, restoreRequestOf, withTarget } from "./invocation.ts";
import { restartAdvice, skipAdvice } from "./undo-advice.ts";
import { leftBehindAdvice, namespaceLines, planOfNamespace } from "./undo-namespace.ts";
import { planOfRevisions } from "./undo-revisions.ts";
import { unconfirmedText, withoutRevision } from "./undo-search.ts";

function rangesOf({ options, args }: UndoContext): RequestRange[] {
  const isPrefix = options.given("prefix");
  const isAll = options.allKeys;
  if (isPrefix && isAll) throw badArgs("--prefix and --all-keys exclude each other");
  // The user may have put the prefix before the flag, as in `del app/ --prefix`.
  if (args.length > 0 && options.prefix.some((prefix) => prefix.startsWith("-")))
    throw badArgs("here, the prefix comes after its flag, as in: undo --prefix app/");
  expectArguments(args, ...(isPrefix || isAll ? [] : ["--prefix or one key"]));
  if (isAll) return [allKeys];
  const texts = isPrefix ? options.prefix : args;
  if (texts.includes(""))
    throw badArgs("the prefix or key is empty", "To undo the changes of all keys, use --all-keys.");
  const keys = texts.map((text) => textToBytes(text));
  return isPrefix ? rangesOfPrefixes(keys) : keys.map((key) => ({ key }));
}

async function planOf(c: UndoContext, client: Client, from: string | undefined): Promise<UndoPlan> {
  const { options, args } = c;
  if (options.given("revisions")) {
    const namesKeys = args.length > 0 || options.given("prefix") || options.allKeys;
    // Otherwise `--revisions 98 99` would look at the key 99, and report success.
    if (args.some((word) => /^[\d,-]+$/.test(word)))
      throw badArgs(
        "--revisions takes one list without spaces, such as 98,100-103",
        "For a key of digits, use --prefix.",
      );
    return await planOfRevisions(c, client, namesKeys ? rangesOf(c) : undefined);
  }
  const ranges = rangesOf(c);
  const request = restoreRequestOf(c);
  const lostAfter = givenRevision(c, "lost-after");
  const settings = {
    ranges,
    lostAfter,
    isDeletedOnly: c.options.deletedOnly,
    isForced: c.options.force,
    txnOpsMax: c.options.maxTxnOps,
  };
  if (lostAfter !== undefined && request.timeline === undefined)
    throw badArgs("--lost-after needs --history", "`quoratectl backup list` prints the whole command.");
  if (request.revision === undefined && request.atMs === undefined && lostAfter === undefined)
    throw await withoutRevision(c, client, ranges, "undo needs --revisions, --to-revision or --to-time");
  if (from !== undefined) {
    const found = await withTarget(c, from, (target, work) =>
      keysInBackup(client, target, { ...request, ranges, lostAfter }, work),
    );
    printRebuilt(c.io, request, found);
    if ((lostAfter ?? 0) > found.revision) throw badArgs(`--lost-after is above revision ${found.revision}`);
    const planWith = (deletedSince: Selection["deletedSince"], basis?: number): Promise<UndoPlan> =>
      planUndo(client, {
        ...settings,
        basis,
        deletedSince,
        isInBackup: found.isInBackup,
        past: { revision: found.revision, keys: found.keys.values() },
      });
    // Plan first without a search for deletions. This draft shows which keys need the search.
    const draft = await planWith({ keys: new Set(), isComplete: false });
    const missing = draft.skipped.filter(({ why }) => why === "mayBeDeleted").map(({ key }) => key);
    if (lostAfter === undefined || missing.length === 0) return draft;
    const cost = await scanCostFor(c, client, missing[0]);
    noteScan(c, cost);
    const since = Math.max(lostAfter, found.jumpedTo);
    const deletedSince = await keysDeletedAfter(client, rangesAround(missing, ranges), since, cost.silenceMs);
    const doubt = deletedSince.wasCompacted
      ? `The cluster has compacted revisions after ${lostAfter}, which may have had deletions. So missing keys are skipped.`
      : `${unconfirmedText(cost)} So missing keys are skipped. Repeat with a longer timeout.`;
    if (!deletedSince.isComplete)
      c.io.err(
        `Warning: ${doubt} ` +
          `To put back all missing keys, also deleted ones, replace --lost-after with \`--to-revision ${found.revision} --deleted-only\`.\n`,
      );
    return await planWith(deletedSince, draft.basis);
  }
  if (request.revision === undefined)
    throw await withoutRevision(
      c,
      client,
      ranges,
      "--to-time needs --from, because only a backup knows the times of revisions",
    );
  return await planUndo(client, { ...settings, past: request.revision }).catch((error: unknown) => {
    if (!isCompactedError(error)) throw error;
    const advice = "Add --from with the target of `quoratectl backup run`.";
    throw new CommandError(Exit.error, `the cluster has compacted revision ${request.revision}`, advice);
  });
}

/**
 * Returns the arguments that name the keys in the printed undo command. They are optional there, so a key that looks
 * like a flag or a revision is omitted.
 */
function scopeWords({ options, args }: UndoContext): string[] {
  const wordOf = (text: string): string => keyWord(textToBytes(text));
  if (options.given("prefix")) return options.prefix.map((text) => `--prefix ${wordOf(text)}`);
  return args.filter((text) => !/^[\d,-]/.test(text)).map(wordOf);
}

/** Tells whether a skipped key leaves the request unfinished. */
function isLeft({ options }: UndoContext, { why }: Skipped): boolean {
  // Locks come and go below a prefix, and are no part of its state.
  if (why === "isLock") return options.given("revisions");
  if (why === "replaced") return false;
  // With --deleted-only, the user has asked to leave the keys that exist.
  return why !== "createdAgain" || options.given("lost-after");
}

function nothingText({ options }: UndoContext, { skipped }: KeyPlan): string {
  const subject = `no ${skipped.length > 0 ? "other " : ""}key`;
  if (options.given("namespace")) return `no ${skipped.length > 0 ? "other " : ""}object of the namespace is missing`;
  if (options.given("revisions")) return `${subject} there still has a change of these revisions`;
  if (options.given("lost-after")) return `${subject} lacks a write`;
  return `${subject} ${options.deletedOnly ? "of that state is missing" : "there differs from that state"}`;
}

async function apply(c: UndoContext, client: Client, plan: UndoPlan): Promise<Applied> {
  try {
    return await withWork(c.io, (work) => applyUndo(client, plan, stepOf(work, "Writing transactions:")));
  } catch (error) {
    if (!(error instanceof StoppedError)) throw error;
    throw new CommandError(Exit.error, escapeControls(error.message), stoppedAdvice(c, scopeWords(c), error));
  }
}

export async function undo(c: UndoContext): Promise<number> {
  writeOutOf(c);
  if (c.options.maxTxnOps === 0) throw badArgs("--max-txn-ops must be at least 1");
  const from = givenBackup(c, "lost-after");
  const name = givenText(c, "namespace");
  const client = await c.client();
  const ofNamespace = name === undefined ? undefined : await planOfNamespace(c, client, name);
  const plan = ofNamespace ?? (await planOf(c, client, from));
  await printAll(c.io, ofNamespace === undefined ? planLines(plan) : namespaceLines(ofNamespace), "\n");
  await printAll(c.io, plan.warnings.map(escapeControls), "\n");
  // Print the cluster after the keys, so that a long plan does not push this line off the screen.
  c.io.err(`${clusterLine(c, plan.clusterId)}\n`);
  let left = plan.skipped.filter((one) => isLeft(c, one));
  if (plan.transactions.length === 0) {
    c.io.out(left.length > 0 ? "Nothing was undone.\n" : `Nothing to undo: ${nothingText(c, plan)}.\n`);
  } else {
    c.io.out(`\n${planSummary(plan)}\n`);
    await confirm(c);
    const { skipped, revisions } = await apply(c, client, plan);
    await printAll(c.io, skipped.map(skipLine), "\n");
    left = left.concat(skipped);
    c.io.out(
      `${left.length === 0 ? "Undone." : "The other keys are undone."} The state before this undo is revision ${plan.basis}.\n`,
    );
    const back = undoCommand(c, scopeWords(c), revisions);
    // The controllers of Kubernetes change the objects at once, so that undo would skip many.
    if (back !== undefined && name === undefined) c.io.out(`To go back: ${back}\n`);
    await printAll(c.io, restartAdvice(plan), "\n");
  }
  if (left.length === 0) return Exit.success;
  const isLost = left.some(({ why }) => why === "deletedAgain");
  const advice = [
    `The lines with \`skip\` ${isLost ? "or `gone` " : ""}name them, and say why.`,
    ...skipAdvice(left),
    ...(ofNamespace === undefined ? [] : leftBehindAdvice(c, ofNamespace)),
  ];
  throw new CommandError(
    Exit.incomplete,
    `skipped ${isLost ? "or lost " : ""}${keyCountText(left.length)}`,
    advice.join("\n"),
  );
}
