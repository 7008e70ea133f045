/**
 * Finds the words of a command line that its command would drop, and what was probably meant.
 *
 * A shell splits `put settings $json` at each space in the value. If the command took only the first part, it would store
 * that, and report success. The price is that a line with a harmless further word fails, although etcd's tools accept it.
 */
import { cleanSetting } from "@quorate/base";
import { CommandError, Exit } from "./io.ts";
import type { Option } from "./option.ts";
import type { CommandShape } from "./tool-shape.ts";

/** An argument of a command. */
export interface LineWord {
  readonly text: string;
  /** The flag that stands directly before the word, with its value if it takes one. */
  readonly after: Option | undefined;
}

/** @param positions where each of `words` stands in `line`. The words after `--` have none. */
export function lineWordsOf(
  line: readonly string[],
  words: readonly string[],
  positions: readonly number[],
  options: readonly Option[],
): LineWord[] {
  const flagOf = (arg = ""): Option | undefined =>
    options.find(({ name, letter }) => arg === `--${name}` || (letter !== undefined && arg === `-${letter}`));
  const flagBefore = (at: number): Option | undefined => {
    const [withValue, alone] = [flagOf(line[at - 2]), flagOf(line[at - 1])];
    if (withValue !== undefined && withValue.kind !== "bool") return withValue;
    const assigned = flagOf(line[at - 1]?.split("=")[0]);
    return alone ?? (assigned?.kind === "bool" ? undefined : assigned);
  };
  return words.map((text, index) => {
    const at = positions[index];
    return { text, after: at !== undefined && line[at] === text ? flagBefore(at) : undefined };
  });
}

/** Leaves out the words that change nothing: an empty variable, and the `true` of `--cluster true`. */
export const surplusIn = (words: readonly LineWord[], argumentsMax: number): LineWord[] =>
  words
    .slice(argumentsMax)
    .filter(({ text, after }) => text.trim() !== "" && !(after?.kind === "bool" && /^true$/i.test(text.trim())));

const isAddress = (text: string): boolean =>
  /^((https?|unixs?):\S+|[\w.:[\]-]+:\d+|\d+(\.\d+){3})(,\S*)?$/i.test(cleanSetting(text));

const listAdvice = ({ name }: Option): string =>
  `To give several values, write them with commas and without spaces, as in --${name} A,B.`;

/** Returns the advice for a word that was probably meant for the flag before it. It may be in the place of an argument. */
export function strayValueAdvice(words: readonly LineWord[]): string | undefined {
  for (const { text, after } of words) {
    if (after?.kind === "list" && after.isExact !== true && isAddress(text)) return listAdvice(after);
    if (after?.kind === "bool" && /^(true|false)$/i.test(text.trim()))
      return `To give this flag a value, write --${after.name}=${text.trim()}.`;
  }
  return undefined;
}

/** `del k --endpoints A B` would delete the keys from `k` up to `B`. @throws CommandError for such a line. */
export function refuseStrayRangeEnd({ path, hasRangeEnd }: CommandShape, [, end]: readonly LineWord[]): void {
  const advice = hasRangeEnd === true && end !== undefined ? strayValueAdvice([end]) : undefined;
  if (advice === undefined) return;
  throw new CommandError(
    Exit.badArgs,
    `${path.join(" ")} would take ${JSON.stringify(end?.text)} for the end of a range`,
    `${advice} If you mean that range, write its end directly after the key.`,
  );
}

function adviceForWord(
  { text, after }: LineWord,
  hasArguments: boolean,
  options: readonly Option[],
): string | undefined {
  const has = (name: string): boolean => options.some((option) => option.name === name);
  // An editor or a web page may have replaced the dashes.
  const [name = ""] = text.replace(/^\p{Pd}+/u, "").split("=");
  const isFlag = has(name) && (!hasArguments || /^\p{Pd}/u.test(text));
  if (isFlag) return `If you mean the flag, write --${name}.`;
  if (after?.name === "user")
    return "To give a password, write --user NAME:PASSWORD, in quotation marks if it has spaces.";
  if (after?.kind === "list" && !hasArguments) return listAdvice(after);
  if (hasArguments) return 'Put a key or a value with spaces in quotation marks, as in "$value".';
  if (isAddress(text) && has("endpoints")) return "To name endpoints, write --endpoints A,B.";
  if (/^(simple|json|fields|table|protobuf)$/.test(text) && has("write-out"))
    return `To choose the format, write -w ${text}.`;
  if (after?.kind === "string") return `If the value of --${after.name} has spaces, put it in quotation marks.`;
  return undefined;
}

/** @param word the first of `words` that the command would drop. @param options all flags of the command. */
export function surplusError(
  { path, argumentsMax = 0 }: CommandShape,
  word: LineWord,
  words: readonly LineWord[],
  options: readonly Option[],
): CommandError {
  const { after } = word;
  // The word may be a part of a password.
  const isSecret = after !== undefined && /^user$|password|token/.test(after.name);
  const shown = isSecret ? `a word after the value of --${after.name}` : JSON.stringify(word.text);
  const takes = argumentsMax === 0 ? "no arguments" : `at most ${argumentsMax} arguments`;
  const advice = strayValueAdvice(words) ?? adviceForWord(word, argumentsMax > 0, options);
  return new CommandError(
    Exit.badArgs,
    `${path.join(" ")} takes ${takes}, so it would ignore ${shown}`,
    advice ?? "Remove that word. --help lists the flags of the command.",
  );
}
