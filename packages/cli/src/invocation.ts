/** What the commands for keys and for backups share: checks of their arguments, progress and errors. */
import type { LongTask } from "@quorate/backup";
import { escapeControls, plural } from "@quorate/base";
import { jsonText, KeysError, type ReadOptions } from "@quorate/keys";
import { CommandError, Exit, type Io } from "./io.ts";
import type { Declaring, Options } from "./pflag.ts";
import { ProgressBar } from "./progress.ts";

export interface FlagContext<Declared = never> {
  readonly io: Io;
  readonly options: Options<Declared>;
}

/** The context of a command whose flags with these names have the kind `string`. */
interface TextContext<Name extends string> {
  readonly options: Declaring<Name, string>;
}

export const badArgs = (message: string, advice?: string): CommandError =>
  new CommandError(Exit.badArgs, message, advice);

/** Formats a number of keys without thousands separators, because scripts read it. */
export const keyCountText = (count: number): string => `${count} ${plural(count, "key")}`;

export function throwWithAdvice(error: unknown): never {
  throw error instanceof KeysError ? new CommandError(Exit.error, escapeControls(error.message), error.advice) : error;
}

/** Returns the value of a flag, if given. Refuses an empty value, which may be an unset variable in a script. */
export function givenText<Name extends string>(
  { options }: TextContext<NoInfer<Name>>,
  name: Name,
): string | undefined {
  if (!options.given(name)) return undefined;
  if (options.get(name) === "") throw badArgs(`--${name} is empty`);
  return options.get(name);
}

/** Returns `--from`, if given. @param others flags of this command that need it too. */
export function givenBackup<Other extends string = never>(
  c: TextContext<"from" | "history" | "identity"> & TextContext<NoInfer<Other>>,
  ...others: readonly Other[]
): string | undefined {
  const from = givenText(c, "from");
  const unused = c.options.firstGiven("history", "identity") ?? c.options.firstGiven(...others);
  if (from === undefined && unused !== undefined) throw badArgs(`--${unused} needs --from`);
  return from;
}

export function expectArguments(args: readonly string[], ...names: readonly string[]): readonly string[] {
  if (args.length === names.length) return args;
  const advice = args.length > names.length ? "Put a value with spaces in quotation marks." : undefined;
  throw badArgs(`expected ${names.join(" and ") || "no argument"}, but got ${jsonText(args)}`, advice);
}

/** Returns `--write-out`. @throws CommandError unless it is `simple` or one of `others`. */
export function writeOutOf({ options }: TextContext<"write-out">, ...others: readonly string[]): string {
  const form = options.writeOut;
  const forms = ["simple", ...others];
  if (forms.includes(form)) return form;
  throw new CommandError(Exit.badFeature, "unsupported output format", `This command has: ${forms.join(", ")}.`);
}

export function givenRevision<Name extends string>(c: TextContext<NoInfer<Name>>, name: Name): number | undefined {
  const text = givenText(c, name);
  if (text === undefined) return undefined;
  // Names of segments have leading zeros, which must not mean an octal number.
  if (/^0*[1-9]\d*$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw badArgs(`--${name} must be a whole number of 1 or more, not ${JSON.stringify(text)}`);
}

/** Shows the progress of `use`. A first interrupt lets `use` clean up, and a second one ends the process. */
export async function withWork<Result>(
  io: Io,
  use: (work: LongTask, endLine: () => void) => Promise<Result>,
): Promise<Result> {
  const interrupt = new AbortController();
  const release = io.onInterrupt(() => {
    release();
    interrupt.abort();
  });
  let shown: { readonly step: string; readonly progress: ProgressBar } | undefined;
  const onProgress: LongTask["onProgress"] = (step, done, all, unit) => {
    if (shown?.step !== step)
      shown = { step, progress: new ProgressBar(io, step, unit === "items" ? String : undefined) };
    shown.progress.show(done, all);
  };
  try {
    return await use({ signal: interrupt.signal, onProgress }, () => shown?.progress.end());
  } catch (error) {
    if (!interrupt.signal.aborted || error instanceof CommandError || error instanceof KeysError) throw error;
    throw new CommandError(Exit.interrupted, "interrupted");
  } finally {
    shown?.progress.end();
    release();
  }
}

/** Returns the options for one step of the work that counts items. */
export const stepOf = ({ signal, onProgress }: LongTask, step: string): ReadOptions => ({
  signal,
  onProgress: (done, all) => onProgress(step, done, all, "items"),
});
