/**
 * A member without `--data-dir` notes its directory, so that a start in another working directory can stop and name it:
 *
 * ```
 * ~/.local/state/quorate/<hash>    three lines: its --peers, the absolute path, and the name of the member
 * ```
 *
 * A stored note may lack the name. The directory then gives it, so that such a note stops a start too.
 */
import { createHash } from "node:crypto";
import { basename, join, resolve } from "node:path";
import { errorText, type Logger, utf8Decode, utf8Encode } from "@quorate/base";
import type { HostPort } from "@quorate/machine";
import { makeDurableFolder, NodeDisk, readBytes, stateHome, syncName } from "@quorate/platform";
import { isSameHost } from "./own-address.ts";

export interface DirectoryNote {
  readonly file: string;
  readonly path: string;
  readonly name: string;
  readonly modifiedMs: number;
}

interface CommandLine {
  readonly seedPeers: readonly HostPort[];
  readonly isNameDefault: boolean;
}

const disk = new NodeDisk();
const folder = (): string => join(stateHome(), "quorate");
const wordOf = ({ host, port }: HostPort): string => `${host}:${port}`;

export const isSameName = ({ isNameDefault }: CommandLine, a: string, b: string): boolean =>
  isNameDefault ? isSameHost(a, b) : a === b;

/** `noteDirectory` warns of a home that cannot be used. */
function orNone<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch {
    return [];
  }
}

/** Returns the notes of starts that had one of these seed peers, newest first. Other notes belong to other clusters. */
function readNotes({ seedPeers }: CommandLine): DirectoryNote[] {
  const read = (file: string): DirectoryNote[] => {
    const [words = "", path = "", name = ""] = utf8Decode(readBytes(file)).split("\n");
    if (path === "" || !seedPeers.some((one) => words.split(",").includes(wordOf(one)))) return [];
    const modifiedMs = disk.info(file)?.modifiedMs ?? 0;
    return [{ file, path, name: name || basename(path, ".etcd"), modifiedMs }];
  };
  return orNone(() => disk.list(folder()))
    .flatMap((name) => orNone(() => read(join(folder(), name))))
    .sort((a, b) => b.modifiedMs - a.modifiedMs);
}

/** Returns the note of the last start of each member, newest first. */
export const lastNotes = (commandLine: CommandLine): DirectoryNote[] =>
  readNotes(commandLine).filter(
    (note, _, all) => all.find(({ name }) => isSameName(commandLine, name, note.name)) === note,
  );

async function overwrite(path: string, bytes: Uint8Array): Promise<void> {
  using file = disk.open(path, "create");
  file.writeAt(bytes, 0);
  file.truncate(bytes.length);
  await file.sync();
  await syncName(path);
}

/**
 * Replaces the earlier notes of a member. With `--data-dir`, it writes nothing unless there are some.
 * Never rejects, because a member runs without its note.
 */
export async function noteDirectory(
  { dataDir, name }: { readonly dataDir: string; readonly name: string },
  commandLine: CommandLine & { readonly isDirectoryDefault: boolean },
  logger: Logger,
): Promise<void> {
  const path = resolve(dataDir);
  const earlier = readNotes(commandLine).filter((note) => isSameName(commandLine, note.name, name));
  if (earlier.length === 0 && !commandLine.isDirectoryDefault) return;
  try {
    await makeDurableFolder(folder());
    const bytes = utf8Encode(`${commandLine.seedPeers.map(wordOf).join()}\n${path}\n${name}\n`);
    const own = join(folder(), createHash("sha256").update(bytes).digest("hex").slice(0, 16));
    for (const target of earlier.length > 0 ? earlier.map(({ file }) => file) : [own]) await overwrite(target, bytes);
  } catch (error) {
    const advice = "set --data-dir, or always start in this working directory";
    logger.log("warn", "cannot note where the data directory is", {
      "data-dir": path,
      error: errorText(error),
      advice,
    });
  }
}
