/** What `import` and `auth import` share: their file and their question. */
import { errorText, escapeControls } from "@quorate/base";
import { fileBytesMax, KeyFileError } from "@quorate/keys";
import { confirm } from "../confirm.ts";
import type { Context, ContextWith } from "../ctl/context.ts";
import { CommandError, Exit } from "../io.ts";
import type { yesOption } from "../shared-options.ts";

export const sourceText = (path: string): string => escapeControls(path === "-" ? "standard input" : path);

/** Reads a file, or standard input for `-`. @throws CommandError */
export async function readInput<Result>(
  { io }: Context,
  path: string,
  parse: (bytes: Uint8Array) => Promise<Result>,
): Promise<Result> {
  let bytes: Uint8Array;
  try {
    bytes = await io.readBounded(path, fileBytesMax);
  } catch (error) {
    throw new CommandError(Exit.invalidInput, escapeControls(errorText(error)));
  }
  try {
    return await parse(bytes);
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
    const advice = ["Nothing was changed.", error.advice].join(" ").trim();
    throw new CommandError(Exit.invalidInput, `${sourceText(path)}: ${escapeControls(error.message)}`, advice);
  }
}

/** @throws CommandError unless the user agrees to the plan. */
export async function confirmImport(c: ContextWith<typeof yesOption>, path: string): Promise<void> {
  if (path === "-" && !c.options.yes) {
    const advice = "Nothing was changed. Standard input has the file, so it cannot answer. Add --yes.";
    throw new CommandError(Exit.error, "the plan was not confirmed", advice);
  }
  await confirm(c, "");
}
