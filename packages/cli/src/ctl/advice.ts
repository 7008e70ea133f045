/** Adapts the commands in an explanation to this invocation, so that they work when they are pasted. */
import { type AdvisedCommand, shellWord, splitAtCommands } from "@quorate/api";
import { cleanSetting, typedVariableName } from "@quorate/base";
import type { Io } from "../io.ts";
import { tlsFileFlags, userName } from "./credentials.ts";
import type { CtlOptions, GlobalFlag } from "./global-options.ts";

export const ctlVariableOf = (flag: string): string => `ETCDCTL_${flag.toUpperCase().replaceAll("-", "_")}`;

const isFromVariable = (flag: GlobalFlag, options: CtlOptions, variables: Io["variables"]): boolean =>
  !options.isTyped(flag) && (variables[ctlVariableOf(flag)] ?? "") !== "";

/** Returns a variable of `quorate start`, or "". */
export const memberVariable = (variables: Io["variables"], name: string): string =>
  cleanSetting(variables[typedVariableName(variables, name)] ?? "");

interface Setting {
  readonly name: GlobalFlag;
  /** The value, quoted for a shell. */
  readonly value: string;
}

const credentialFlags: readonly GlobalFlag[] = [
  "user",
  ...tlsFileFlags,
  "insecure-skip-tls-verify",
  "insecure-transport",
];
const connectionFlags: readonly GlobalFlag[] = [
  "endpoints",
  "peers",
  "discovery-srv",
  "discovery-srv-name",
  "insecure-discovery",
  "max-request-bytes",
  ...credentialFlags,
];

/** Returns the options among `names` that were given. The password is removed from `--user`. */
function settingsOf(options: CtlOptions, names: readonly GlobalFlag[]): Setting[] {
  const textOf = (name: GlobalFlag): string => (name === "user" ? userName(options) : String(options.get(name)));
  return names.filter((name) => options.given(name)).map((name) => ({ name, value: shellWord(textOf(name)) }));
}

const flagText = ({ name, value }: Setting): string =>
  name.startsWith("insecure-") ? `--${name}=${value}` : `--${name} ${value}`;
const variableText = ({ name, value }: Setting): string => `${ctlVariableOf(name)}=${value}`;

/**
 * Returns a command that reaches the same cluster as the same user. It has no secret.
 * It repeats the variables too, because they may have been set for this invocation only.
 *
 * @param wordsWith returns the words after `quoratectl`, with the given flags among them.
 */
export function sameClusterCommand(
  options: CtlOptions,
  variables: Io["variables"],
  wordsWith: (flags: readonly string[]) => readonly string[],
): string {
  const settings = settingsOf(options, connectionFlags);
  // Omit ETCDCTL_USER. Its value here has no password, and would override the value that the shell has exported.
  const set = settings
    .filter(({ name }) => name !== "user" && isFromVariable(name, options, variables))
    .map(variableText);
  const peers = memberVariable(variables, "QUORATE_PEERS");
  if (peers !== "" && options.firstGiven("endpoints", "peers", "discovery-srv") === undefined)
    set.unshift(`QUORATE_PEERS=${shellWord(peers)}`);
  const flags = settings.filter(({ name }) => !isFromVariable(name, options, variables)).map(flagText);
  return [...set, "quoratectl", ...wordsWith(flags)].join(" ");
}

/** Adds the caller's TLS flags and user name to the commands in an explanation, because the server does not know them. */
export function adaptAdvice(explanation: string, options: CtlOptions, variables: Io["variables"]): string {
  const tls = settingsOf(options, credentialFlags)
    .filter(({ name }) => !isFromVariable(name, options, variables))
    .map(flagText);
  const commandText = ({ flags }: AdvisedCommand): string => {
    const after = flags.map(({ name, value }) => `--${name} ${value}`);
    // Keep --peers, because the environment variables may name another cluster.
    if (options.given("peers") && !options.given("endpoints") && !flags.some(({ name }) => name === "endpoints"))
      after.push(`--peers ${shellWord(options.peers.join())}`);
    return ["quoratectl", ...after, ...tls].join(" ");
  };
  return splitAtCommands(explanation)
    .map((part) => (typeof part === "string" ? part : commandText(part)))
    .join("");
}
