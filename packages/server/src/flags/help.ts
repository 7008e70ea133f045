import type { FlagDefinition, FlagGroup } from "./definition.ts";
import { serverFlags } from "./table.ts";
import { hasNoEffect } from "./unsupported.ts";

/** Printed to stderr after the error when the command line is invalid. */
export const usageText = `Usage:

  quorate [flags]
    Start a member with etcd's flags.

  quorate start --peers HOST[,HOST...] --cluster-key FILE [flags]
    Run a member. The line is the same on each machine. It joins its cluster, and never founds one.

  quorate init --peers HOST[,HOST...] --cluster-key FILE [--from SNAPSHOT]
    Found one cluster of the machines that wait in quorate start.

  quorate recover --peers HOST[,HOST...] --cluster-key FILE [--yes]
    Continue a cluster that has lost its quorum for good.

  quorate join CLIENT_URL[,CLIENT_URL...] --name NAME [--replace OLD] [--learner] [flags]
    Start a new member of a running cluster. With data in its directory, this is an ordinary start.

  quorate --version
    Print the version.

  quorate -h | --help
    Explain all flags.

  quorate --config-file FILE
    Read the configuration from a YAML file. All other flags and environment variables are then ignored,
    except those for safe membership, such as --restored.
    Durations in the file are whole nanoseconds.

  quorate dev
    Start a test cluster of three members on this machine.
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
export function helpText(): string {
  const parts = groups.map((group) => {
    const flags = serverFlags.filter((flag) => flag.group === group);
    return `${group}:\n${flags.map(entry).join("\n")}\n`;
  });
  return `${parts.join("\n")}\nEach flag can also be set with an environment variable, for example --data-dir with ETCD_DATA_DIR.\nThe variables for safe membership begin with QUORATE_, for example QUORATE_ZONE.\n`;
}
