/** Runs a command of quoratectl: reads the variables, finds the endpoints, and closes the clients afterwards. */
import { hideSecret } from "@quorate/base";
import type { Io } from "../io.ts";
import { type Option, Options, takeVariables } from "../pflag.ts";
import { ctlVariableOf } from "./advice.ts";
import { runTool, type Tool, warnOfSplitList } from "../tool.ts";
import type { CommandShape } from "../tool-shape.ts";
import type { CtlCommand } from "./command.ts";
import { Context } from "./context.ts";
import { globalOptions, optionsWithVariables } from "./global-options.ts";

function valueText(options: Options, option: Option): string {
  if (option.kind === "list") return `[${options.strings(option.name).join(" ")}]`;
  if (option.kind === "duration") return `${options.number(option.name)}ms`;
  return String(
    option.kind === "bool"
      ? options.bool(option.name)
      : option.kind === "int"
        ? options.number(option.name)
        : options.string(option.name),
  );
}

function printOptions(io: Io, options: Options): void {
  const names = optionsWithVariables.map((option) => option.name).sort();
  for (const name of names) {
    const option = options.find(name) as Option;
    const shown = hideSecret(name, valueText(options, option));
    io.err(`${ctlVariableOf(name)}=${shown}\n`);
  }
}

/** Global options only. Options of single commands have no environment variables. */
class GlobalOptions extends Options {
  readonly #all: Options;

  constructor(all: Options) {
    super(optionsWithVariables);
    this.#all = all;
  }

  override given(name: string): boolean {
    return this.#all.given(name);
  }

  override set(option: Option, text: string): void {
    this.#all.set(option, text);
  }
}

/** These commands call no member, so they need not know which cluster is meant. */
const offlineCommands = ["version", "completion", "backup list", "backup export"];

/** Each row has several ways to set one thing. A flag of one way wins over the variables of the others. */
const alternatives: readonly (readonly (readonly string[])[])[] = [
  [["endpoints"], ["discovery-srv"], ["peers"]],
  [["cacert", "cert", "key"], ["credentials"], ["cluster-key"]],
];

function outrankedVariables(options: Options, variables: Io["variables"]): string[] {
  const flags = alternatives.flatMap((ways) => {
    const others = ways.filter((way) => !way.some((flag) => options.given(flag)));
    return others.length < ways.length ? others.flat() : [];
  });
  // The password in a variable belongs to the user in a variable.
  if (options.given("user") && (variables["ETCDCTL_USER"] || options.string("user")) !== options.string("user"))
    flags.push("password");
  return flags.map(ctlVariableOf);
}

/** Reads the variables, and finds the endpoints. */
export async function prepareContext(
  io: Io,
  options: Options,
  words: readonly string[],
  command?: CommandShape,
): Promise<Context> {
  const outranked = outrankedVariables(options, io.variables);
  const variables = Object.fromEntries(
    Object.entries(io.variables).filter(([name]) => !outranked.includes(name.trim().toUpperCase())),
  );
  takeVariables("ETCDCTL_", new GlobalOptions(options), variables, (text) => io.err(text));
  if (options.bool("debug")) printOptions(io, options);
  if (offlineCommands.includes(command?.path.join(" ") ?? "")) return new Context(io, options, words);
  const winner = ["discovery-srv", "endpoints"].find((name) => options.given(name));
  if (winner !== undefined && options.given("peers"))
    io.err(`Warning: --peers has no effect, because --${winner} is given.\n`);
  if (options.string("discovery-srv") !== "")
    return new Context(io, options, words, await (await import("./discovery.ts")).discoverEndpoints(io, options));
  if (!options.given("peers") && !Object.keys(io.variables).some((name) => /QUORATE_(PEERS|CLUSTER_KEY)/i.test(name)))
    return new Context(io, options, words);
  return await (await import("./member-settings.ts")).contextWithMemberSettings(io, options, words);
}

const quoratectl: Omit<Tool<Context>, "commands"> = {
  name: "quoratectl",
  summary: "Command line client for Quorate and etcd, compatible with etcdctl.",
  note: "Each global option can also be set with an environment variable, for example --endpoints with ETCDCTL_ENDPOINTS. A flag wins over its variable.\n",
  options: globalOptions,
  prepare: prepareContext,
  adapt: (context, explanation) => context.finalExplanation(explanation),
  release: (context) => context.close(),
};

/** Runs one of `commands`. `args` are the arguments without the program's name. Returns the exit status. */
export function runCommands(commands: readonly CtlCommand[], args: readonly string[], io: Io): Promise<number> {
  warnOfSplitList(args, io);
  return runTool({ ...quoratectl, commands }, args, io);
}
