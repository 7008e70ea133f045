/** Commands in explanations. Each stands in backticks, and can be pasted into a shell. */
import { hexId, type MemberId } from "@quorate/base";

const nameLengthMax = 64;
/** Longer keys do not appear in commands. */
const keyBytesMax = 200;

/** Quotes a word for a POSIX shell, if it needs this. */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Returns a command that a POSIX shell splits into exactly these words. */
export const shellCommand = (...words: readonly string[]): string => words.map(shellWord).join(" ");

/** Returns a command of `quoratectl` in backticks. Without endpoints, it has no `--endpoints`. */
export function ctlAdvice(endpoints: readonly string[], ...words: readonly string[]): string {
  const target = endpoints.length === 0 ? [] : ["--endpoints", endpoints.join()];
  return `\`${shellCommand("quoratectl", ...target, ...words)}\``;
}

/** Returns a key and its range end as arguments of a command. Undefined unless they are short, printable ASCII. */
export function keyArguments(key: Uint8Array, rangeEnd: Uint8Array): string[] | undefined {
  const keys = rangeEnd.length === 0 ? [key] : [key, rangeEnd];
  if (keys.some(({ length }) => length > keyBytesMax)) return undefined;
  const words = keys.map((bytes) => String.fromCharCode(...bytes));
  // A backtick would end the command, and a leading dash would start a flag.
  return words.every((word) => /^(?!-)[\x20-\x5f\x61-\x7e]+$/.test(word)) ? words : undefined;
}

/** Returns `NAME (ID)`, or `member ID` if the member has no name. */
export function memberText({ id, name }: { readonly id: MemberId; readonly name: string }): string {
  if (name === "") return `member ${hexId(id)}`;
  const short = name.slice(0, nameLengthMax);
  // Backticks mark commands.
  return `${/^[\w.-]+$/.test(short) ? short : JSON.stringify(short).replaceAll("`", "\\u0060")} (${hexId(id)})`;
}

/** Follows each advice to restart several members. */
export const restartGateAdvice =
  "Restart each member only after `quoratectl member status --can-stop NAME --wait 2m` has succeeded.";
