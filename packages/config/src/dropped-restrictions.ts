/**
 * Refuses a start if the operator has asked for a restriction that does not count.
 *
 * Suppose that the unit of m1 has `--config-file`, and an operator adds `--client-cert-auth` to it. The file replaces all of
 * etcd's flags, so the port would look protected, and admit everyone. A wrong name or a wrong place has the same result.
 *
 * Widely copied files have such settings next to the right ones. So a setting passes if the member enforces it anyway.
 */
import { settingItems } from "@quorate/base";
import type { ServerConfig } from "./config.ts";
import type { FlagDefinition } from "./definition.ts";
import { asksForCertificates, listensWithTls } from "./enforceable.ts";
import type { FlagProblem } from "./outcome.ts";
import { meantRestriction } from "./restriction-names.ts";
import { meantText } from "./typed-value.ts";
import type { FlagValues } from "./values.ts";

export interface RequestedRestriction {
  /** The flag, the variable or the key, as the operator has written it. */
  readonly setting: string;
  readonly flag: FlagDefinition;
  /** The items of a list, or the only value. */
  readonly items: readonly string[];
}

export const itemsOf = (flag: FlagDefinition, text: string): string[] =>
  flag.kind === "strings" ? settingItems(meantText(flag, text)) : [meantText(flag, text)];

export function restrictionsInFlags(values: FlagValues): RequestedRestriction[] {
  return [...values.given].flatMap((name) => {
    const flag = meantRestriction(name);
    if (flag?.name !== name) return [];
    return { setting: `--${name}`, flag, items: values.texts(flag) };
  });
}

export function restrictionsInVariables(env: Readonly<Record<string, string | undefined>>): RequestedRestriction[] {
  return Object.keys(env).flatMap((setting) => {
    const flag = /^\W*(ETCD|QUORATE)_/i.test(setting) ? meantRestriction(setting) : undefined;
    return flag === undefined ? [] : { setting, flag, items: itemsOf(flag, env[setting] ?? "") };
  });
}

/** The settings that count. */
export interface UsedSettings {
  readonly values: FlagValues;
  readonly config: ServerConfig;
  readonly isSameFile: (a: string, b: string) => boolean;
}

function isEnforced({ flag, items }: RequestedRestriction, { values, config, isSameFile }: UsedSettings): boolean {
  const { name } = flag;
  const [first = ""] = items;
  if (first === "") return true;
  const hasTls = listensWithTls(config, "client") || listensWithTls(config, "peer");
  const isTls13 = config.tlsMinVersion === "TLS1.3";
  if (name === "tls-min-version") return !hasTls || isTls13 || !first.includes("3");
  if (flag.kind === "bool")
    return (
      /^(0|f|false|n|no|off)$/i.test(first) || asksForCertificates(config, name.startsWith("peer") ? "peer" : "client")
    );
  const used = values.texts(flag);
  // While a cluster moves to TLS, the files for peers stand next to plain URLs.
  if (flag.kind === "string")
    return isSameFile(used[0] ?? "", first) || (name.startsWith("peer") && !listensWithTls(config, "peer"));
  if (name === "cipher-suites" && (!hasTls || isTls13)) return true;
  if (["cors", "host-whitelist"].includes(name) && items.includes("*")) return true;
  // Except for origins, an empty list allows all.
  return (used.length > 0 || name === "cors") && used.every((one) => items.includes(one));
}

/** @param spelling returns the right way to write a flag. */
export function droppedProblem(
  requests: readonly RequestedRestriction[],
  used: UsedSettings,
  spelling: (flag: string) => string,
): FlagProblem | undefined {
  const dropped = requests.find((one) => !isEnforced(one, used));
  if (dropped === undefined) return undefined;
  const { setting, flag } = dropped;
  const message = `${setting} does not count, so the port would admit clients that it excludes; ${spelling(flag.name)}, or remove it`;
  return { stage: "start", flag: setting, message };
}
