/** Builds the commands that `import` and `undo` suggest, such as the command that reverts their writes. */
import { revisionSpansText, type StoppedError } from "@quorate/keys";
import { sameClusterCommand } from "../ctl/advice.ts";
import type { Context } from "../ctl/context.ts";
import { maxTxnOpsOption } from "../shared-options.ts";

/** Returns a command for the same cluster, user and size of transactions. */
export function printedCommand({ options, io }: Context, wordsWith: (flags: readonly string[]) => string[]): string {
  // `del` lacks this flag.
  const option = options.find(maxTxnOpsOption[0]);
  const size = option !== undefined && options.given(option) ? [`--${option.name} ${String(options.get(option))}`] : [];
  return sameClusterCommand(options, io.variables, (flags) => wordsWith([...size, ...flags]));
}

/**
 * Returns the command that takes some revisions back, or undefined if there are none.
 *
 * @param scope the words that name the keys, so that the undo reads no others.
 */
export function undoCommand(c: Context, scope: readonly string[], revisions: readonly number[]): string | undefined {
  if (revisions.length === 0) return undefined;
  return printedCommand(c, (flags) => ["undo", `--revisions ${revisionSpansText(revisions)}`, ...scope, ...flags]);
}

/** Says how to finish, and how to take back the part that was written. */
export function stoppedAdvice(c: Context, scope: readonly string[], error: StoppedError): string {
  const back = undoCommand(c, scope, error.revisions);
  const lines = [error.advice];
  if (back !== undefined)
    lines.push(`To go back: ${back}`, "Keep this line: the line of another run takes back only what that run writes.");
  if (error.mayHaveWrittenMore)
    lines.push(
      "The failed transaction may have been applied too. `quoratectl history` then shows its revision, which `undo --revisions` takes back.",
    );
  else if (back === undefined) lines.push("Nothing was changed.");
  return lines.join("\n");
}
