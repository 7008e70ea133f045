/**
 * A start without `--data-dir` notes its directory, so that a start in another working directory finds it:
 *
 * ```
 * ~/.local/state/quorate/<hash of the path>    a line with its --peers, and then the absolute path
 * ```
 */
import { createHash } from "node:crypto";
import { join, resolve } from "node:path";
import { errorText, type Logger, utf8Decode, utf8Encode } from "@quorate/base";
import { NodeDisk, readBytes, stateHome } from "@quorate/platform";
import type { Place } from "./own-address.ts";

const folder = (): string => join(stateHome(), "quorate");
const wordOf = ({ host, port }: Place): string => `${host}:${port}`;

/** Returns the directories of starts that had one of these contacts. Other lines belong to other clusters. */
export function notedDirectories(contacts: readonly Place[]): string[] {
  try {
    return new NodeDisk().list(folder()).flatMap((name) => {
      const [words = "", path = ""] = utf8Decode(readBytes(join(folder(), name))).split("\n");
      return path !== "" && contacts.some((one) => words.split(",").includes(wordOf(one))) ? path : [];
    });
  } catch {
    // `noteDirectory` warns of a home that cannot be used.
    return [];
  }
}

/** Never rejects, because a member runs without its note. */
export async function noteDirectory(dataDir: string, contacts: readonly Place[], logger: Logger): Promise<void> {
  const [disk, path] = [new NodeDisk(), resolve(dataDir)];
  try {
    disk.makeDirectory(folder());
    const file = disk.open(join(folder(), createHash("sha256").update(path).digest("hex").slice(0, 16)), "create");
    try {
      const bytes = utf8Encode(`${contacts.map(wordOf).join()}\n${path}\n`);
      file.writeAt(bytes, 0);
      file.truncate(bytes.length);
      await file.sync();
    } finally {
      file.close();
    }
  } catch (error) {
    const advice = "set --data-dir, or always start in this working directory";
    logger.log("warn", "cannot note where the data directory is", {
      "data-dir": path,
      error: errorText(error),
      advice,
    });
  }
}
