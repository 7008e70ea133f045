import { etcdVersion, etcdVersionLine, quorateVersion } from "@quorate/config/version";
import type { Option } from "./option.ts";
import type { CommandShape, ToolShape } from "./tool-shape.ts";

export interface HelpPage {
  /** The words in front of `--help`. */
  readonly command: string;
  readonly text: string;
  /** The help for a terminal. It ends with the commands, or with the usage of one command. */
  readonly inTerminal: string;
}

/** What the command line selects. */
export type Found<T> =
  | { readonly kind: "command"; readonly command: T; readonly args: readonly string[] }
  /** `options`: the only valid options, if the command line names no complete command. */
  | { readonly kind: "help"; readonly page: HelpPage; readonly options?: readonly Option[] }
  | { readonly kind: "unknown"; readonly words: readonly string[]; readonly at: number };

/** Tells whether the next argument is the value of this flag. */
export function takesNext(arg: string, options: readonly Option[]): boolean {
  if (arg.includes("=")) return false;
  if (arg.startsWith("--")) return options.some((option) => `--${option.name}` === arg && option.kind !== "bool");
  return arg.length === 2 && options.some((option) => `-${option.letter}` === arg && option.kind !== "bool");
}

/**
 * Returns the positions of the arguments that are neither flags nor their values. As with etcd's tools, a flag of a
 * command may stand in front of that command.
 */
export function wordsAt(args: readonly string[], tool: ToolShape<CommandShape>): number[] {
  const words: number[] = [];
  let left = tool.commands;
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] as string;
    if (arg === "--") break;
    if (arg.startsWith("-") && arg.length > 1) {
      if (takesNext(arg, [...tool.options, ...left.flatMap(({ options }) => options)])) at += 1;
      continue;
    }
    const fitting = candidates(left, words.length, arg);
    if (fitting.length > 0) left = fitting;
    words.push(at);
  }
  return words;
}

/** An abbreviation prefers the other commands, so that it means the same as for etcdctl, and `comp` is `compaction`. */
const lessPreferred: ReadonlySet<string> = new Set(
  "backup cluster completion doctor export history import ls top undo usage".split(" "),
);

/** Finds commands by one word of their path: an exact match, or a prefix that only one name has. */
function candidates<T extends CommandShape>(commands: readonly T[], depth: number, word: string): readonly T[] {
  const names = (command: T): string[] => {
    const name = command.path[depth];
    const last = command.path.length === depth + 1 && command.alias !== undefined ? [command.alias] : [];
    return name === undefined ? [] : [name, ...last];
  };
  const exact = commands.filter((command) => names(command).includes(word));
  if (exact.length > 0) return exact;
  const all = commands.filter((command) => names(command).some((name) => name.startsWith(word)));
  const preferred = all.filter(({ path }) => !lessPreferred.has(path[depth] ?? ""));
  const begun = preferred.length > 0 ? preferred : all;
  return new Set(begun.map((command) => command.path[depth])).size === 1 ? begun : [];
}

/** Finds the command of a command line. Options can come before it. */
export function findCommand<T extends CommandShape>(args: readonly string[], tool: ToolShape<T>): Found<T> {
  const words = wordsAt(args, tool);
  const version = tool.commands.find(({ path }) => path.join() === "version");
  if (version !== undefined && words.length === 0 && args.includes("--version"))
    return { kind: "command", command: version, args: args.filter((arg) => arg !== "--version") };
  const asked = args[words[0] ?? -1] === "help";
  if (asked) words.shift();
  let left = tool.commands;
  let depth = 0;
  while (depth < words.length) {
    const word = args[words[depth] as number] as string;
    const next = candidates(left, depth, word);
    if (next.length === 0) return { kind: "unknown", words: words.map((at) => args[at] as string), at: depth };
    left = next;
    depth += 1;
    const command = left[0] as T;
    if (left.length > 1 || command.path.length !== depth) continue;
    if (asked) return { kind: "help", page: helpFor(command, tool) };
    const used = new Set(words.slice(0, depth));
    return { kind: "command", command, args: args.filter((_, at) => !used.has(at)) };
  }
  const options = depth === 0 ? tool.options : [...tool.options, ...left.flatMap((command) => command.options)];
  return { kind: "help", page: overview(tool, left, depth), options };
}

function helpTable(rows: readonly (readonly [name: string, description: string])[]): string {
  const column = Math.max(...rows.map(([name]) => name.length)) + 2;
  return rows.map(([name, description]) => `  ${name.padEnd(column)}${description}\n`).join("");
}

function optionLines(options: readonly Option[]): string {
  const rows = options.map((option) => {
    const letter = option.letter === undefined ? "    " : `-${option.letter}, `;
    const fallback =
      option.kind === "string" || option.kind === "list" ? JSON.stringify(option.fallback) : option.fallback;
    const value = option.kind === "bool" ? `[=${fallback}]` : `=${fallback}`;
    return [`${letter}--${option.name}${value}`, option.help] as const;
  });
  return helpTable(rows);
}

/** Returns the help of one command. */
export function helpFor<T extends CommandShape>(command: CommandShape, tool: ToolShape<T>): HelpPage {
  const name = command.path.join(" ");
  const options = command.options.length === 0 ? "" : `OPTIONS:\n${optionLines(command.options)}\n`;
  const head = `NAME:\n  ${name} - ${command.help}\n\nUSAGE:\n  ${tool.name} ${`${name} ${command.usage}`.trim()}\n\n`;
  const global = `GLOBAL OPTIONS:\n${optionLines(tool.options)}\n`;
  return { command: `${tool.name} ${name}`, text: head + options + global, inTerminal: global + options + head };
}

/** With more commands than this, the help gets an index of their names. Their descriptions would not fit 24 lines. */
const describedCommandsMax = 10;

/** Lists only the names: the commands of one word, and then a row for each group. */
function commandIndex(commands: readonly CommandShape[], depth: number): string {
  const groups = new Map<string, string[]>();
  for (const { path } of commands) {
    const group = path.slice(depth, -1).join(" ");
    groups.getOrInsert(group, []).push(...path.slice(-1));
  }
  const single = groups.get("");
  groups.delete("");
  const rows = [...groups].map(([group, names]) => [group, names.join(", ")] as const);
  return `COMMANDS IN SHORT:\n${single === undefined ? "" : `  ${single.join(", ")}\n\n`}${helpTable(rows)}`;
}

/** @param depth the number of words that the command line has given of these commands. */
function overview<T extends CommandShape>(tool: ToolShape<T>, commands: readonly T[], depth: number): HelpPage {
  const head =
    `NAME:\n  ${tool.name} - ${tool.summary}\n\nUSAGE:\n  ${tool.name} [flags] <command>\n\n` +
    `VERSION:\n  ${etcdVersion}\n\nAPI VERSION:\n  ${etcdVersionLine}\n\nQUORATE VERSION:\n  ${quorateVersion}\n\n`;
  const list = `COMMANDS:\n${helpTable(commands.map(({ path, help }) => [path.join(" "), help]))}\n`;
  const global = `GLOBAL OPTIONS:\n${optionLines(tool.options)}\n${tool.note}`;
  const index = commands.length > describedCommandsMax ? commandIndex(commands, depth) : "";
  return {
    command: [tool.name, ...(commands[0]?.path.slice(0, depth) ?? [])].join(" "),
    text: head + list + global,
    inTerminal: `${head}${global.trimEnd()}\n\n${list}${index}`,
  };
}
