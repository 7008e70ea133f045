/** Finds the command or the flag that a user has meant, in all three programs. */
import { distance } from "fastest-levenshtein";
import { helpHint } from "./help-output.ts";

/** The commands of each program that the other programs may suggest. A test compares this list with the real ones. */
export const wellKnown: readonly string[] = Object.entries({
  quorate: "start,check,init,recover,dev,console,join,gateway,grpc-proxy,help,version",
  quoratectl:
    "put,get,del,ls,export,import,history,watch,txn,lease,lock,elect,member,cluster,endpoint,alarm,compaction,defrag,snapshot save,backup,undo," +
    "auth,user,role,doctor,usage,move-leader",
  quorateutl: "cluster-key,snapshot restore,snapshot status,salvage,wal",
}).flatMap(([program, commands]) => commands.split(",").map((command) => `${program} ${command}`));

const restore = "quorate init --from TARGET";
const otherNames: ReadonlyMap<string, string> = new Map([
  ["restore", restore],
  ["backup restore", restore],
  ["status", "quoratectl member status"],
  // By edit distance alone, `set` would suggest `get`.
  ["set", "quoratectl put"],
]);

const synonyms: readonly (readonly string[])[] = [
  ["new", "create", "generate", "add"],
  ["del", "delete", "remove", "rm"],
  ["list", "ls", "show"],
  ["run", "start"],
  ["verify", "check"],
  ["put", "set"],
];

const lettersOf = (word: string): string => word.split("").sort().join("");

/** Returns how much a typed word differs from a name. Infinity if the words are not alike. */
function unlikeness(typed: string, name: string): number {
  const edits = distance(typed, name);
  if (edits <= Math.ceil(name.length / 5) || (edits === 2 && lettersOf(typed) === lettersOf(name))) return edits;
  return synonyms.some((words) => words.includes(typed) && words.includes(name)) ? 1.5 : Infinity;
}

/**
 * @param words the arguments that are no flags.
 * @param unknownAt the position of the first word that the program does not know.
 * @param paths the commands of the program itself.
 */
export function suggestionFor(
  program: string,
  words: readonly string[],
  unknownAt: number,
  paths: readonly (readonly string[])[],
): string | undefined {
  const typed = words.map((word) => word.toLowerCase());
  const own = paths.flatMap((path) => [path, path.slice(0, 1)].map((part) => [program, ...part]));
  const rated = [...own, ...wellKnown.map((line) => line.split(" "))].flatMap(([name, ...path]) => {
    const cost = path.reduce((sum, word, at) => sum + unlikeness(typed[at] ?? "", word), 0);
    return path.length > unknownAt && cost < Infinity
      ? [{ text: [name, ...path].join(" "), cost: cost - path.length / 10 }]
      : [];
  });
  const named = otherNames.get(typed.slice(0, 2).join(" ")) ?? otherNames.get(typed[0] ?? "");
  return named ?? rated.sort((a, b) => a.cost - b.cost)[0]?.text;
}

const didYouMean = (meant: string | undefined): string => (meant === undefined ? "" : `Did you mean \`${meant}\`?\n`);

/**
 * Returns the line that suggests a flag. It is empty if the flag exists, or if none is like it.
 *
 * @param flag as it was typed, with its dashes and without its value.
 * @param names of the valid flags, without dashes.
 */
export function flagSuggestion(flag: string, names: readonly string[]): string {
  if (names.some((name) => flag === `--${name}`)) return "";
  const typed = flag.replace(/^-+/, "").toLowerCase().replaceAll("_", "-");
  const [alike] = names
    .filter((name) => unlikeness(typed, name) < Infinity)
    .sort((a, b) => unlikeness(typed, a) - unlikeness(typed, b));
  const meant = alike ?? names.find((name) => typed.length >= 3 && name.startsWith(typed));
  return didYouMean(meant === undefined ? undefined : `--${meant}`);
}

/** Returns the error text for an unknown command. Its first and last lines are those of etcd's tools. */
export function unknownCommandText(...[program, words, unknownAt, paths]: Parameters<typeof suggestionFor>): string {
  const group = [program, ...words.slice(0, unknownAt)].join(" ");
  const suggestion = suggestionFor(program, words, unknownAt, paths);
  return (
    `Error: unknown command ${JSON.stringify(words[unknownAt])} for "${group}"\n` +
    didYouMean(suggestion) +
    helpHint(group)
  );
}
