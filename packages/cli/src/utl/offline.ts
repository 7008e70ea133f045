/** Runs `salvage`, `hashkv`, `defrag` and `migrate`. */
import { createHash } from "node:crypto";
import { BackendLockedError, NoSpaceError } from "@quorate/backend";
import { CorruptError, DiskError, silentLogger } from "@quorate/base";
import {
  defragmentFile,
  hashOfFile,
  migrateStorage,
  MigrationError,
  type OfflinePorts,
  RestoreError,
  salvageBackup,
} from "@quorate/datadir";
import { NodeClock } from "@quorate/platform";
import { parseVersion, UnsupportedEntryError, type SemanticVersion } from "@quorate/state";
import { WalCorruptError, WalError } from "@quorate/wal";
import { CommandError, Exit } from "../io.ts";
import { asciiTable } from "../print/table.ts";
import { diskText } from "../system-words.ts";
import { consoleLogger } from "./console-logger.ts";
import { formOf, requireFile, soleArgument, type UtlContext } from "./context.ts";
import type { dataDirOption, hashOptions, migrateOptions, salvageOptions } from "./flags.ts";

function portsOf(c: UtlContext): OfflinePorts {
  const timeoutMs = c.options.timeout;
  return {
    disk: c.disk,
    clock: new NodeClock(),
    logger: consoleLogger(c.io),
    lockWaitMs: timeoutMs > 0 ? timeoutMs : Number.POSITIVE_INFINITY,
  };
}

function toCommandError(error: unknown): unknown {
  if (error instanceof BackendLockedError) {
    return new CommandError(Exit.error, error.message, "Stop the member that uses it, and try again.");
  }
  if (error instanceof DiskError) return new CommandError(Exit.error, diskText(error));
  const kinds = [
    CorruptError,
    MigrationError,
    NoSpaceError,
    RestoreError,
    UnsupportedEntryError,
    WalError,
    WalCorruptError,
  ];
  const isExpected = kinds.some((kind) => error instanceof kind);
  return isExpected ? new CommandError(Exit.error, (error as Error).message) : error;
}

/** Runs `salvage`. */
export async function runSalvage(c: UtlContext<typeof salvageOptions>): Promise<number> {
  const backupPath = soleArgument(c, "salvage requires exactly one argument: the name of the new backup");
  const [databasePath, walDir] = [c.options.database || undefined, c.options.walDir || undefined];
  if (databasePath === undefined && walDir === undefined) {
    const advice = "`quorateutl doctor DIR` prints the command for a data directory.";
    throw new CommandError(Exit.badArgs, "salvage needs --database, --wal-dir or both", advice);
  }
  if (databasePath !== undefined) requireFile(c, databasePath);
  const ports = { ...portsOf(c), logger: silentLogger, sha256: () => createHash("sha256") };
  const found = await salvageBackup({ databasePath, walDir, backupPath }, ports).catch((error: unknown) => {
    throw toCommandError(error);
  });
  c.io.out(`Saved revision ${found.revision} to ${backupPath}. Entries taken from the WAL: ${found.replayed}.\n`);
  if (found.isRestoredAgain) {
    c.io.err(
      "Warning: the WAL began with another restore than the database. The result is right only if both had the same " +
        "backup and the same revision.\n",
    );
  }
  if (found.stranded > 0) {
    c.io.err(
      `Warning: entry ${found.index + 1} is missing, so ${found.stranded} later entries of the WAL were not applied. ` +
        "A newer backup or the database of another member may close the gap; pass it as --database.\n",
    );
  }
  return Exit.success;
}

/** Runs `hashkv`. */
export async function runHashKv(c: UtlContext<typeof hashOptions>): Promise<number> {
  const form = formOf(c);
  const [path, ...rest] = c.args;
  if (path === undefined || rest.length > 0) {
    throw new CommandError(Exit.error, `accepts 1 arg(s), received ${c.args.length}`);
  }
  if (form === "protobuf") throw new CommandError(Exit.badFeature, "protobuf not supported as output format");
  requireFile(c, path);
  const ports = { ...portsOf(c), logger: c.io.isTerminal ? consoleLogger(c.io) : silentLogger };
  const found = await hashOfFile(path, c.options.rev, ports).catch((error: unknown) => {
    throw toCommandError(error);
  });
  if (found === "compacted") throw new CommandError(Exit.error, "mvcc: required revision has been compacted");
  if (found === "future") throw new CommandError(Exit.error, "mvcc: required revision is a future revision");
  const { hash, revision, compactRevision } = found;
  if (form === "simple") c.io.out(`${hash}, ${revision}, ${compactRevision}\n`);
  else if (form === "json") {
    c.io.out(`{"hash":${hash},"hashRevision":${revision},"compactRevision":${compactRevision}}\n`);
  } else if (form === "fields") {
    c.io.out(`"Hash" : ${hash}\n"Hash revision" : ${revision}\n"Compact revision" : ${compactRevision}\n`);
  } else {
    const row = [String(hash), String(revision), String(compactRevision)];
    c.io.out(asciiTable(["hash", "hash revision", "compact revision"], [row]));
  }
  return Exit.success;
}

/** Runs `defrag`. */
export async function runDefrag(c: UtlContext<typeof dataDirOption>): Promise<number> {
  const dataDir = c.options.dataDir;
  const path = `${dataDir}/member/snap/db`;
  try {
    requireFile(c, path);
    await defragmentFile(path, portsOf(c));
    return Exit.success;
  } catch (error) {
    const known = toCommandError(error);
    if (!(known instanceof CommandError)) throw known;
    const text = `Failed to defragment etcd data[${dataDir}] (${known.message})`;
    throw new CommandError(Exit.error, text, known.explanation);
  }
}

/** Parses `--target-version`. @throws CommandError */
function targetVersion(text: string): SemanticVersion {
  const version = /^\d+\.\d+$/.test(text) ? parseVersion(`${text}.0`) : undefined;
  if (version === undefined) {
    throw new CommandError(Exit.badArgs, `wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`);
  }
  if (version.major < 3 || (version.major === 3 && version.minor < 5)) {
    throw new CommandError(Exit.badArgs, `target version ${JSON.stringify(text)} not supported. Minimal "3.5"`);
  }
  return version;
}

/** Runs `migrate`. */
export async function runMigrate(c: UtlContext<typeof dataDirOption | typeof migrateOptions>): Promise<number> {
  const { options } = c;
  const text = options.targetVersion;
  const target = targetVersion(text);
  const dataDir = options.dataDir;
  requireFile(c, `${dataDir}/member/snap/db`);
  const ports = portsOf(c);
  try {
    const isChanged = await migrateStorage(dataDir, target, options.force, ports);
    if (!isChanged) ports.logger.log("info", "storage version up-to-date", { "storage-version": text });
    return Exit.success;
  } catch (error) {
    throw toCommandError(error);
  }
}
