/** undo */
import {
  allKeys,
  applyUndo,
  isCompactedError,
  type KeyRange,
  keysInBackup,
  lastDeletions,
  planLines,
  planSummary,
  planUndo,
  type UndoPlan,
} from "@quorate/backup";
import { type Client, prefixEnd } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { confirm } from "../confirm.ts";
import type { Context } from "../ctl/context.ts";
import { CommandError, Exit } from "../io.ts";
import { badArgs, expectArguments, formOf, givenText, printRebuilt, targetOf, wishOf, withWork } from "./invocation.ts";

function rangeOf({ options, args }: Context): KeyRange {
  const [isPrefix, isAll] = [options.given("prefix"), options.bool("all-keys")];
  if (isPrefix && isAll) throw badArgs("--prefix and --all-keys exclude each other");
  // `del app/ --prefix` has this order.
  if (args.length > 0 && options.string("prefix").startsWith("-"))
    throw badArgs("here, the prefix comes after its flag, as in: undo --prefix app/");
  const [text = options.string("prefix")] = expectArguments(
    args,
    ...(isPrefix || isAll ? [] : ["--prefix or one key"]),
  );
  if (isAll) return allKeys;
  if (text === "") throw badArgs("the prefix or key is empty", "To undo the changes of all keys, use --all-keys.");
  const key = textToBytes(text);
  return isPrefix ? { key, rangeEnd: prefixEnd(key) } : { key };
}

/** `del` does not print its revision, so the error helps to find it. */
async function withoutRevision(client: Client, range: KeyRange, message: string): Promise<CommandError> {
  const newest = [...(await lastDeletions(client, range))].reverse();
  const largest = newest.sort(([, a], [, b]) => b - a).slice(0, 5);
  const lines = largest.map(
    ([revision, keys]) =>
      `  --to-revision ${revision - 1} is just before the deletion of ${keys} ${keys === 1 ? "key" : "keys"}`,
  );
  const none =
    "No recent deletion was found there. `quoratectl get KEY -w fields` shows the revision of a key's last write.";
  return badArgs(message, lines.length === 0 ? none : ["The largest recent deletions there:", ...lines].join("\n"));
}

async function planOf(c: Context, client: Client): Promise<UndoPlan> {
  const [range, wish, from, txnOpsMax] = [rangeOf(c), wishOf(c), givenText(c, "from"), c.options.number("max-txn-ops")];
  if (txnOpsMax === 0) throw badArgs("--max-txn-ops must be at least 1");
  const unused = from === undefined ? ["history", "identity"].find((name) => c.options.given(name)) : undefined;
  if (unused !== undefined) throw badArgs(`--${unused} needs --from`);
  if (wish.revision === undefined && wish.atMs === undefined)
    throw await withoutRevision(client, range, "undo needs --to-revision or --to-time");
  if (from !== undefined) {
    const target = await targetOf(c, from);
    const found = await withWork(c.io, (work) => keysInBackup(client, target, { ...wish, range }, work));
    printRebuilt(c.io, wish, found);
    return await planUndo(client, { range, past: found.keys.values(), txnOpsMax });
  }
  if (wish.revision === undefined)
    throw await withoutRevision(
      client,
      range,
      "--to-time needs --from, because only a backup knows the times of revisions",
    );
  return await planUndo(client, { range, past: wish.revision, txnOpsMax }).catch((error: unknown) => {
    if (!isCompactedError(error)) throw error;
    const advice = "Add --from with the target of `quoratectl backup run`.";
    throw new CommandError(Exit.error, `the cluster has compacted revision ${wish.revision}`, advice);
  });
}

export async function undo(c: Context): Promise<number> {
  formOf(c);
  const client = await c.client();
  const plan = await planOf(c, client);
  for (const line of planLines(plan)) c.io.out(`${line}\n`);
  if (plan.transactions.length === 0) {
    c.io.out(`Nothing to undo: no ${plan.skipped.length > 0 ? "other " : ""}key there differs from that state.\n`);
    return Exit.success;
  }
  c.io.out(`\n${planSummary(plan)}\n`);
  await confirm(c);
  await withWork(c.io, (work) => applyUndo(client, plan, work));
  c.io.out(`Undone. The state before this undo is revision ${plan.basis}.\n`);
  return Exit.success;
}
