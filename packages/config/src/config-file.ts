/**
 * The configuration file. Its keys are names of flags, durations are whole nanoseconds, and some groups are nested
 * maps.
 */
import { cleanSetting, quoteSetting } from "@quorate/base";
import type { FlagDefinition } from "./definition.ts";
import { itemsOf, type RequestedRestriction } from "./dropped-restrictions.ts";
import { parseDurationMs, ValueError } from "./go-values.ts";
import { FlagFailure, type Notice } from "./outcome.ts";
import { meantRestriction } from "./restriction-names.ts";
import { findSetting, serverFlags } from "./table.ts";
import type { FlagValues } from "./values.ts";
import { YamlError, type YamlMap, type YamlValue, YamlWord } from "./yaml-value.ts";

/** Keys of the nested maps, with their flags. */
const groups: ReadonlyMap<string, ReadonlyMap<string, string>> = new Map([
  ["client-transport-security", security("")],
  ["peer-transport-security", security("peer-")],
  [
    "socket-options",
    new Map([
      ["reuse-address", "socket-reuse-address"],
      ["reuse-port", "socket-reuse-port"],
    ]),
  ],
  ["discovery-config", discovery()],
]);

function security(prefix: string): ReadonlyMap<string, string> {
  const keys = ["cert-file", "key-file", "client-cert-file", "client-key-file", "client-cert-auth"];
  const flags = new Map([...keys, "trusted-ca-file", "auto-tls"].map((key) => [key, prefix + key]));
  const portKind = prefix === "" ? "client" : "peer";
  flags.set("allowed-hostname", `${portKind}-cert-allowed-hostname`);
  flags.set("crl-file", `${portKind}-crl-file`);
  flags.set("allowed-cn", `${portKind}-cert-allowed-cn`);
  if (portKind === "peer") flags.set("skip-client-san-verification", "peer-skip-client-san-verification");
  return flags;
}

function discovery(): ReadonlyMap<string, string> {
  const flags = ["token", "endpoints", "dial-timeout", "request-timeout", "keepalive-time", "keepalive-timeout"];
  return new Map(flags.map((key) => [key, `discovery-${key}`]));
}

/** Keys that etcd's sample file spells differently from the flag. */
const spelledOtherwise: ReadonlyMap<string, string> = new Map([
  ["experimental-snapshot-catch-up-entries", "experimental-snapshot-catchup-entries"],
]);

/** Keys that etcd accepts with any value and ignores. */
const ignoredKeys: ReadonlySet<string> = new Set([
  "discovery-fallback",
  "proxy",
  "proxy-failure-wait",
  "proxy-refresh-interval",
  "proxy-dial-timeout",
  "proxy-write-timeout",
  "proxy-read-timeout",
  "v2-deprecation",
]);

/** Returns a single value as it stands in the file. */
function wordOf(value: YamlValue): string {
  if (typeof value === "string") return value;
  if (value instanceof YamlWord) return value.text;
  throw new ValueError("must be a single value");
}

/** Refuses a number that was probably meant as milliseconds or seconds. 0 and negative numbers turn settings off. */
function checkUnit(flag: FlagDefinition, ns: bigint): void {
  // Two hours in milliseconds would be 7.2 ms.
  const msMin = parseDurationMs(flag.fallback) >= 1000 ? 10n : 1n;
  if (ns <= 0n || ns >= msMin * 1_000_000n) return;
  throw new ValueError(
    `${ns} nanoseconds are less than ${msMin}ms. Durations in this file are nanoseconds: ` +
      `write ${ns}000000 for ${ns}ms, or ${ns}000000000 for ${ns}s`,
  );
}

/** Converts a value to the text that the command line would have. Durations in the file are whole nanoseconds. */
function textOf(flag: FlagDefinition, value: YamlValue): string {
  const parsed = value instanceof YamlWord ? value.value : undefined;
  const isNumber = typeof parsed === "bigint" || (typeof parsed === "number" && !Number.isNaN(parsed));
  if (flag.kind === "duration") {
    if (!Number.isInteger(Number(parsed)) || !isNumber) throw new ValueError("must be a whole number of nanoseconds");
    checkUnit(flag, BigInt(parsed));
    return `${BigInt(parsed)}ns`;
  }
  if (flag.kind === "bool") {
    if (typeof parsed === "boolean") return String(parsed);
    if (typeof value !== "string" || !/^(true|yes|on|false|no|off)$/i.test(value)) {
      throw new ValueError("must be true or false");
    }
    return String(/^(true|yes|on)$/i.test(value));
  }
  if (flag.kind === "int" || flag.kind === "uint" || flag.kind === "uint32") {
    if (flag.isSize === true && typeof value === "string" && /^\d.*[a-z]$/i.test(value)) return value;
    if (!isNumber) throw new ValueError("must be a number");
    // An octal number keeps its form, so that it gets its warning.
    return flag.kind !== "uint32" && /^0[0-7]+$/.test(wordOf(value)) ? wordOf(value) : String(parsed);
  }
  // This text can be a number, such as 1e6 revisions.
  if (flag.name === "auto-compaction-retention" && isNumber && !/^\d+$/.test(wordOf(value))) return String(parsed);
  const isList = flag.kind !== "string" || ["initial-cluster", "peers", "certificate-hosts"].includes(flag.name);
  return isList && Array.isArray(value) ? value.map(wordOf).join(",") : wordOf(value);
}

