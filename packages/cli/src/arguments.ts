/** The arguments of this process with their true bytes. Node replaces each byte that is not valid UTF-8 by U+FFFD. */
import { readFileSync } from "node:fs";
import { bytesToText } from "./byte-text.ts";
import { CommandError, Exit } from "./io.ts";

export const mayHaveLostBytes = (text: string): boolean => text.includes("\ufffd");

/**
 * @param readLine returns the command line as Linux has it, or undefined on a system that does not tell it.
 * @throws CommandError if the bytes of an argument are unknown.
 */
export function exactArguments(args: readonly string[], readLine: () => Uint8Array | undefined): readonly string[] {
  const doubtful = args.findIndex(mayHaveLostBytes);
  if (doubtful < 0) return args;
  const line = readLine();
  if (line === undefined) {
    throw new CommandError(
      Exit.badArgs,
      `argument ${doubtful + 1} is not UTF-8, or has the character U+FFFD, and its bytes cannot be read without /proc`,
      'Give a value on standard input. For a key, use `quoratectl txn`, whose lines take escapes such as "a\\xff".',
    );
  }
  // Each argument ends with a zero byte. The first ones are those of Node.
  const parts: Uint8Array[] = [];
  for (let from = 0, end = line.indexOf(0); end >= 0; from = end + 1, end = line.indexOf(0, from)) {
    parts.push(line.subarray(from, end));
  }
  return parts.slice(-args.length).map(bytesToText);
}

function lineOfProcess(): Uint8Array | undefined {
  try {
    return readFileSync("/proc/self/cmdline");
  } catch {
    return undefined;
  }
}

/** Windows passes text instead of bytes, so it loses none. @throws like `exactArguments`. */
export function commandLineArguments(): readonly string[] {
  const args = process.argv.slice(2);
  return process.platform === "win32" ? args : exactArguments(args, lineOfProcess);
}
