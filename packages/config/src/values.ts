/** The values of all flags: the given ones and the defaults. */
import { type FlagField, flagField, type FlagFields, invariant, quoteSetting, settingItems } from "@quorate/base";
import { parseByteSize } from "@quorate/platform";
import type { FlagDefinition } from "./definition.ts";
import { integerValue, parseBool, parseDurationMs, ValueError } from "./go-values.ts";
import type { Notice } from "./outcome.ts";
import { fileSettings, findFlag, type ServerFlagName, type ServerFlagRow, serverFlags } from "./table.ts";
import { ownFlags } from "./table-own.ts";
import { featureGates, laterGates, stageGates } from "./table-service.ts";
import { meantText, typingNotices } from "./typed-value.ts";
import { type MemberUrl, parseMemberUrls } from "./urls.ts";

/** Feature gates by name. Contains only the given ones. */
export type Gates = ReadonlyMap<string, boolean>;

/** The value of each kind of flag. Durations are in milliseconds. */
interface ValueByKind {
  string: string;
  bool: boolean;
  int: number;
  uint: number;
  uint32: number;
  duration: number;
  urls: readonly MemberUrl[];
  strings: readonly string[];
  gates: Gates;
  ignored: string;
}

type FlagValue = ValueByKind[FlagDefinition["kind"]];
/** For code that goes through the tables. Other code names a flag, and the compiler checks that name. */
type NamedFlag = Pick<FlagDefinition, "name">;
type ServerFields = FlagFields<ServerFlagRow, ValueByKind>;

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

/** Stores the value of each flag in a field of its own. It also knows which flags were given. */
class FlagStore {
  /** Flags from the command line, variables or the configuration file. */
  readonly given: Set<string> = new Set();
  /** Given values as etcd reads them, for `etcd-location.ts`. It lacks the variables that etcd ignores. */
  readonly etcdReadings: Map<string, readonly string[]> = new Map();
  /** Warnings about the way in which values were typed. */
  readonly notices: Notice[] = [];

  constructor() {
    for (const flag of [...serverFlags, ...fileSettings]) this.put(flag, convert(flag, flag.fallback));
  }

  /**
   * Sets the value of a given flag from its text.
   *
   * @param setting the flag, variable or key, for warnings.
   * @throws ValueError
   */
  read(flag: FlagDefinition, typed: string, setting: string): void {
    this.give(flag, convert(flag, meantText(flag, typed)));
    this.notices.push(...typingNotices(flag, typed, setting));
  }

  /** Sets the value of a given flag. */
  give(flag: FlagDefinition, value: FlagValue): void {
    this.put(flag, value);
    this.given.add(flag.name);
  }

  /** Sets a value, but does not mark the flag as given. */
  put<Name extends ServerFlagName>(name: Name, value: ServerFields[FlagField<Name>]): void;
  put(flag: NamedFlag, value: FlagValue): void;
  put(flag: NamedFlag | string, value: FlagValue): void {
    Reflect.set(this, flagField(nameOf(flag)), value);
  }

  /** Sets a flag as if the command line had this text. @throws ValueError */
  set(name: ServerFlagName, text: string): void {
    const flag = findFlag(name);
    invariant(flag !== undefined, "a flag is unknown", () => ({ name }));
    this.read(flag, text, `--${name}`);
  }

  isGiven(flag: ServerFlagName | NamedFlag): boolean {
    return this.given.has(nameOf(flag));
  }

  /** Returns the value of a flag whose name is computed. */
  get<Name extends ServerFlagName>(name: Name): ServerFields[FlagField<Name>];
  get(flag: NamedFlag): FlagValue;
  get(flag: NamedFlag | string): unknown {
    return Reflect.get(this, flagField(nameOf(flag)));
  }

  /** Returns the items of a list of words, or the only value as text. */
  texts(flag: NamedFlag): string[] {
    return [this.get(flag)].flat().map(String);
  }
}

const nameOf = (flag: NamedFlag | string): string => (typeof flag === "string" ? flag : flag.name);

/** The values of all flags, such as `dataDir` for `--data-dir`. */
export type FlagValues = FlagStore & ServerFields;

export const defaultValues = (): FlagValues => new FlagStore() as FlagValues;