/** Returns the known key that differs from `key` only in case and punctuation, such as `data-dir` for `data_dir`. */
function similarKey(key: string): string | undefined {
  const letters = (text: string): string => text.toLowerCase().replace(/^etcd_|[^a-z0-9]/g, "");
  const wanted = letters(key);
  const known = [...groups.keys(), ...serverFlags.filter(({ kind }) => kind !== "ignored").map(({ name }) => name)];
  return known.find((name) => letters(name) === wanted);
}

export type YamlParser = (text: string) => YamlValue;

class FileLoader {
  readonly #path: string;
  readonly #values: FlagValues;
  readonly notices: Notice[] = [];

  constructor(path: string, values: FlagValues) {
    this.#path = path;
    this.#values = values;
  }

  fail(message: string): FlagFailure {
    return new FlagFailure({ stage: "verify", flag: this.#path, message });
  }

  #warn(message: string, key: string): void {
    this.notices.push({ level: "warn", message, fields: { path: this.#path, key }, isMisspelt: true });
  }

  /**
   * Returns the entries of a map with their keys in lower case, because etcd ignores the case. Of two spellings, the one
   * in lower case counts, as in etcd.
   */
  entries(map: YamlMap): (readonly [key: string, lower: string, value: YamlValue])[] {
    return [...map].flatMap(([key, value]) => {
      const lower = key.toLowerCase();
      if (key === lower || !map.has(lower)) return [[key, lower, value] as const];
      this.#warn(`the configuration file has both ${key} and ${lower}; only ${lower} counts`, key);
      return [];
    });
  }

  take(key: string, name: string, value: YamlValue): void {
    if (ignoredKeys.has(name)) return;
    const flag = findSetting(spelledOtherwise.get(name) ?? name);
    if (flag === undefined || flag.kind === "ignored") {
      const similar = similarKey(key);
      const advice = similar === undefined ? "" : `; it has no effect; write ${similar}`;
      this.#warn(`unknown key in the configuration file${advice}`, key);
      return;
    }
    if (value === null) return;
    try {
      this.#give(key, flag, value);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      const what = typeof value === "string" ? ` ${quoteSetting(value)}` : "";
      const message =
        flag.kind === "urls"
          ? `unexpected error setting up ${key}: ${error.message}`
          : `${this.#path}: invalid value${what} for ${key}: ${error.message}`;
      throw this.fail(message);
    }
  }

  #give(key: string, flag: FlagDefinition, value: YamlValue): void {
    const text = textOf(flag, value);
    if (text === "" && (flag.kind !== "string" || flag.choices !== undefined)) return;
    this.#values.read(flag, text, key);
    // An item of a list in YAML can contain commas, as in the common name "Example, Inc.".
    if (flag.kind === "strings" && Array.isArray(value)) {
      this.#values.give(
        flag,
        [...new Set(value.map(wordOf).map(cleanSetting))].filter((item) => item !== ""),
      );
    }
    // Stored directories may be named after the number that a value such as `010` means in YAML.
    if (key === flag.name)
      this.#values.etcdReadings.set(flag.name, value instanceof YamlWord ? [text, String(value.value)] : [text]);
  }

  group(key: string, keys: ReadonlyMap<string, string>, value: YamlValue): void {
    if (value === null) return;
    if (!(value instanceof Map)) throw this.fail(`invalid ${key}`);
    for (const [inner, lower, innerValue] of this.entries(value as YamlMap)) {
      this.take(`${key}.${inner}`, keys.get(lower) ?? "", innerValue);
    }
  }
}

/** Finds the restrictions at all levels of a file, also those with a wrong name or in a wrong place. */
function restrictionsIn(map: YamlMap, path: string, outer: readonly string[] = []): RequestedRestriction[] {
  return [...map].flatMap(([key, value]) => {
    const keys = [...outer, key];
    const all: readonly YamlValue[] = Array.isArray(value) ? value : [value];
    const inner = all.flatMap((one) => (one instanceof Map ? restrictionsIn(one as YamlMap, path, keys) : []));
    const flag = meantRestriction(key, outer);
    if (flag === undefined) return inner;
    const words = all.filter((one) => typeof one === "string" || one instanceof YamlWord).map(wordOf);
    const items = Array.isArray(value) ? words.map(cleanSetting) : words.flatMap((word) => itemsOf(flag, word));
    return [...inner, { setting: `${keys.join(".")} in ${path}`, flag, items }];
  });
}

/** Returns where the configuration file has a flag. */
export function placeInFile(flag: string): string {
  for (const [group, keys] of groups) for (const [key, name] of keys) if (name === flag) return `${key} below ${group}`;
  return `${flag} at the top level`;
}

/**
 * Reads the values of a configuration file.
 *
 * @param parseYaml parses the text. It throws YamlError.
 * @returns lines for the log, and the restrictions that the file asks for.
 * @throws FlagFailure if the file is invalid.
 */
export function parseConfigFile(
  { path, text, parseYaml }: { readonly path: string; readonly text: string; readonly parseYaml: YamlParser },
  values: FlagValues,
): { readonly notices: Notice[]; readonly restrictions: RequestedRestriction[] } {
  const loader = new FileLoader(path, values);
  let content: YamlValue;
  try {
    content = parseYaml(text);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw loader.fail(`${path}: ${error.message}`);
  }
  // A file can consist of comments only.
  content ??= new Map();
  if (!(content instanceof Map)) throw loader.fail(`${path}: every line must have the form key: value`);
  for (const [key, lower, value] of loader.entries(content as YamlMap)) {
    const keys = groups.get(lower);
    if (keys === undefined) loader.take(key, lower, value);
    else loader.group(key, keys, value);
  }
  return { notices: loader.notices, restrictions: restrictionsIn(content as YamlMap, path) };
}
