/** The command `snapshot save`. */
import { KvError, type SnapshotResponse } from "@quorate/api";
import { type Disk, DiskError, type DiskFile, syncParent } from "@quorate/base";
import { checkedSnapshot, ClientError, Status } from "@quorate/client";
import { newPartPath } from "@quorate/platform/part-files";
import { hasOtherBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { diskText } from "../system-words.ts";
import { warnOfStrayCharacters } from "../pflag.ts";
import { ProgressBar } from "../progress.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { type Context, toCommandError } from "./context.ts";
import { getOptions, parseIsSerializable } from "./kv-requests.ts";

const rescueAdvice =
  "If this member is partitioned, ask another one. If the quorum is lost, add --consistency s to save the data that it has.";

/**
 * Writes the copy that a member sends to a file and checks its SHA-256.
 *
 * @returns the storage version of the member; empty before etcd 3.6.
 */
async function receive(
  messages: AsyncIterable<SnapshotResponse>,
  file: DiskFile,
  progress: ProgressBar,
): Promise<string> {
  let version = "";
  let written = 0;
  for await (const message of checkedSnapshot(messages)) {
    file.writeAt(message.blob, written);
    written += message.blob.length;
    version = message.version;
    progress.show(written, written + message.remainingBytes);
  }
  return version;
}

/** Saves a snapshot under a temporary name, and renames it when it is complete and durable. */
async function saveTo(
  c: Context,
  disk: Disk,
  path: string,
  request: { signal: AbortSignal; linearizable: boolean },
): Promise<string> {
  const part = await newPartPath(path);
  const client = await c.client();
  const progress = new ProgressBar(c.io, "Receiving");
  let file: DiskFile;
  try {
    file = disk.open(part, "createNew");
  } catch (error) {
    throw new CommandError(Exit.interrupted, `could not open ${part} (${diskText(error)})`);
  }
  try {
    const version = await receive(client.snapshot(request), file, progress);
    await file.sync();
    disk.rename(part, path);
    await syncParent(disk, path);
    return version;
  } catch (error) {
    disk.remove(part);
    throw error;
  } finally {
    progress.end();
    file.close();
  }
}

/** Returns a signal that fires at an interrupt, and after the timeout if there is one. */
export function deadlineOrInterrupt(
  c: Context,
  timeoutMs: number | undefined,
): { readonly signal: AbortSignal; readonly release: () => void } {
  const interrupt = new AbortController();
  const release = c.io.onInterrupt(() => interrupt.abort(new Error("interrupted")));
  const signals = [interrupt.signal];
  if (timeoutMs !== undefined) signals.push(AbortSignal.timeout(Math.max(0, Math.ceil(timeoutMs))));
  return { signal: AbortSignal.any(signals), release };
}

/** Tells whether a member without a quorum can cause this error. */
function maySignalNoQuorum(error: unknown, signal: AbortSignal): boolean {
  if (signal.aborted) return signal.reason instanceof DOMException;
  if (error instanceof KvError) return error.code === "noLeader" || error.code === "timeout";
  return error instanceof ClientError && error.status === Status.deadlineExceeded;
}

function toSaveError(error: unknown, signal: AbortSignal): CommandError {
  if (signal.aborted) {
    const isLate = signal.reason instanceof DOMException;
    return new CommandError(
      Exit.interrupted,
      isLate ? "context deadline exceeded" : "interrupted; no file was written",
    );
  }
  if (error instanceof ClientError && error.status === Status.dataLoss)
    return new CommandError(Exit.interrupted, error.message);
  if (error instanceof DiskError) return new CommandError(Exit.interrupted, diskText(error));
  return toCommandError(error, Exit.interrupted);
}

const save: CtlCommand = defineCommand({
  path: ["snapshot", "save"],
  usage: "<filename>",
  help: "Saves a copy of a member's database to a file",
  options: getOptions.filter((row) => row[0] === "consistency"),
  async run(c) {
    const [path, ...rest] = c.args;
    if (path === undefined || rest.length > 0) {
      throw new CommandError(Exit.badArgs, "snapshot save expects one argument");
    }
    // Node would write to a file with another name.
    if (hasOtherBytes(path)) throw new CommandError(Exit.badArgs, "the file name must be valid UTF-8");
    warnOfStrayCharacters("the file name", path, (text) => c.io.err(text));
    if (c.endpoints.length !== 1) {
      const list = c.endpoints.join(" ");
      throw new CommandError(
        Exit.interrupted,
        `snapshot must be requested to one selected node, not multiple [${list}]`,
      );
    }
    const linearizable = !parseIsSerializable(c.options.consistency);
    // A large database takes longer than the default timeout.
    const { signal, release } = deadlineOrInterrupt(c, c.options.given("command-timeout") ? c.timeoutMs : undefined);
    try {
      const disk = await c.io.openDisk();
      // The snapshot replaces the file at this path. For root, that could even be /dev/null.
      if ((disk.info(path)?.kind ?? "file") !== "file") {
        throw new CommandError(Exit.badArgs, `${path} exists and is not a regular file`);
      }
      const version = await saveTo(c, disk, path, { signal, linearizable });
      c.io.out(`Snapshot saved at ${path}\n`);
      if (version !== "") c.io.out(`Server version ${version}\n`);
      return Exit.success;
    } catch (error) {
      const failure = toSaveError(error, signal);
      if (!linearizable || !maySignalNoQuorum(error, signal)) throw failure;
      throw new CommandError(failure.exitCode, failure.message, `${failure.explanation ?? ""} ${rescueAdvice}`.trim());
    } finally {
      release();
    }
  },
});

export const snapshotCommands: readonly CtlCommand[] = [save];
