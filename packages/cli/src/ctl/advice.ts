/** Adapts the commands in an explanation to this invocation, so that they work when they are pasted. */
import { shellWord } from "@quorate/api";
import type { Io } from "../io.ts";
import type { Options } from "../pflag.ts";
import { tlsFileFlags, userName } from "./credentials.ts";

const variableOf = (flag: string): string => `ETCDCTL_${flag.toUpperCase().replaceAll("-", "_")}`;

const keyAdvice =
  "If the members have a cluster key, add --cluster-key FILE or --credentials FOLDER, or set QUORATE_CLUSTER_KEY.";

/** The start of a command, with the global flags that servers advise. */
const commandStart = /`quoratectl((?: --(?:endpoints|command-timeout) (?:'[^' ]*'|[^' `]+))*)(?= )/g;

/**
 * A server does not know the TLS flags of its caller, so they are added, with the name of the user. A flag is refused if its environment variable
 * is set too, so then the command sets the variable instead.
 */
export function adaptAdvice(explanation: string, options: Options, variables: Io["variables"]): string {
  const isSet = (flag: string): boolean => (variables[variableOf(flag)] ?? "") !== "";
  const isTyped = (flag: string): boolean => options.given(flag) && !isSet(flag);
  const tls = [
    ...(isTyped("user") ? [`--user ${shellWord(userName(options))}`] : []),
    ...tlsFileFlags.filter(isTyped).map((flag) => `--${flag} ${shellWord(options.string(flag))}`),
    ...["insecure-skip-tls-verify", "insecure-transport"]
      .filter(isTyped)
      .map((flag) => `--${flag}=${options.bool(flag)}`),
  ];
  const mayNeedKey =
    !tlsFileFlags.some((flag) => options.given(flag)) &&
    /^last error, .*(TLS|closed|certificate|ECONNRESET)/.test(explanation);
  return (mayNeedKey ? `${explanation}\n${keyAdvice}` : explanation).replace(commandStart, (_all, advised: string) => {
    const before: string[] = [];
    const after: string[] = [];
    for (const [, flag = "", value] of advised.matchAll(/ --(\S+) (\S+)/g)) {
      if (isSet(flag)) before.push(`${variableOf(flag)}=${value}`);
      else after.push(`--${flag} ${value}`);
    }
    // The variables may name another cluster.
    if (options.given("peers") && !options.given("endpoints") && !advised.includes("--endpoints"))
      after.push(`--peers ${shellWord(options.strings("peers").join())}`);
    return `\`${[...before, "quoratectl", ...after, ...tls].join(" ")}`;
  });
}
