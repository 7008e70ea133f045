/** The plan and the preview of `undo --namespace`. */
import { shellWord } from "@quorate/api";
import { timeText } from "@quorate/backup";
import { bytesOfText, escapeControls, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import {
  allKeys,
  clusterPast,
  deletionLines,
  findRoot,
  isCompactedError,
  isNamespaceName,
  jsonText,
  type KeyPast,
  keyText,
  keyWord,
  type NamespacePlan,
  NoDeletionError,
  planNamespaceUndo,
  readableRanges,
  skipLine,
} from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import { userOfOptions } from "../ctl/user-of-options.ts";
import { badArgs, givenText } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import { noteScan, scanCostFor } from "../keys/scanning.ts";
import { printedCommand } from "../keys/way-back.ts";
import { columnLines } from "../print/table.ts";
import type { UndoContext } from "./flags.ts";
import { restoreRequestOf, withBackupPast } from "./invocation.ts";

const backupAdvice = "Kubernetes compacts every five minutes. Add --from with the target of `quoratectl backup run`.";

function deletedOf({ options }: UndoContext): number | undefined {
  if (!options.given("revisions")) return undefined;
  const text = options.revisions.join();
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw badArgs(`with --namespace, --revisions takes the one revision that has deleted its key, not ${jsonText(text)}`);
}

function prefixOf({ options, args }: UndoContext): string {
  const [prefix = "", ...more] = options.prefix;
  if (args.length > 0) throw badArgs(`--namespace takes one name, and no key such as ${jsonText(args[0])}`);
  if (more.length > 0) throw badArgs("with --namespace, --prefix takes the one --etcd-prefix of the API server");
  return textOfBytes(textToBytes(prefix));
}

export async function planOfNamespace(c: UndoContext, client: Client, name: string): Promise<NamespacePlan> {
  if (c.options.given("lost-after")) throw badArgs("--namespace and --lost-after exclude each other");
  const { revision, atMs } = restoreRequestOf(c);
  if (c.options.given("revisions") && (revision ?? atMs) !== undefined)
    throw badArgs("with --namespace, give either the deletion with --revisions, or a time");
  const from = givenText(c, "from");
  if (atMs !== undefined && from === undefined)
    throw badArgs(
      "--to-time needs --from, because only a backup knows the times of revisions",
      "Without a backup, use --to-revision.",
    );
  if (!isNamespaceName(name))
    throw badArgs(`${jsonText(name)} is not the name of a namespace`, "A name has small letters, digits and hyphens.");
  const deleted = deletedOf(c);
  const root = await findRoot(client, prefixOf(c));
  const key = bytesOfText(root);
  const readable = (await readableRanges(client, userOfOptions(await c.callerOptions()))) ?? [allKeys];
  const request = {
    root,
    name,
    deleted,
    readable,
    isForced: c.options.force,
    txnOpsMax: c.options.maxTxnOps,
  };
  const plan = (past: KeyPast, at = revision): Promise<NamespacePlan> =>
    planNamespaceUndo(client, past, { ...request, revision: at });
  try {
    if (from !== undefined)
      return await withBackupPast(c, client, key, async (past) => plan(past, atMs && (await past.revisionAt(atMs))));
    const cost = await scanCostFor(c, client, key);
    noteScan(c, cost);
    return await plan(clusterPast(client, cost.silenceMs, key));
  } catch (error) {
    if (isCompactedError(error) && from === undefined)
      throw new CommandError(
        Exit.error,
        `the cluster has compacted the objects of the namespace ${name}`,
        backupAdvice,
      );
    if (!(error instanceof NoDeletionError)) throw error;
    const advice = [
      from === undefined
        ? backupAdvice
        : "If the cluster was restored since, choose an earlier timeline with --history.",
      "If only objects in the namespace were deleted, add --to-time with a time before that.",
      `The search was below ${keyText(key)}. If the API server has another --etcd-prefix, give it to --prefix.`,
    ];
    throw new CommandError(Exit.error, error.message, advice.join("\n"));
  }
}

/** It shows no values, because a namespace has Secrets. */
export function* namespaceLines({ name, revision, deletions, kinds, skipped }: NamespacePlan): Generator<string, void> {
  const [deletion] = deletions;
  const time = deletion?.atMs === undefined ? "" : `, at ${timeText(deletion.atMs)}`;
  yield* deletionLines(deletions);
  yield deletion === undefined
    ? `These objects of the namespace ${name} existed at revision ${revision}, and are missing now.`
    : `The deletion of the namespace ${name} began at revision ${revision + 1}${time}, and ended at revision ${deletion.deleted}.`;
  if (kinds.length > 0)
    yield* columnLines([["KIND", "OBJECTS"], ...kinds.map(([kind, count]) => [escapeControls(kind), String(count)])]);
  yield* skipped.map(skipLine);
}

/** Returns the commands for the objects that this form of undo leaves behind. */
export function* leftBehindAdvice(
  c: UndoContext,
  { name, skipped, revision, earlierRevision }: NamespacePlan,
): Generator<string, void> {
  const given = (...names: ("from" | "history" | "identity")[]): string[] =>
    names.filter((flag) => c.options.given(flag)).map((flag) => `--${flag} ${shellWord(c.options.get(flag))}`);
  const command = (...words: string[]): string =>
    `  ${printedCommand(c, (flags) => ["undo", ...words, ...given("from", "history", "identity"), ...flags])}`;
  const prefixOption = (key: Uint8Array): string => `--prefix ${keyWord(key)}`;
  if (skipped.some(({ why }) => why === "deletedBefore")) {
    yield "If the deletions before the namespace were a mistake too, run this, or choose another state with --to-time:";
    yield command(
      `--namespace ${name}`,
      `--to-revision ${earlierRevision}`,
      ...c.options.prefix.map(textToBytes).map(prefixOption),
    );
  }
  const folders = skipped.flatMap(({ key, why }) =>
    why === "otherRoot" ? prefixOption(key.subarray(0, key.lastIndexOf(0x2f) + 1)) : [],
  );
  if (folders.length === 0) return;
  yield "To bring back the keys outside the prefix of the API server, run this:";
  yield command(...new Set(folders), `--to-revision ${revision}`, "--deleted-only");
}
