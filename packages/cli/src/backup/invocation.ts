/** What the commands for continuous backups share: their flags, targets and errors. */
import {
  BackupError,
  type BackupHistory,
  type BackupHistoryRequest,
  type BackupPast,
  historyInBackup,
  openTarget,
  parseTime,
  pastInBackup,
  type Rebuilt,
  type BackupTarget,
  timeText,
  type RestoreRequest,
  type LongTask,
} from "@quorate/backup";
import { CorruptError, errorText, escapeControls } from "@quorate/base";
import type { Client } from "@quorate/client";
import { readHead } from "@quorate/keys";
import { decodeText } from "@quorate/platform";
import { badArgs, type FlagContext, givenRevision, givenText, throwWithAdvice, withWork } from "../invocation.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import type { FromBackupContext, identityOption, PointOptions, timelineOption } from "./flags.ts";

export function throwExplained(error: unknown): never {
  if (error instanceof CorruptError) throw new CommandError(Exit.error, error.message);
  if (!(error instanceof BackupError)) throwWithAdvice(error);
  const lines = error.advice === undefined ? undefined : [...error.details, error.advice];
  throw new CommandError(Exit.error, escapeControls(error.message), lines?.map(escapeControls).join("\n"));
}

/** Parses a time for a command that does not handle the errors of backups. */
export function timeOfFlag(name: string, text: string): number {
  try {
    return parseTime(text, Date.now());
  } catch (error) {
    throw error instanceof BackupError ? badArgs(`--${name}: ${error.message}`, error.advice) : error;
  }
}

export function restoreRequestOf(c: FlagContext<PointOptions>): RestoreRequest {
  const revision = givenRevision(c, "to-revision");
  const time = givenText(c, "to-time");
  const timeline = givenText(c, "history");
  if (time === undefined) return { timeline, revision };
  if (revision !== undefined) throw badArgs("--to-revision and --to-time exclude each other");
  return { timeline, atMs: parseTime(time, Date.now()) };
}

function identitiesOf(c: FlagContext<typeof identityOption>): string | undefined {
  const path = givenText(c, "identity");
  if (path?.includes("AGE-SECRET-KEY-") === true) throw badArgs("--identity takes the name of a file, and not the key");
  try {
    return path && decodeText(c.io.readFile(path));
  } catch (error) {
    throw badArgs(`--identity: ${errorText(error)}`);
  }
}

/** Like `withWork`, with a target that is open for reading. */
export function withTarget<Result>(
  c: FlagContext<typeof identityOption>,
  name: string,
  use: (target: BackupTarget, work: LongTask) => Promise<Result>,
): Promise<Result> {
  const identities = identitiesOf(c);
  return withWork(c.io, async (work) =>
    use(await openTarget(name, c.io.variables, { identities, signal: work.signal }), work),
  );
}

/** Opens the backup in `--from`, and prints afterwards what it lacks. @param key one that the user may read. */
export async function withBackupPast<Result>(
  c: FromBackupContext,
  client: Client,
  key: Uint8Array | undefined,
  use: (past: BackupPast) => Promise<Result>,
): Promise<Result> {
  let past: BackupPast | undefined;
  try {
    return await withTarget(c, c.options.from, async (target, work) => {
      past = await pastInBackup(await readHead(client, work.signal, key), target, restoreRequestOf(c), work);
      return await use(past);
    });
  } finally {
    for (const warning of past?.warnings ?? []) c.io.err(`Warning: ${escapeControls(warning)}.\n`);
  }
}

/** For a command that does not handle the errors of backups. */
export async function searchHistory(
  c: FlagContext<typeof identityOption | typeof timelineOption>,
  from: string,
  request: Omit<BackupHistoryRequest, "timeline">,
): Promise<BackupHistory> {
  const timeline = givenText(c, "history");
  return await withTarget(c, from, (target, work) => historyInBackup(target, { ...request, timeline }, work)).catch(
    throwExplained,
  );
}

/** Prints the revision, the timeline and the time of a state that was rebuilt from a backup. */
export function printRebuilt(io: Io, request: RestoreRequest, { timeline, revision, atMs, warnings }: Rebuilt): void {
  const subject = request.atMs === undefined ? "This" : `The state of ${timeText(request.atMs)}`;
  io.out(`${subject} is revision ${revision} of timeline ${timeline.name}.\n`);
  io.out(`The agent has received it at ${timeText(atMs)}, by its own clock.\n`);
  for (const warning of warnings) io.err(`Warning: ${escapeControls(warning)}.\n`);
}
