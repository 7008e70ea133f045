import { statSync } from "node:fs";
import { alarmName, alarmsOfStatuses, AlarmType } from "@quorate/api";
import { escapeControls } from "@quorate/base";
import type { Client } from "@quorate/client";
import {
  type Applied,
  applyPlan,
  changesOf,
  checkImport,
  doublesPrefix,
  doublesSlash,
  importLines,
  type ImportPlan,
  type ImportRequest,
  KeyFileError,
  keyWord,
  lacksSlash,
  planImport,
  planSummary,
  readKeyFile,
  skipLine,
  StoppedError,
} from "@quorate/keys";
import { decodeText } from "@quorate/platform";
import { textToBytes } from "../byte-text.ts";
import { badArgs, expectArguments, stepOf, withWork, keyCountText } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import type { ImportContext } from "./flags.ts";
import { confirmImport, readInput, sourceText } from "./import-input.ts";
import { clusterLine, jsonWithList, printAll, slashWarning, wantsJson, withProgress } from "./output.ts";
import { printedCommand, stoppedAdvice, undoCommand } from "./way-back.ts";

/** The preview of a plan with more keys than this ends with a summary. */
const shortPlanKeys = 10;

function checkFlags({ options }: ImportContext, prefix: string): void {
  if (options.maxTxnOps === 0) throw badArgs("--max-txn-ops must be at least 1");
  // The prefix may be an unset variable in a script.
  const prunesAll = prefix === "" && options.prune;
  if (prunesAll && !options.allKeys)
    throw badArgs(
      "the prefix is empty, so --prune would delete all other keys of the cluster",
      "If you want that, add --all-keys.",
    );
  if (!prunesAll && options.allKeys) throw badArgs("--all-keys needs --prune and the empty prefix");
}

/** Refuses blank input that may come from a failed export, so that a script does not take it for a success. */
function checkNotBlank({ options }: ImportContext, path: string, bytes: Uint8Array): void {
  if (decodeText(bytes).trim() !== "") return;
  if (path !== "-" && !options.check && statSync(path).isFile()) return;
  const advice = "The command that wrote it may have failed. An export of no keys is `{}`.";
  throw new KeyFileError(undefined, "the input is empty", advice);
}

/** Reads the arguments and the file. It asks no member. */
async function requestOf(c: ImportContext): Promise<ImportRequest> {
  const { io, options } = c;
  const [prefix = "", path = ""] = expectArguments(c.args, "a prefix", "a file or -");
  checkFlags(c, prefix);
  return await readInput(c, path, async (bytes) => {
    const file = await readKeyFile(bytes, path);
    if (file.entries.length === 0) checkNotBlank(c, path, bytes);
    const request = {
      prefix: textToBytes(prefix),
      file,
      prunes: options.prune,
      txnOpsMax: options.maxTxnOps,
    };
    checkImport(request);
    const warnings = [
      ...file.warnings,
      ...(file.isPartial ? ["the file has only some keys of its range"] : []),
      ...(file.entries.length === 0 ? ["the file has no keys"] : []),
    ];
    for (const warning of warnings) io.err(`Warning: ${sourceText(path)}: ${warning}.\n`);
    return request;
  });
}

function* previewLines(c: ImportContext, plan: ImportPlan): Generator<string, void> {
  const { clusterId, transactions, basis, kept } = plan;
  yield clusterLine(c, clusterId);
  yield* importLines(plan);
  if (kept > 0) yield `Keeps ${keyCountText(kept)} that the file lacks. Only --prune deletes.`;
  if (transactions.length > 1 || (transactions[0]?.length ?? 0) > shortPlanKeys) yield planSummary(plan);
  // Print the revision now. A process that is killed between two transactions cannot print the undo command.
  if (transactions.length > 1) yield `The state before this import is revision ${basis}.`;
}

/** Returns this import with another prefix. It lacks --yes, so the user sees its cluster and its plan first. */
function importCommand(
  c: ImportContext,
  prefix: string,
  keptFlags: readonly ("prune" | "check" | "dry-run")[],
): string {
  const [, path = ""] = c.args;
  const words = [prefix === "" ? '""' : keyWord(textToBytes(prefix)), keyWord(textToBytes(path))];
  const modes = keptFlags.filter((name) => c.options.get(name)).map((name) => `--${name}`);
  const needsDashes = prefix.startsWith("-") || /^-./.test(path);
  return printedCommand(c, (flags) =>
    needsDashes ? ["import", ...modes, ...flags, "--", ...words] : ["import", ...words, ...modes, ...flags],
  );
}

/** Refuses a plan whose deletions come from a wrong prefix. */
function checkPrune(c: ImportContext, request: ImportRequest, plan: ImportPlan): void {
  const folder = `${c.args[0]}/`;
  // With the empty prefix, --prune would delete all other keys of the cluster.
  if (doublesPrefix(request, plan))
    throw badArgs(
      `all names in the file already begin with ${keyWord(request.prefix)}, so --prune would replace these keys by keys with the prefix twice`,
      `Nothing was changed. To prune, remove the prefix from the names. To import them as they are, and delete nothing: ${importCommand(c, "", ["check", "dry-run"])}`,
    );
  if (lacksSlash(request, plan))
    throw badArgs(
      `the prefix does not end with a slash, so --prune would delete the keys below ${keyWord(textToBytes(folder))}`,
      `Nothing was changed. To import into that folder: ${importCommand(c, folder, ["prune", "check", "dry-run"])}`,
    );
  if (doublesSlash(request, plan))
    throw badArgs(
      "names in the file begin with a slash, so --prune would replace keys by keys with two slashes",
      "Nothing was changed. Export the file again, with a slash at the end of its prefix.",
    );
}

