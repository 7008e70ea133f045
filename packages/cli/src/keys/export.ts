import { exportKeys, isCompactedError, rangeOfPrefix, readHead } from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import type { ContextWith } from "../ctl/context.ts";
import { expectArguments, givenRevision, keyCountText } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import type { exportOptions } from "./flags.ts";
import { slashWarning, wantsJson, withProgress } from "./output.ts";

export async function exportPrefix(c: ContextWith<typeof exportOptions>): Promise<number> {
  const { io } = c;
  const prefix = textToBytes(expectArguments(c.args, 'one prefix ("" for all keys)')[0] ?? "");
  // Only validate the output flags. The export is the same in both formats.
  wantsJson(c);
  const wanted = givenRevision(c, "rev");
  const client = await c.client();
  const { revision: newest } = await readHead(client, undefined, rangeOfPrefix(prefix).key);
  const revision = wanted ?? newest;
  if (revision > newest)
    throw new CommandError(Exit.error, `revision ${revision} is in the future: the cluster is at revision ${newest}`);
  let warning: string | undefined;
  const { keys, leased, isImportable } = await withProgress(io, "Exporting keys:", (progress) =>
    exportKeys(client, prefix, revision, {
      // On a terminal, the output itself shows the progress.
      ...(io.isOutputTerminal ? {} : progress),
      write: (bytes) => {
        io.out(bytes);
        return io.drained();
      },
      onKey: (key) => void (warning ??= slashWarning(prefix, key)),
    }),
  ).catch((error: unknown) => {
    // The error gets a line of its own.
    io.out("\n");
    if (!isCompactedError(error)) throw error;
    const advice = `The output is incomplete. ${wanted === undefined ? "Run the export again." : "Choose a later --rev, or leave it out."}`;
    throw new CommandError(Exit.error, `the cluster has compacted revision ${revision}`, advice);
  });
  if (warning !== undefined) io.err(warning);
  if (!isImportable) io.err("Warning: this file is above the size limit of import. Export narrower prefixes.\n");
  const leftOut = leased === 0 ? "" : ` Left out ${keyCountText(leased)} with a lease.`;
  io.err(`Exported ${keyCountText(keys)} at revision ${revision}.${leftOut}\n`);
  return Exit.success;
}
