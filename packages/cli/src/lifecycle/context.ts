/** The flags with which `quorate init` and `quorate recover` reach the peer ports. */
import { cleanSetting } from "@quorate/base";
import type { ToolPorts } from "@quorate/machine";
import { ValueError, variableOf } from "@quorate/config";
import { openToolPorts, settingsInFile } from "@quorate/daemon/start";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Option, Options } from "../pflag.ts";

export interface LifecycleContext {
  readonly io: Io;
  readonly options: Options;
  readonly ports: ToolPorts;
}

export const accessOptions: readonly Option[] = [
  { name: "peers", kind: "string", fallback: "", help: "Hosts, host:port or peer URLs of the machines" },
  { name: "cluster-key", kind: "string", fallback: "", help: "The cluster key of the members" },
  { name: "insecure", kind: "bool", fallback: "false", help: "The members use no TLS between them" },
  { name: "peer-cert-file", kind: "string", fallback: "", help: "A peer certificate that is valid for this machine" },
  { name: "peer-key-file", kind: "string", fallback: "", help: "Key of --peer-cert-file" },
  { name: "peer-trusted-ca-file", kind: "string", fallback: "", help: "CA of the peer certificates" },
  { name: "peer-auto-tls", kind: "bool", fallback: "false", help: "The members have --peer-auto-tls" },
  {
    name: "config-file",
    kind: "string",
    fallback: "",
    help: "The configuration file of a member, with these settings",
  },
];

/**
 * Builds the context of a command. A missing flag is read from a member's environment variable or configuration file,
 * so the settings of a member work here too.
 */
export async function contextOf(io: Io, options: Options): Promise<LifecycleContext> {
  let inFile: ReadonlyMap<string, string> = new Map();
  const inVariable = (name: string): string => cleanSetting(io.variables[variableOf(name)] ?? "");
  // An explicit --config-file takes precedence, because the shell's variables may be for another cluster.
  const variable = (name: string): string =>
    options.given("config-file")
      ? (inFile.get(name) ?? inVariable(name))
      : inVariable(name) || (inFile.get(name) ?? "");
  const text = (name: string): string => (options.given(name) ? options.string(name) : variable(name));
  const flag = (name: string): boolean =>
    options.given(name) ? options.bool(name) : /^(1|t|true)$/i.test(variable(name));
  try {
    // If the peers are set, ignore a file that only a variable names. It may belong to another cluster.
    if (options.given("config-file") || (text("config-file") !== "" && text("peers") === ""))
      inFile = await settingsInFile(text("config-file"), accessOptions);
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