/** Refuses a plan that an alarm would block, so that a dry run fails too. `NOSPACE` still allows deletions. */
async function checkAlarms(client: Client, { transactions }: ImportPlan): Promise<void> {
  if (transactions.length === 0) return;
  // Some versions of etcd tell their status only to root.
  const status = await client.status().catch(() => ({ errors: [] }));
  const puts = transactions.flat().some(({ wanted }) => wanted !== undefined);
  const blocking = alarmsOfStatuses([status]).find(({ alarm }) => puts || alarm === AlarmType.CORRUPT);
  if (blocking === undefined) return;
  const message = `the import would fail, because the alarm ${alarmName(blocking.alarm)} is active`;
  throw new CommandError(Exit.error, message, "`quoratectl doctor` prints the steps that end it.");
}

const undoScope = (prefix: Uint8Array): string[] => (prefix.length === 0 ? [] : [`--prefix ${keyWord(prefix)}`]);

async function askAndApply(c: ImportContext, client: Client, prefix: Uint8Array, plan: ImportPlan): Promise<Applied> {
  await confirmImport(c, c.args[1] ?? "");
  return await withWork(c.io, async (work) => {
    try {
      return await applyPlan(client, plan, "import", stepOf(work, "Writing transactions:"));
    } catch (error) {
      if (!(error instanceof StoppedError)) throw error;
      const failed = error.revisions.length > 0 || error.mayHaveWrittenMore ? Exit.incomplete : Exit.error;
      throw new CommandError(
        work.signal.aborted ? Exit.interrupted : failed,
        escapeControls(error.message),
        stoppedAdvice(c, undoScope(prefix), error),
      );
    }
  });
}

function reportJson(plan: ImportPlan, applied: Applied | undefined, undo: string | undefined): Iterable<string> {
  const { clusterId, basis: revision, transactions, kept } = plan;
  const skipped = [...plan.skipped, ...(applied?.skipped ?? [])].map(({ key, why }) => ({
    key: key.toBase64(),
    reason: why,
  }));
  const skippedKeys = new Set(skipped.map(({ key }) => key));
  const changes = changesOf(plan).filter(({ key }) => !skippedKeys.has(key.toBase64()));
  const fields = {
    clusterId,
    revision,
    transactions: transactions.length,
    isApplied: undo !== undefined,
    undo,
    kept,
    skipped,
  };
  return jsonWithList(fields, "changes", changes, ({ key, wanted, now }) => ({
    change: wanted === undefined ? "delete" : "put",
    key: key.toBase64(),
    value: wanted?.value.toBase64(),
    previousValue: now?.value.toBase64(),
  }));
}

function* resultLines(
  plan: ImportPlan,
  applied: Applied | undefined,
  undo: string | undefined,
): Generator<string, void> {
  yield* applied?.skipped.map(skipLine) ?? [];
  const skipped = plan.skipped.length + (applied?.skipped.length ?? 0);
  if (undo !== undefined) yield `${skipped === 0 ? "Imported." : "Imported the other keys."} To go back: ${undo}`;
  else if (plan.transactions.length + skipped === 0) yield "Nothing to import: no key differs from the file.";
  else yield "Nothing was changed.";
}

export async function importFile(c: ImportContext): Promise<number> {
  const { io, options } = c;
  const isJson = wantsJson(c);
  const request = await requestOf(c);
  const client = await c.client();
  const plan = await withProgress(io, "Comparing keys:", (progress) => planImport(client, request, progress));
  checkPrune(c, request, plan);
  const writes = plan.transactions.length > 0 && !options.check && !options.dryRun;
  if (!isJson) await printAll(io, previewLines(c, plan), "\n");
  else if (writes && !options.yes) for (const line of previewLines(c, plan)) io.err(`${line}\n`);
  const odd = plan.transactions.flat().find(({ key }) => slashWarning(request.prefix, key) !== undefined);
  if (odd !== undefined) io.err(slashWarning(request.prefix, odd.key) ?? "");

  const applied = writes ? await askAndApply(c, client, request.prefix, plan) : undefined;
  const undo = undoCommand(c, undoScope(request.prefix), applied?.revisions ?? []);
  await (isJson ? printAll(io, reportJson(plan, applied, undo)) : printAll(io, resultLines(plan, applied, undo), "\n"));

  const skipped = plan.skipped.length + (applied?.skipped.length ?? 0);
  const differing = plan.transactions.flat().length + skipped;
  if (options.check && differing > 0)
    throw new CommandError(Exit.error, `the cluster differs from the file in ${keyCountText(differing)}`);
  if (options.dryRun) await checkAlarms(client, plan);
  if (skipped === 0 || options.dryRun) return Exit.success;
  throw new CommandError(
    Exit.incomplete,
    `skipped ${keyCountText(skipped)}`,
    "The output names each one, and says why.",
  );
}
