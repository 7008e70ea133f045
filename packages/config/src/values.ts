/** The values of all flags: the given ones and the defaults. */
import { invariant, quoteSetting, settingItems } from "@quorate/base";
import { parseByteSize } from "@quorate/platform";
import type { FlagDefinition } from "./definition.ts";
import { integerValue, parseBool, parseDurationMs, ValueError } from "./go-values.ts";
import type { Notice } from "./outcome.ts";
import { fileSettings, findSetting, serverFlags } from "./table.ts";
import { ownFlags } from "./table-own.ts";
import { featureGates, laterGates, stageGates } from "./table-service.ts";
import { meantText, typingNotices } from "./typed-value.ts";
import { type MemberUrl, parseMemberUrls } from "./urls.ts";

/** Feature gates by name. Contains only the given ones. */
export type Gates = ReadonlyMap<string, boolean>;

export type FlagValue = string | number | boolean | readonly string[] | readonly MemberUrl[] | Gates;

const int64 = { lo: -(2n ** 63n), hi: 2n ** 63n - 1n };
const uint64 = { lo: 0n, hi: 2n ** 64n - 1n };

/** Splits a list at commas and removes duplicates. An empty text gives an empty list. */
function splitList(text: string): string[] {
  const items = settingItems(text);
  // An empty list of allowed names allows all. `$A,$B` without values must not mean that.
  if (items.length === 0 && text.includes(",")) throw new ValueError("the list has only commas");
  return [...new Set(items)];
}

function uint32(text: string): number {
  const fail = (why: string): ValueError => new ValueError(`strconv.ParseUint: parsing ${quoteSetting(text)}: ${why}`);
  if (!/^\d+$/.test(text)) throw fail("invalid syntax");
  const value = Number(text);
  if (value > 0xffffffff) throw fail("value out of range");
  return value;
}

function duration(text: string): number {
  try {
    return parseDurationMs(text);
  } catch (error) {
    // etcd's flag library prints this text and not the one of the time library.
    throw new ValueError("parse error", { cause: error });
  }
}

/** Reads `Name=true,Other=false`. */
export function parseGates(text: string): Gates {
  const gates = new Map<string, boolean>();
  for (const pair of settingItems(text)) {
    const equals = pair.indexOf("=");
    const name = (equals < 0 ? pair : pair.slice(0, equals)).trim();
    if (![featureGates, stageGates, laterGates].some((known) => known.has(name)))
      throw new ValueError(`unrecognized feature gate: ${name}`);
    if (equals < 0) throw new ValueError(`missing bool value for ${name}`);
    const word = pair.slice(equals + 1).trim();
    const value = parseBool(word);
    if (value === undefined) {
      const why = `strconv.ParseBool: parsing ${quoteSetting(word)}: invalid syntax`;
      throw new ValueError(`invalid value of ${name}=${word}, err: ${why}`);
    }
    gates.set(name, value);
  }
  return gates;
}

function word(flag: FlagDefinition, text: string): string {
  if (flag.choices === undefined || flag.choices.includes(text)) return text;
  // etcd does not name the choices of its flags.
  throw new ValueError(ownFlags.includes(flag) ? `write ${flag.choices.join(" or ")}` : "invalid value");
}

/** Parses a list of words. The error names the first word that is not allowed. */
function words(flag: FlagDefinition, text: string): readonly string[] {
  const items = splitList(text);
  const wrong = items.find((one) => flag.choices?.includes(one) === false);
  if (wrong !== undefined) throw new ValueError(`invalid value ${quoteSetting(wrong)}`);
  return items;
}

function bool(text: string): boolean {
  const value = parseBool(text);
  if (value === undefined) throw new ValueError("parse error");
  return value;
}

/** Replaces a size with a unit by its bytes. A text without a unit keeps the meaning that it has for etcd. */
function withoutUnit(flag: FlagDefinition, text: string): string {
  const bytes = flag.isSize === true && /[a-z]$/i.test(text) ? parseByteSize(text) : undefined;
  return bytes === undefined ? text : String(bytes);
}

/** Converts the text of `flag`. Throws `ValueError` with the text that etcd prints after the flag's name. */
function convert(flag: FlagDefinition, text: string): FlagValue {
  switch (flag.kind) {
    case "string":
      return word(flag, text);
    case "bool":
      return bool(text);
    case "int":
      return integerValue(withoutUnit(flag, text), int64);
    case "uint":
      return integerValue(withoutUnit(flag, text), uint64);
    case "uint32":
      return uint32(text);
    case "duration":
      return duration(text);
    case "urls":
      return parseMemberUrls(splitList(text));
    case "strings":
      return words(flag, text);
    case "gates":
      return parseGates(text);
    case "ignored":
      return text;
  }
}

/** Values by name of the flag. It also knows which flags were given. */
export class FlagValues {
  readonly #values: Map<string, FlagValue> = new Map();
  /** Flags from the command line, variables or the configuration file. */
  readonly given: Set<string> = new Set();
  /** Given values as etcd reads them, for `etcd-location.ts`. It lacks the variables that etcd ignores. */
  readonly etcdReadings: Map<string, readonly string[]> = new Map();
  /** Warnings about the way in which values were typed. */
  readonly notices: Notice[] = [];

  constructor() {
    for (const flag of [...serverFlags, ...fileSettings]) this.#values.set(flag.name, convert(flag, flag.fallback));
  }

  /**
   * Sets the value of a given flag from its text.
   *
   * @param setting the flag, variable or key, for warnings.
   * @throws ValueError
   */
  read(flag: FlagDefinition, typed: string, setting: string): void {
    this.give(flag.name, convert(flag, meantText(flag, typed)));
    this.notices.push(...typingNotices(flag, typed, setting));
  }

  /** Sets the value of a given flag. */
  give(name: string, value: FlagValue): void {
    this.#values.set(name, value);
    this.given.add(name);
  }

  /** Sets a value, but does not mark the flag as given. */
  put(name: string, value: FlagValue): void {
    this.#values.set(name, value);
  }

  isGiven(name: string): boolean {
    return this.given.has(name);
  }

  get(name: string): FlagValue {
    const value = this.#values.get(name);
    invariant(value !== undefined, "no such flag", () => ({ name }));
    return value;
  }

  #typed<T extends FlagValue>(name: string, kinds: readonly string[]): T {
    const kind = findSetting(name)?.kind;
    invariant(kind !== undefined && kinds.includes(kind), "flag is of another kind", () => ({ name, kind }));
    return this.get(name) as T;
  }

  string(name: string): string {
    return this.#typed<string>(name, ["string"]);
  }

  bool(name: string): boolean {
    return this.#typed<boolean>(name, ["bool"]);
  }

  /** Returns a number. Durations are in milliseconds. */
  number(name: string): number {
    return this.#typed<number>(name, ["int", "uint", "uint32", "duration"]);
  }

  strings(name: string): readonly string[] {
    return this.#typed<readonly string[]>(name, ["strings"]);
  }

  urls(name: string): readonly MemberUrl[] {
    return this.#typed<readonly MemberUrl[]>(name, ["urls"]);
  }

  gates(name: string): Gates {
    return this.#typed<Gates>(name, ["gates"]);
  }
}
