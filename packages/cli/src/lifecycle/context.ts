/** The flags with which `quorate init` and `quorate recover` reach the peer ports. */
import { cleanSetting } from "@quorate/base";
import type { ToolPorts } from "@quorate/machine";
import { ValueError, variableOf } from "@quorate/config";
import { openToolPorts, settingsInFile } from "@quorate/daemon/start";
import { CommandError, Exit, type Io } from "../io.ts";
import { toOptions } from "../option.ts";
import type { Options } from "../pflag.ts";

export interface LifecycleContext<Declared = never> {
  readonly io: Io;
  readonly options: Options<typeof accessOptions | Declared>;
  readonly ports: ToolPorts;
}

export const accessOptions = [
  ["peers", "string", "", "Hosts, host:port or peer URLs of the machines"],
  ["cluster-key", "string", "", "The cluster key of the members"],
  ["insecure", "bool", "false", "The members use no TLS between them"],
  ["peer-cert-file", "string", "", "A peer certificate that is valid for this machine"],
  ["peer-key-file", "string", "", "Key of --peer-cert-file"],
  ["peer-trusted-ca-file", "string", "", "CA of the peer certificates"],
  ["peer-auto-tls", "bool", "false", "The members have --peer-auto-tls"],
  ["config-file", "string", "", "The configuration file of a member, with these settings"],
] as const;

type AccessFlag<Kind> = Extract<(typeof accessOptions)[number], { 1: Kind }>[0];

/**
 * Builds the context of a command. A missing flag is read from a member's environment variable or configuration file,
 * so the settings of a member work here too.
 */
export async function contextOf(io: Io, options: Options<typeof accessOptions>): Promise<LifecycleContext> {
  let inFile: ReadonlyMap<string, string> = new Map();
  const inVariable = (name: string): string => cleanSetting(io.variables[variableOf(name)] ?? "");
  // An explicit --config-file takes precedence, because the shell's variables may be for another cluster.
  const variable = (name: string): string =>
    options.given("config-file")
      ? (inFile.get(name) ?? inVariable(name))
      : inVariable(name) || (inFile.get(name) ?? "");
  const text = (name: AccessFlag<"string">): string => (options.given(name) ? options.get(name) : variable(name));
  const flag = (name: AccessFlag<"bool">): boolean =>
    options.given(name) ? options.get(name) : /^(1|t|true)$/i.test(variable(name));
  try {
    // If the peers are set, ignore a file that only a variable names. It may belong to another cluster.
    if (options.given("config-file") || (text("config-file") !== "" && text("peers") === ""))
      inFile = await settingsInFile(text("config-file"), toOptions(accessOptions));
    const ports = await openToolPorts({
      peers: text("peers"),
      clusterKey: text("cluster-key"),
      isInsecure: flag("insecure"),
      certFile: text("peer-cert-file"),
      keyFile: text("peer-key-file"),
      trustedCaFile: text("peer-trusted-ca-file"),
      isAutoTls: flag("peer-auto-tls"),
    });
    return { io, options, ports };
  } catch (error) {
    throw error instanceof ValueError ? new CommandError(Exit.error, error.message) : error;
  }
}

export const recoverOptions = [
  ["keep", "string", "", "After a split brain, keep the branch of this member: a name, an ID or a peer URL"],
  ["yes", "bool", "false", "Do not ask before the recovery", { letter: "y" }],
  ["timeout", "duration", "10s", "How long to wait for answers, an election or a restart"],
] as const;
