/** What the commands for continuous backups share: their flags, progress and errors. */
import {
  BackupError,
  openTarget,
  parseTime,
  type Rebuilt,
  type BackupTarget,
  timeText,
  type RestoreRequest,
  type LongTask,
} from "@quorate/backup";
import { CorruptError, errorText, escapeControls } from "@quorate/base";
import { KeysError, type ReadOptions } from "@quorate/keys";
import { decodeText } from "@quorate/platform";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Options } from "../pflag.ts";
import { ProgressBar } from "../progress.ts";

export interface BackupInvocation {
  readonly io: Io;
  readonly options: Options;
}

export const badArgs = (message: string, advice?: string): CommandError =>
  new CommandError(Exit.badArgs, message, advice);

export function throwExplained(error: unknown): never {
  if (error instanceof CorruptError) throw new CommandError(Exit.error, error.message);
  if (error instanceof KeysError) throw new CommandError(Exit.error, escapeControls(error.message), error.advice);
  if (!(error instanceof BackupError)) throw error;
  const lines = error.advice === undefined ? undefined : [...error.details, error.advice];
  throw new CommandError(Exit.error, escapeControls(error.message), lines?.map(escapeControls).join("\n"));
}

/** An empty value is refused. An unset variable in a script must not choose the default. */
export function givenText({ options }: BackupInvocation, name: string): string | undefined {
  if (!options.given(name)) return undefined;
  if (options.string(name) === "") throw badArgs(`--${name} is empty`);
  return options.string(name);
}

export function expectArguments(args: readonly string[], ...names: readonly string[]): readonly string[] {
  if (args.length === names.length) return args;
  const advice =
    args.length > names.length ? 'Put a value with spaces in quotation marks, such as "10m ago".' : undefined;
  throw badArgs(`expected ${names.join(" and ") || "no argument"}, but got ${JSON.stringify(args)}`, advice);
}

/** Returns `--write-out`. @throws CommandError unless it is `simple` or one of `others`. */
export function backupFormOf({ options }: BackupInvocation, ...others: readonly string[]): string {
  const form = options.string("write-out");
  const forms = ["simple", ...others];
  if (forms.includes(form)) return form;
  throw new CommandError(Exit.badFeature, "unsupported output format", `This command has: ${forms.join(", ")}.`);
}

export function givenRevision(c: BackupInvocation, name: string): number | undefined {
  const text = givenText(c, name);
  if (text === undefined) return undefined;
  // Names of segments have leading zeros, which must not mean an octal number.
  if (/^0*[1-9]\d*$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw badArgs(`--${name} must be a whole number of 1 or more, not ${JSON.stringify(text)}`);
}

export function restoreRequestOf(c: BackupInvocation): RestoreRequest {
  const revision = givenRevision(c, "to-revision");
  const time = givenText(c, "to-time");
  const timeline = givenText(c, "history");
  if (time === undefined) return { timeline, revision };
  if (revision !== undefined) throw badArgs("--to-revision and --to-time exclude each other");
  return { timeline, atMs: parseTime(time, Date.now()) };
}

function identitiesOf(c: BackupInvocation): string | undefined {
  const path = givenText(c, "identity");
  if (path?.includes("AGE-SECRET-KEY-") === true) throw badArgs("--identity takes the name of a file, and not the key");
  try {
    return path && decodeText(c.io.readFile(path));
  } catch (error) {
    throw badArgs(`--identity: ${errorText(error)}`);
  }
}

/** Shows the progress of `use`. A first interrupt lets it clean up, and a second one ends the process. */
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
    if (!interrupt.signal.aborted || error instanceof BackupError || error instanceof KeysError) throw error;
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

/** Like `withWork`, with a target that is open for reading. */
export function withTarget<Result>(
  c: BackupInvocation,
  name: string,
  use: (target: BackupTarget, work: LongTask) => Promise<Result>,
): Promise<Result> {
  const identities = identitiesOf(c);
  return withWork(c.io, async (work) =>
    use(await openTarget(name, c.io.variables, { identities, signal: work.signal }), work),
  );
}

/** Tells which state was taken from a backup. */
export function printRebuilt(io: Io, request: RestoreRequest, { timeline, revision, atMs, warnings }: Rebuilt): void {
  const subject = request.atMs === undefined ? "This" : `The state of ${timeText(request.atMs)}`;
  io.out(`${subject} is revision ${revision} of timeline ${timeline.name}.\n`);
  io.out(`The agent has received it at ${timeText(atMs)}, by its own clock.\n`);
  for (const warning of warnings) io.err(`Warning: ${escapeControls(warning)}.\n`);
}
