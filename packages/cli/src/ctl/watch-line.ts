/** Parses the arguments of a watch, from the command line or from a line in interactive mode. */
import type { WatchRequest } from "@quorate/client";
import { prefixEnd } from "@quorate/client";
import { mayHaveLostBytes } from "../arguments.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import { defaultOptions, type Options, parseOptions, UsageError } from "../pflag.ts";
import { textToBytes } from "../byte-text.ts";
import { goQuote } from "../print/go-text.ts";

export const watchFlags = [
  ["interactive", "bool", "false", "Read commands from stdin: watch and progress", { letter: "i" }],
  ["prefix", "bool", "false", "Watch all keys with this prefix"],
  ["rev", "int", "0", "First revision to watch; 0 means only new events"],
  ["prev-kv", "bool", "false", "Also print the previous key-value pair"],
  ["progress-notify", "bool", "false", "Print progress notifications of the server"],
] as const;

/** What to watch, and the command to run for each event. */
export interface WatchWords {
  readonly words: readonly string[];
  readonly command: readonly string[];
}

function badArgs(message: string): CommandError {
  return new CommandError(Exit.badArgs, message);
}

/** Returns the key and the range end from the environment variables. */
export function variableWords(variables: Io["variables"]): readonly string[] {
  const [key = "", rangeEnd = ""] = ["ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"].map((name) => {
    if (!mayHaveLostBytes(variables[name] ?? "")) return variables[name];
    throw badArgs(`${name} is not UTF-8, or has the character U+FFFD; give such a key as an argument`);
  });
  if (key !== "") return rangeEnd === "" ? [key] : [key, rangeEnd];
  if (rangeEnd === "") return [];
  throw badArgs(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${goQuote(rangeEnd)}`);
}

/**
 * Combines the arguments of a watch with the environment variables.
 *
 * @param given the arguments before `--`, and the command after it.
 */
export function watchWords(
  given: { readonly words: readonly string[]; readonly command: readonly string[] | undefined },
  fromVariables: readonly string[],
): WatchWords {
  const { words, command } = given;
  if (command?.length === 0) throw badArgs("bad number of arguments (found separator --, but no commands)");
  if (words.length > 0 && fromVariables.length > 0) {
    throw badArgs("bad number of arguments (found conflicting environment key)");
  }
  const all = words.length > 0 ? words : fromVariables;
  // With a command, only the line is refused in interactive mode, as in etcdctl.
  if (all.length === 0 && command === undefined) throw badArgs("bad number of arguments");
  return { words: all, command: command ?? [] };
}

/** Parses the arguments of `watch` in interactive mode. */
export function parseWatchLine(args: readonly string[]): {
  options: Options<typeof watchFlags>;
  given: Parameters<typeof watchWords>[0];
} {
  const options = defaultOptions(watchFlags);
  let words: readonly string[];
  try {
    words = parseOptions(args, options);
  } catch (error) {
    if (error instanceof UsageError) throw badArgs(error.message);
    throw error;
  }
  const cut = options.wordsBeforeDashes;
  return { options, given: { words: words.slice(0, cut), command: cut === undefined ? undefined : words.slice(cut) } };
}

/** @throws CommandError if there is not one key or range, or if options contradict each other. */
export function watchRequest(words: readonly string[], options: Options<typeof watchFlags>): WatchRequest {
  const [key, rangeEnd] = words;
  if (key === undefined || words.length > 2) throw badArgs("bad number of arguments");
  if (rangeEnd !== undefined && options.prefix) {
    throw badArgs("`range_end` and `--prefix` are mutually exclusive");
  }
  const bytes = textToBytes(key);
  const end = options.prefix ? prefixEnd(bytes) : textToBytes(rangeEnd ?? "");
  return {
    key: bytes,
    rangeEnd: end,
    startRevision: options.rev,
    prevKv: options.prevKv,
    progressNotify: options.progressNotify,
  };
}
