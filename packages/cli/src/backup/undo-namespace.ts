/** The plan and the preview of `undo --namespace`. */
import { timeText } from "@quorate/backup";
import { bytesOfText, escapeControls, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import {
  clusterPast,
  findRoot,
  isCompactedError,
  isNamespaceName,
  jsonText,
  type KeyPast,
  keyText,
  type NamespacePlan,
  NoDeletionError,
  planNamespaceUndo,
  skipLine,
} from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import type { Context } from "../ctl/context.ts";
import { badArgs, givenText } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import { noteScan, scanCostFor } from "../keys/scanning.ts";
import { columnLines } from "../print/table.ts";
import { withBackupPast } from "./invocation.ts";

const otherForms = ["to-revision", "to-time", "lost-after"];
const backupAdvice = "Kubernetes compacts every five minutes. Add --from with the target of `quoratectl backup run`.";

function deletedOf({ options }: Context): number | undefined {
  if (!options.given("revisions")) return undefined;
  const text = options.strings("revisions").join();
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw badArgs(`with --namespace, --revisions takes the one revision that has deleted its key, not ${jsonText(text)}`);
}

function prefixOf({ options, args }: Context): string {
  const [prefix = "", ...more] = options.strings("prefix");
  if (args.length > 0) throw badArgs(`--namespace takes one name, and no key such as ${jsonText(args[0])}`);
  if (more.length > 0) throw badArgs("with --namespace, --prefix takes the one --etcd-prefix of the API server");
  return textOfBytes(textToBytes(prefix));
}

export async function planOfNamespace(c: Context, client: Client, name: string): Promise<NamespacePlan> {
  const other = otherForms.find((flag) => c.options.given(flag));
  if (other !== undefined) throw badArgs(`--namespace finds the deletion itself, so leave out --${other}`);
  if (!isNamespaceName(name))
    throw badArgs(`${jsonText(name)} is not the name of a namespace`, "A name has small letters, digits and hyphens.");
  const deleted = deletedOf(c);
  const root = await findRoot(client, prefixOf(c));
  const key = bytesOfText(root);
  const from = givenText(c, "from");
  const plan = (past: KeyPast): Promise<NamespacePlan> =>
    planNamespaceUndo(client, past, { root, name, deleted, txnOpsMax: c.options.number("max-txn-ops") });
  try {
    if (from !== undefined) return await withBackupPast(c, client, key, plan);
    const cost = await scanCostFor(c, client, key);
    noteScan(c, cost);
    return await plan(clusterPast(client, cost.silenceMs));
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
      `The search was below ${keyText(key)}. If the API server has another --etcd-prefix, give it to --prefix.`,
    ];
    throw new CommandError(Exit.error, error.message, advice.join("\n"));
  }
}

/** It shows no values, because a namespace has Secrets. */
export function* namespaceLines({
  marked,
  deletion,
  kinds,
  skipped,
  warnings,
}: NamespacePlan): Generator<string, void> {
  const time = deletion.atMs === undefined ? "" : `, at ${timeText(deletion.atMs)}`;
  yield `The deletion of ${keyText(deletion.kv.key)} began at revision ${marked}, and ended at ${deletion.kv.modRevision}${time}.`;
  if (kinds.length > 0)
    yield* columnLines([["KIND", "OBJECTS"], ...kinds.map(([kind, count]) => [escapeControls(kind), String(count)])]);
  yield* skipped.map(skipLine);
  yield* warnings.map(escapeControls);
}
