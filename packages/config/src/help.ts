import type { FlagDefinition, FlagGroup } from "./definition.ts";
import { serverFlags } from "./table.ts";
import { hasNoEffect } from "./unsupported.ts";
import { quorateVersion } from "./version.ts";

/** Is part of `--help`, and follows the error of an invalid command line. */
export const usageText = `Usage:

  quorate start          Run a member. The same command on each machine.
  quorate init           Bootstrap the waiting machines, or restore a backup.
  quorate recover        Continue a cluster that has lost its quorum for good.
  quorate console        Show a cluster in the browser.
                         These four take --peers a,b,c --cluster-key FILE.
  quorate check          Test the settings of a member before a restart.
  quorate dev            Start a test cluster of three members on this machine.
  quorate help COMMAND   Explain one command.
  quorate version        Print the version.

  With etcd's flags:

  quorate [flags]              Start a member.
  quorate --config-file FILE   Start a member with the settings of a YAML file.
  quorate join CLIENT_URL      Start a new member of a running cluster.
  quorate grpc-proxy start     Run a gRPC proxy.
  quorate gateway start        Run a TCP proxy.

  quoratectl   Send requests to a cluster.
  quorateutl   Make the cluster key, and work on the files of stopped members.
`;

const closingText = `Each flag can also be set with an environment variable, for example --data-dir with ETCD_DATA_DIR.
The variables for safe membership begin with QUORATE_, for example QUORATE_ZONE.
With --config-file, only the flags and variables for safe membership count too. Durations in the file are whole nanoseconds.
`;

const groups: readonly FlagGroup[] = [
  "Member",
  "Clustering",
  "Safe membership",
  "Security",
  "Auth",
  "Profiling and Monitoring",
  "Logging",
  "Distributed tracing",
  "Features",
  "Unsafe feature",
];

function entry(flag: FlagDefinition): string {
  const quoted = flag.kind === "int" || flag.kind === "uint" || flag.kind === "uint32" || flag.kind === "bool";
  const fallback = quoted ? flag.fallback : `'${flag.fallback}'`;
  const choices = flag.choices === undefined ? "" : ` One of: ${flag.choices.join(", ")}.`;
  const use = hasNoEffect(flag.name) ? " Accepted without effect." : "";
  return `  --${flag.name} ${fallback}\n    ${flag.help}${choices}${use}`;
}

/** Returns the text of `--help`: all flags with their defaults, by group, without flags of older etcd versions. */
export function helpText(commands: "first" | "last" = "first"): string {
  const parts = groups.map((group) => {
    const flags = serverFlags.filter((flag) => flag.group === group);
    return `${group}:\n${flags.map(entry).join("\n")}\n`;
  });
  const body = commands === "first" ? [usageText, ...parts, closingText] : [...parts, closingText, usageText];
  return [`Quorate ${quorateVersion}\n`, ...body].join("\n");
}
