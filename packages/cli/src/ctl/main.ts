/** quoratectl has the commands of etcdctl v3. */
import { hideSecret } from "@quorate/base";
import { toolVersionText } from "@quorate/server/version";
import { backupCommands } from "../backup/commands.ts";
import { completionCommand } from "../completion.ts";
import { Exit, type Io } from "../io.ts";
import { keyCommands } from "../keys/commands.ts";
import { type Option, Options, takeVariables } from "../pflag.ts";
import { runTool, type Tool, warnOfSplitList } from "../tool.ts";
import type { CommandShape } from "../tool-shape.ts";
import { authCommands } from "./auth.ts";
import { checkPerf } from "./check-perf.ts";
import { clusterCommands } from "./cluster.ts";
import type { CtlCommand } from "./command.ts";
import { Context } from "./context.ts";
import { doctor } from "./doctor.ts";
import { downgradeCommands } from "./downgrade.ts";
import { endpointCommands } from "./endpoint.ts";
import { kvCommands } from "./kv.ts";
import { makeMirror } from "./make-mirror.ts";
import { memberCommands } from "./member.ts";
import { bool, exact, string } from "./options.ts";
import { roleCommands } from "./role.ts";
import { top } from "./top.ts";
import { txnCommands } from "./txn.ts";
import { electCommands } from "./elect.ts";
import { leaseCommands } from "./lease.ts";
import { lockCommands } from "./lock.ts";
import { snapshotCommands } from "./snapshot.ts";
import { maintenanceCommands } from "./maintenance.ts";
import { usageCommand } from "./usage.ts";
import { userCommands } from "./user.ts";
import { watchCommands } from "./watch.ts";

const version: CtlCommand = {
  path: ["version"],
  usage: "",
  help: "Prints the version",
  options: [],
  async run(c) {
    c.io.out(toolVersionText("etcdctl"));
    return Exit.success;
  },
};

export const ctlCommands: readonly CtlCommand[] = [
  ...kvCommands,
  ...keyCommands,
  ...txnCommands,
  ...watchCommands,
  ...leaseCommands,
  ...lockCommands,
  ...electCommands,
  ...memberCommands,
  ...clusterCommands,
  ...endpointCommands,
  ...maintenanceCommands,
  ...snapshotCommands,
  ...backupCommands,
  ...downgradeCommands,
  ...authCommands,
  ...userCommands,
  ...roleCommands,
  doctor,
  usageCommand,
  top,
  makeMirror,
  checkPerf,
  completionCommand("quoratectl"),
  version,
];

const duration = (name: string, fallback: string, help: string): Option => ({ name, kind: "duration", fallback, help });

const optionsWithVariables: readonly Option[] = [
  { name: "endpoints", kind: "list", fallback: "127.0.0.1:2379", help: "Client URLs of members, separated by commas" },
  {
    name: "write-out",
    letter: "w",
    kind: "string",
    fallback: "simple",
    help: "Output format: simple, json, fields, table or protobuf",
  },
  bool("hex", "false", "Print IDs and byte strings in hexadecimal"),
  duration("command-timeout", "5s", "Timeout of a request"),
  duration("dial-timeout", "2s", "Timeout of connecting; 0 disables it"),
  duration("keepalive-time", "2s", "Time without traffic before a ping; at least 10s"),
  duration("keepalive-timeout", "6s", "Timeout of the answer to a ping"),
  string("cert", "File with the client certificate"),
  string("key", "File with the key of the client certificate"),
  string("cacert", "File with the CAs that sign the servers' certificates"),
  string("credentials", "Folder from quorateutl cluster-key issue, in place of --cacert, --cert and --key"),
  string("cluster-key", "The cluster key of the members, to act as the user root; also QUORATE_CLUSTER_KEY"),
  bool("insecure-transport", "true", "Connect without TLS, unless a certificate or an https endpoint is given"),
  bool("insecure-skip-tls-verify", "false", "Do not verify the server's certificate; only for tests"),
  exact("user", "User name, or name:password; a missing password is asked for"),
  exact("password", "Password, if --user does not contain it"),
  string("auth-jwt-token", "A token to use instead of a user"),
  {
    name: "discovery-srv",
    letter: "d",
    kind: "string",
    fallback: "",
    help: "DNS domain whose SRV records name the endpoints",
  },
  string("discovery-srv-name", "Suffix of the service name in the SRV records"),
  bool("insecure-discovery", "true", "Accept endpoints without TLS from the SRV records"),
  bool("debug", "false", "Print the value of every global option"),
  { name: "max-request-bytes", kind: "int", fallback: "0", help: "Maximum size of a request in bytes; 0 means 2 MiB" },
  { name: "max-recv-bytes", kind: "int", fallback: "0", help: "Maximum size of a response in bytes; 0 means no limit" },
];

/**
 * The options of all commands. `--peers` does not read `ETCDCTL_PEERS`, because old versions of etcdctl had client URLs
 * in that variable.
 */
export const globalOptions: readonly Option[] = optionsWithVariables.toSpliced(1, 0, {
  name: "peers",
  kind: "list",
  fallback: "",
  help: "The --peers of quorate start, in place of --endpoints; also QUORATE_PEERS",
});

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
    io.err(`ETCDCTL_${name.toUpperCase().replaceAll("-", "_")}=${shown}\n`);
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

/** Reads the variables, and finds the endpoints. */
export async function prepareContext(
  io: Io,
  options: Options,
  words: readonly string[],
  command?: CommandShape,
): Promise<Context> {
  const isOutranked = (name: string): boolean =>
    (options.given("peers") && /^ETCDCTL_(ENDPOINTS|DISCOVERY_SRV)$/i.test(name.trim())) ||
    (options.given("cluster-key") && /^ETCDCTL_(CREDENTIALS|CACERT|CERT|KEY)$/i.test(name.trim()));
  const variables = Object.fromEntries(Object.entries(io.variables).filter(([name]) => !isOutranked(name)));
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

const quoratectl: Tool<Context> = {
  name: "quoratectl",
  summary: "Command line client for Quorate and etcd, compatible with etcdctl.",
  note: "Each global option can also be set with an environment variable, for example --endpoints with ETCDCTL_ENDPOINTS.\n",
  commands: ctlCommands,
  options: globalOptions,
  prepare: prepareContext,
  adapt: (context, explanation) => context.finalExplanation(explanation),
  release: (context) => context.close(),
};

/** Runs one invocation of quoratectl. `args` are the arguments without the program's name. Returns the exit status. */
export function runCtl(args: readonly string[], io: Io): Promise<number> {
  warnOfSplitList(args, io);
  return runTool(quoratectl, args, io);
}
