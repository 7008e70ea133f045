/** Runs a command of quoratectl: reads the variables, finds the endpoints, and closes the clients afterwards. */
import { hideSecret } from "@quorate/base";
import type { Io } from "../io.ts";
import { type Option, toOptions } from "../option.ts";
import { takeVariables } from "../pflag.ts";
import { ctlVariableOf } from "./advice.ts";
import { runTool, type Tool, warnOfSplitList } from "../tool.ts";
import type { CommandShape } from "../tool-shape.ts";
import type { CtlCommand } from "./command.ts";
import { Context } from "./context.ts";
import { type CtlOptions, type GlobalFlag, globalOptions } from "./global-options.ts";
import { usesEndpointAnyway } from "./used-endpoints.ts";

/** `--peers` does not read `ETCDCTL_PEERS`, because old versions of etcdctl had client URLs in that variable. */
const optionsWithVariables = toOptions(globalOptions).filter(({ name }) => name !== "peers");

function valueText(options: CtlOptions, option: Option): string {
  const value = options.get(option);
  if (typeof value === "object") return `[${value.join(" ")}]`;
  return option.kind === "duration" ? `${value}ms` : String(value);
}

function printOptions(io: Io, options: CtlOptions): void {
  for (const option of optionsWithVariables.toSorted((a, b) => (a.name < b.name ? -1 : 1)))
    io.err(`${ctlVariableOf(option.name)}=${hideSecret(option.name, valueText(options, option))}\n`);
}

/** These commands call no member, so they need not know which cluster is meant. */
const offlineCommands = ["version", "completion", "backup list", "backup export"];

/** Each row has several ways to set one thing. A flag of one way wins over the variables of the others. */
const alternatives: readonly (readonly (readonly GlobalFlag[])[])[] = [
  [["endpoints"], ["discovery-srv"], ["peers"]],
  [["cacert", "cert", "key"], ["credentials"], ["cluster-key"]],
];

function outrankedVariables(options: CtlOptions, variables: Io["variables"]): string[] {
  const flags = alternatives.flatMap((ways) => {
    const others = ways.filter((way) => options.firstGiven(...way) === undefined);
    return others.length < ways.length ? others.flat() : [];
  });
  // The password in a variable belongs to the user in a variable.
  if (options.given("user") && (variables["ETCDCTL_USER"] || options.user) !== options.user) flags.push("password");
  return flags.map(ctlVariableOf);
}

/** Reads the variables, and finds the endpoints. */
export async function prepareContext(
  io: Io,
  options: CtlOptions,
  words: readonly string[],
  command?: CommandShape,
): Promise<Context> {
  const outranked = outrankedVariables(options, io.variables);
  const variables = Object.fromEntries(
    Object.entries(io.variables).filter(([name]) => !outranked.includes(name.trim().toUpperCase())),
  );
  takeVariables("ETCDCTL_", options, variables, (text) => io.err(text), optionsWithVariables);
  if (options.debug) printOptions(io, options);
  if (offlineCommands.includes(command?.path.join(" ") ?? "")) return new Context(io, options, words);
  const winner = options.firstGiven("discovery-srv", "endpoints");
  if (winner !== undefined && options.given("peers"))
    io.err(`Warning: --peers has no effect, because --${winner} is given.\n`);
  if (options.discoverySrv !== "")
    return new Context(io, options, words, await (await import("./discovery.ts")).discoverEndpoints(io, options));
  if (!options.given("peers") && !Object.keys(io.variables).some((name) => /QUORATE_(PEERS|CLUSTER_KEY)/i.test(name)))
    return new Context(io, options, words);
  return await (await import("./member-settings.ts")).contextWithMemberSettings(io, options, words);
}

const quoratectl: Omit<Tool<Context, typeof globalOptions>, "commands"> = {
  name: "quoratectl",
  summary: "Command line client for Quorate and etcd, compatible with etcdctl.",
  note: "Each global option can also be set with an environment variable, for example --endpoints with ETCDCTL_ENDPOINTS. A flag wins over its variable.\n",
  options: globalOptions,
  prepare: prepareContext,
  usesAnyway: usesEndpointAnyway,
  adapt: (context, explanation) => context.finalExplanation(explanation),
  release: (context) => context.close(),
};

/** Runs one of `commands`. `args` are the arguments without the program's name. Returns the exit status. */
export function runCommands(commands: readonly CtlCommand[], args: readonly string[], io: Io): Promise<number> {
  warnOfSplitList(args, io);
  return runTool({ ...quoratectl, commands }, args, io);
}
