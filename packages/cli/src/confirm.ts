import { CommandError, Exit, type Io } from "./io.ts";

/** Asks whether to apply the plan that was just printed, unless `--yes` is given. @throws CommandError */
export async function confirm(
  { io, options }: { readonly io: Io; readonly options: { readonly yes: boolean } },
  gap = "\n",
): Promise<void> {
  if (options.yes) return;
  io.err(`${gap}Apply this plan? [y/N] `);
  const answer = await io.readLine();
  if (/^y(es)?$/i.test(answer?.trim() ?? "")) return;
  io.err(answer === undefined ? "\n" : "");
  throw new CommandError(Exit.error, "the plan was not confirmed", "Nothing was changed. Answer y, or add --yes.");
}
