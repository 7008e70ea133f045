/** The syntax of the server's command line. Errors have etcd's texts, because scripts compare them. */
import type { FlagDefinition } from "./definition.ts";
import { findFlag } from "./table.ts";

/** The meaning of a word, or of a flag together with the next word. */
export type Argument =
  | { readonly kind: "setting"; readonly flag: FlagDefinition; readonly text: string }
  | { readonly kind: "help" }
  | { readonly kind: "mistake"; readonly flag: string; readonly message: string }
  /** The server takes only flags, and this word is none. */
  | { readonly kind: "stray"; readonly word: string };

/** A word that gives the next word its meaning. */
type Prefix = { readonly kind: "flag"; readonly flag: FlagDefinition } | { readonly kind: "dashes" };

/** `-name` or `--name`, with or without `=text`. */
const flagForm = /^--?([^-=][^=]*)(?:=(.*))?$/s;

const mistake = (flag: string, message: string): Argument => ({ kind: "mistake", flag, message });

function meaningOf(word: string): Argument | Prefix {
  const [, typedName, text] = flagForm.exec(word) ?? [];
  // A script with Windows line ends leaves a carriage return after its last word.
  if (typedName !== undefined) return meaningOfFlag(text === undefined ? typedName.trimEnd() : typedName, text);
  if (word === "--") return { kind: "dashes" };
  return /^-[-=]/.test(word) ? mistake(word, `bad flag syntax: ${word}`) : { kind: "stray", word };
}

function meaningOfFlag(name: string, text: string | undefined): Argument | Prefix {
  if (name === "h" || name === "help") return { kind: "help" };
  const flag = findFlag(name);
  if (flag === undefined) return mistake(`--${name}`, `flag provided but not defined: -${name}`);
  const isComplete = text !== undefined || flag.kind === "bool" || flag.kind === "ignored";
  return isComplete ? { kind: "setting", flag, text: text ?? "true" } : { kind: "flag", flag };
}

function meaningAfter(prefix: Prefix, word: string): Argument {
  return prefix.kind === "flag" ? { kind: "setting", flag: prefix.flag, text: word } : { kind: "stray", word };
}

/** Returns the meanings of all words, in their order. It does not look into values, and never throws. */
export function toArguments(words: readonly string[]): Argument[] {
  const found: Argument[] = [];
  let prefix: Prefix | undefined;
  for (const word of words) {
    const meaning = prefix === undefined ? meaningOf(word) : meaningAfter(prefix, word);
    prefix = undefined;
    if (meaning.kind === "flag" || meaning.kind === "dashes") prefix = meaning;
    else found.push(meaning);
  }
  if (prefix?.kind !== "flag") return found;
  const { name } = prefix.flag;
  return [...found, mistake(`--${name}`, `flag needs an argument: -${name}`)];
}
