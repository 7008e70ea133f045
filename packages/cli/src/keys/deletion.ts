/** What `del` adds to etcdctl's command: a dry run, and the command that takes a deletion back. */
import { decodeKeyValue, type DeleteRangeRequest, type DeleteRangeResponse } from "@quorate/api";
import { keyText, keyWord } from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import type { Context, ContextWith } from "../ctl/context.ts";
import type { delOptions } from "../ctl/kv-requests.ts";
import { keyCountText } from "../invocation.ts";
import { undoCommand } from "./way-back.ts";

const keysShown = 20;

/** Names the keys on standard error, and returns the response that the deletion would get. */
export async function dryRunOfDeletion(
  c: Context,
  { prevKv = false, ...range }: Partial<DeleteRangeRequest>,
): Promise<DeleteRangeResponse> {
  const client = await c.client();
  const { header, count, kvs } = await client.range(prevKv ? range : { ...range, keysOnly: true, limit: keysShown });
  const lines = prevKv ? [] : kvs.map((row) => `  ${keyText(decodeKeyValue(row).key)}\n`);
  if (count > kvs.length) lines.push(`  and ${count - kvs.length} more; --prev-kv prints all with their values\n`);
  c.io.err(`Dry run: this would delete ${keyCountText(count)}. Nothing was changed.\n${lines.join("")}`);
  return { header, deleted: count, prevKvs: prevKv ? kvs : [] };
}

export function printUndoOfDeletion(c: ContextWith<typeof delOptions>, revision: number): void {
  const [key = ""] = c.args;
  const scope = c.options.prefix && key !== "" ? [`--prefix ${keyWord(textToBytes(key))}`] : [];
  c.io.err(`To go back, until the next compaction: ${undoCommand(c, scope, [revision])}\n`);
}
