/**
 * The common part of the tools: find the command, parse the flags, and convert errors to messages and exit statuses.
 */
import { DiskError, splitListAdvice, splitListIn } from "@quorate/base";
import { completionRequest, completions } from "./completion.ts";
import { helpHint, printHelp } from "./help-output.ts";
import { CommandError, Exit, type Io } from "./io.ts";
import { type Option, type OptionRow, toOptions } from "./option.ts";
import { type Options, ParsedOptions, parseOptions, UsageError, warnOfStrayCharacters } from "./pflag.ts";
import { unknownCommandText } from "./suggestion.ts";
import { lineWordsOf, refuseStrayRangeEnd, strayValueAdvice, surplusError, surplusIn } from "./surplus-words.ts";
import { diskText } from "./system-words.ts";
import { findCommand, helpFor, type HelpPage, wordsAt } from "./tool-help.ts";
import type { CommandShape, ToolShape } from "./tool-shape.ts";

/** One command of a tool. */
export interface Command<C> extends CommandShape {
  /** Returns the exit status. Errors are thrown as `CommandError`. */
  readonly run: (context: C) => Promise<number>;
}

/** The context `C` of a command that declares further flags. */
export type WithOptions<C, Declared> = C & { readonly options: Options<Declared> };

/** Defines a command with flags of its own. Its `run` finds their values in `options`. */
export function defineCommand<C, const Rows extends readonly OptionRow[]>(
  command: Omit<CommandShape, "options"> & {
    readonly options: Rows;
    readonly run: (context: NoInfer<WithOptions<C, Rows>>) => Promise<number>;
  },
): Command<C> {
  // `runCommand` parses the flags of the command into the options of its context.
  return { ...command, options: toOptions(command.options) } as Command<C>;
}

export interface Tool<C, Rows extends readonly OptionRow[] = []> extends Omit<ToolShape<Command<C>>, "options"> {
  /** The flags of all commands. */
  readonly options: Rows;
  /** Creates the context of a command after the flags were parsed. */
  prepare(io: Io, options: Options<Rows>, words: readonly string[], command: CommandShape): C | Promise<C>;
  /** Tells whether the command does what a word after its last argument asks for, also without that word. */
  usesAnyway?(context: C, command: CommandShape, word: string): Promise<boolean>;
  /** Changes the explanation of an error before it is printed. */
  adapt?(context: C, explanation: string | undefined): Promise<string | undefined>;
  /** Closes everything that `prepare` and the command opened. */
  release(context: C): Promise<void>;
}

const help: Option = {
  name: "help",
  letter: "h",
  kind: "bool",
  fallback: "false",
  help: "Print the help of the command",
};

const shapeOf = <C>(tool: Tool<C, readonly OptionRow[]>, ...more: readonly Option[]): ToolShape<Command<C>> => ({
  ...tool,
  options: [...toOptions(tool.options), ...more],
});

/** Returns what is wrong with the flags. Undefined if they are valid. */
function usageProblem(args: readonly string[], options: readonly Option[]): UsageError | undefined {
  try {
    parseOptions(args, new ParsedOptions(options));
    return undefined;
  } catch (error) {
    if (error instanceof UsageError) return error;
    throw error;
  }
}

function showHelp(page: HelpPage, io: Io): number {
  printHelp(io, page.text, page.inTerminal);
  return Exit.success;
}

/** Prints a usage error. A pipe gets the whole help on stdout, as from etcd's tools. */
function refuseUsage(error: UsageError, page: HelpPage, io: Io): number {
  if (!io.isOutputTerminal) io.out(page.text);
  io.err(error.lines + (io.isOutputTerminal ? helpHint(page.command) : "\n"));
  return Exit.error;
}

/** @param line all arguments of the tool. `args` lacks the words that name the command. */
async function runCommand<C, Rows extends readonly OptionRow[]>(
  tool: Tool<C, Rows>,
  { command, args }: { readonly command: Command<C>; readonly args: readonly string[] },
  line: readonly string[],
  io: Io,
): Promise<number> {
  const shape = shapeOf(tool);
  const options = new ParsedOptions([...shape.options, ...command.options, help]) as Options<Rows>;
  let words: string[];
  try {
    words = parseOptions(args, options);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return refuseUsage(error, helpFor(command, shape), io);
  }
  if (options.get(help) === true) return showHelp(helpFor(command, shape), io);
  const missing = command.options.filter((option) => option.required === true && !options.given(option));
  if (missing.length > 0) {
    const names = missing.map((option) => JSON.stringify(option.name)).join(", ");
    return refuseUsage(new UsageError(`required flag(s) ${names} not set`), helpFor(command, shape), io);
  }
  const context = await tool.prepare(io, options, words, command);
  for (const option of options.list.filter(({ isExact }) => isExact === true)) {
    for (const value of [options.get(option)].flat())
      warnOfStrayCharacters(`the value of --${option.name}`, String(value), (text) => io.err(text));
  }
  const lineWords = lineWordsOf(line, words, wordsAt(line, shape).slice(command.path.length), options.list);
  try {
    for (const word of surplusIn(lineWords, command.argumentsMax ?? words.length)) {
      const isUsed = (await tool.usesAnyway?.(context, command, word.text)) === true;
      if (!isUsed) throw surplusError(command, word, lineWords, options.list);
    }
    refuseStrayRangeEnd(command, lineWords);
    return await command.run(context);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const explanation =
      error.explanation ?? (error.exitCode === Exit.badArgs ? strayValueAdvice(lineWords) : undefined);
    throw new CommandError(
      error.exitCode,
      error.message,
      tool.adapt ? await tool.adapt(context, explanation) : explanation,
    );
  } finally {
    await tool.release(context);
  }
}

/** Warns if a shell has split a list. The tool would take the rest of the list for a command, a key or a file. */
export function warnOfSplitList(args: readonly string[], io: Io): void {
  const list = splitListIn(args);
  if (list !== undefined) io.err(`Warning: ${JSON.stringify(list)}: ${splitListAdvice}.\n`);
}

/** Prints the error that ends a command. Returns its exit status. */
export function reportCommandError({ message, explanation, exitCode }: CommandError, io: Io): number {
  if (message !== "") io.err(`Error: ${message}\n`);
  if (explanation !== undefined) io.err(`${explanation}\n`);
  return exitCode;
}

/** Runs one invocation. `args` are the arguments without the program's name. Returns the exit status. */
export async function runTool<C, Rows extends readonly OptionRow[]>(
  tool: Tool<C, Rows>,
  args: readonly string[],
  io: Io,
): Promise<number> {
  try {
    if (args[0] === completionRequest) {
      io.out(completions(shapeOf(tool, help), args.slice(1)));
      return Exit.success;
    }
    const found = findCommand(args, shapeOf(tool, help));
    if (found.kind === "help") {
      const problem = found.options === undefined ? undefined : usageProblem(args, found.options);
      return problem === undefined ? showHelp(found.page, io) : refuseUsage(problem, found.page, io);
    }
    if (found.kind === "unknown") {
      io.err(
        unknownCommandText(
          tool.name,
          found.words,
          found.at,
          tool.commands.map(({ path }) => path),
        ),
      );
      return Exit.error;
    }
    return await runCommand(tool, found, args, io);
  } catch (error) {
    if (error instanceof DiskError) {
      io.err(`Error: ${diskText(error)}\n`);
      return Exit.error;
    }
    if (!(error instanceof CommandError)) throw error;
    return reportCommandError(error, io);
  }
}
