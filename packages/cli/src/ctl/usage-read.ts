/** Reads the usage for the commands usage and doctor. */
import { BackendLockedError } from "@quorate/backend";
import { CorruptError, DiskError } from "@quorate/base";
import { type DatabaseUsage, NoUsageError, type UsageQuery, usageOfCluster, usageOfFile } from "@quorate/doctor";
import { KeysError } from "@quorate/keys";
import { CommandError, Exit } from "../io.ts";
import { withSeekable } from "../piped-database.ts";
import { ProgressBar } from "../progress.ts";
import { requireFile } from "../utl/context.ts";
import { type Context, toCommandError } from "./context.ts";
import { deadlineOrInterrupt } from "./snapshot.ts";

interface Request extends UsageQuery {
  /** The database file to read. Without a file, the usage comes from the cluster. */
  readonly file?: string | undefined;
  readonly timeoutMs: number | undefined;
}

function toUsageError(error: unknown, { aborted, reason }: AbortSignal): Error {
  if (aborted)
    return new CommandError(
      Exit.interrupted,
      reason instanceof DOMException ? "context deadline exceeded" : "interrupted",
    );
  if (error instanceof BackendLockedError)
    return new CommandError(Exit.error, "a running member uses this file", "Ask the member with `quoratectl usage`.");
  if (error instanceof KeysError) return new CommandError(Exit.error, error.message, error.advice);
  if (error instanceof NoUsageError || error instanceof CorruptError)
    return new CommandError(Exit.error, error.message);
  return error instanceof DiskError ? error : toCommandError(error);
}

export async function readUsage(c: Context, { file, timeoutMs, ...query }: Request): Promise<DatabaseUsage> {
  const disk = await c.io.openDisk();
  if (file !== undefined && disk.info(file) === undefined)
    throw new CommandError(Exit.error, `stat ${file}: no such file or directory`, "To choose keys, use --prefix.");
  if (file !== undefined) requireFile({ disk }, file);
  const source = file ?? (await c.client());
  const progress = new ProgressBar(c.io, "Reading a snapshot:");
  const { signal, release } = deadlineOrInterrupt(c, timeoutMs);
  const options = { ...query, disk, signal, onReceived: progress.show.bind(progress) };
  try {
    return await (typeof source === "string"
      ? withSeekable(c.io, source, (path) => usageOfFile(path, options))
      : usageOfCluster(source, options));
  } catch (error) {
    throw toUsageError(error, signal);
  } finally {
    progress.end();
    release();
  }
}
