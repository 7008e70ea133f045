/** Writes commands that work in another terminal, and in any folder. */
import { existsSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { shellWord } from "@quorate/api";

export interface Shell {
  readonly isPowerShell: boolean;
  /** The folder with Quorate's commands. Undefined if the user's PATH has it. */
  readonly binFolder: string | undefined;
}

/** Finds the commands of the clone, project, global installation or archive that contains `folder`. */
function binFolderAbove(folder: string): string | undefined {
  const candidates = [join(folder, "node_modules", ".bin"), join(folder, "bin")];
  const found = candidates.find((bin) => existsSync(join(bin, "quoratectl")));
  return found ?? (folder === dirname(folder) ? undefined : binFolderAbove(dirname(folder)));
}

export function usersShell(): Shell {
  const folder = binFolderAbove(dirname(realpathSync(process.argv[1] as string)));
  // npm and npx extend the PATH only for their own children.
  const path = process.env["npm_command"] === undefined ? (process.env["PATH"] ?? "") : "";
  const isInPath = path.split(delimiter).some((entry) => entry === folder);
  return { isPowerShell: process.platform === "win32", binFolder: isInPath ? undefined : folder };
}

const powerShellWord = (word: string): string => `'${word.replaceAll("'", "''")}'`;

/** Returns the lines after which `quoratectl` reaches these endpoints. */
export function setupLines({ isPowerShell, binFolder }: Shell, endpoints: string): string[] {
  const cluster = isPowerShell ? `$env:ETCDCTL_ENDPOINTS="${endpoints}"` : `export ETCDCTL_ENDPOINTS=${endpoints}`;
  if (binFolder === undefined) return [cluster];
  const path = isPowerShell
    ? `$env:PATH=${powerShellWord(`${binFolder};`)}+$env:PATH`
    : `export PATH=${shellWord(binFolder)}:"$PATH"`;
  return [path, cluster];
}

/** Returns the command line that runs `quorate` with these arguments. */
export function quorateLine({ isPowerShell, binFolder }: Shell, args: readonly string[]): string {
  const words = [join(binFolder ?? "", "quorate"), ...args];
  return isPowerShell ? `& ${words.map(powerShellWord).join(" ")}` : words.map(shellWord).join(" ");
}
