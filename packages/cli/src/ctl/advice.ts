/** Adapts the commands in an explanation to this invocation, so that they work when they are pasted. */
import { type AdvisedCommand, shellWord, splitAtCommands } from "@quorate/api";
import { callFailureOf, lastErrorIn } from "@quorate/base";
import type { Io } from "../io.ts";
import type { Options } from "../pflag.ts";
import { tlsFileFlags, userName } from "./credentials.ts";

const variableOf = (flag: string): string => `ETCDCTL_${flag.toUpperCase().replaceAll("-", "_")}`;

const keyAdvice =
  "If the members have a cluster key, add --cluster-key FILE or --credentials FOLDER, or set QUORATE_CLUSTER_KEY.";

const hasVariable = (flag: string, variables: Io["variables"]): boolean => (variables[variableOf(flag)] ?? "") !== "";

/** Returns the typed flags for TLS and the user, without the password. */
function credentialFlags(options: Options, variables: Io["variables"]): string[] {
  const isTyped = (flag: string): boolean => options.given(flag) && !hasVariable(flag, variables);
  return [
    ...(isTyped("user") ? [`--user ${shellWord(userName(options))}`] : []),
    ...tlsFileFlags.filter(isTyped).map((flag) => `--${flag} ${shellWord(options.string(flag))}`),
    ...["insecure-skip-tls-verify", "insecure-transport"]
      .filter(isTyped)
      .map((flag) => `--${flag}=${options.bool(flag)}`),
  ];
}

/** Returns the typed flags with which another command reaches the same cluster as the same user. It has no secret. */
export function connectionFlags(options: Options, variables: Io["variables"]): string[] {
  const isTyped = (flag: string): boolean => options.given(flag) && !hasVariable(flag, variables);
  return [
    ...["endpoints", "peers"].filter(isTyped).map((flag) => `--${flag} ${shellWord(options.strings(flag).join())}`),
    ...["discovery-srv", "discovery-srv-name"]
      .filter(isTyped)
      .map((flag) => `--${flag} ${shellWord(options.string(flag))}`),
    ...(isTyped("insecure-discovery") ? [`--insecure-discovery=${options.bool("insecure-discovery")}`] : []),
    ...(isTyped("max-request-bytes") ? [`--max-request-bytes ${options.number("max-request-bytes")}`] : []),
    ...credentialFlags(options, variables),
  ];
}

/**
 * A server does not know the TLS flags of its caller, so they are added, with the name of the user. A flag is refused if its environment variable
 * is set too, so then the command sets the variable instead.
 */
export function adaptAdvice(explanation: string, options: Options, variables: Io["variables"]): string {
  const isSet = (flag: string): boolean => hasVariable(flag, variables);
  const tls = credentialFlags(options, variables);
  const commandText = ({ flags }: AdvisedCommand): string => {
    const before = flags.filter(({ name }) => isSet(name)).map(({ name, value }) => `${variableOf(name)}=${value}`);
    const after = flags.filter(({ name }) => !isSet(name)).map(({ name, value }) => `--${name} ${value}`);
    // The variables may name another cluster.
    if (options.given("peers") && !options.given("endpoints") && !flags.some(({ name }) => name === "endpoints"))
      after.push(`--peers ${shellWord(options.strings("peers").join())}`);
    return [...before, "quoratectl", ...after, ...tls].join(" ");
  };
  const text = splitAtCommands(explanation)
    .map((part) => (typeof part === "string" ? part : commandText(part)))
    .join("");
  const { fault } = callFailureOf(lastErrorIn(explanation) ?? "");
  const mayNeedKey = ["tls", "closed", "reset"].includes(fault) && !tlsFileFlags.some((flag) => options.given(flag));
  return mayNeedKey ? `${text}\n${keyAdvice}` : text;
}
