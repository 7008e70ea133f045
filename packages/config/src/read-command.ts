/** Reads the settings of a server, with the files of this machine. */
import { errorText } from "@quorate/base";
import { decodeText, readBytes } from "@quorate/platform";
import { findMember } from "./etcd-location.ts";
import { type FlagEnvironment, loadServerConfig } from "./load.ts";
import type { ServerCommand } from "./outcome.ts";

/** Returns the text of a system error, as Go has it. */
export function goErrorText(error: unknown): string {
  const code = (error as NodeJS.ErrnoException).code;
  if (code === "ENOENT") return "no such file or directory";
  if (code === "EACCES") return "permission denied";
  if (code === "EISDIR") return "is a directory";
  return errorText(error);
}

function readFile(path: string): string {
  try {
    return decodeText(readBytes(path));
  } catch (error) {
    throw new Error(`open ${path}: ${goErrorText(error)}`, { cause: error });
  }
}

function fileProblem(path: string): string | undefined {
  try {
    readBytes(path);
    return undefined;
  } catch (error) {
    return `open ${path}: ${goErrorText(error)}`;
  }
}

export function readCommand(
  args: readonly string[],
  more: Partial<Pick<FlagEnvironment, "variables" | "parseYaml" | "completeFlags">> = {},
): ServerCommand {
  return loadServerConfig(args, { readFile, fileProblem, findMember, variables: {}, parseYaml: undefined, ...more });
}
