/** Chooses between the two bundles of quoratectl. It runs before either is loaded, so it imports little. */
import { toOptions } from "../option.ts";
import { takesNext } from "../tool-help.ts";
import { globalOptions } from "./global-options.ts";

/** The first words of `everydayCommands`. No other command has one of them. */
export const everydayWords: readonly string[] = [
  "compaction",
  "del",
  "endpoint",
  "get",
  "lease",
  "lock",
  "member",
  "move-leader",
  "put",
  "txn",
];

const options = toOptions(globalOptions);

const isGlobal = (flag: string): boolean =>
  options.some(({ name, letter }) => flag === `--${name}` || (letter !== undefined && flag === `-${letter}`));

/** Tells whether a command line has such a word after its global flags. Another flag may take that word as its value. */
export function isEverydayLine(args: readonly string[]): boolean {
  let at = 0;
  for (let arg = args[0]; arg !== undefined && isGlobal(arg.split("=")[0] as string); arg = args[at])
    at += takesNext(arg, options) ? 2 : 1;
  return everydayWords.includes(args[at] ?? "");
}
