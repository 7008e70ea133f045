/** Parses flags in GNU style. Errors have the texts of pflag, the library of etcd's tools. */
import {
  cleanSetting,
  durationMs,
  errorText,
  type FlagField,
  flagField,
  type FlagFields,
  invariant,
  settingItems,
  strayCharacters,
  typedVariableName,
  timerMsMax,
} from "@quorate/base";
import { toCounter } from "./numbers.ts";
import { type Option, type OptionRow, type OptionValueByKind, toOptions } from "./option.ts";
import { flagSuggestion } from "./suggestion.ts";

/** The command line is invalid. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  /** The lines for stderr: the message, and the suggestion for a mistyped flag. */
  readonly lines: string;

  constructor(message: string, suggestion = "") {
    super(message);
    this.lines = `Error: ${message}\n${suggestion}`;
  }
}

const words: ReadonlyMap<string, boolean> = new Map([
  ...["1", "t", "T", "true", "TRUE", "True"].map((word) => [word, true] as const),
  ...["0", "f", "F", "false", "FALSE", "False"].map((word) => [word, false] as const),
]);

/** Parses an integer like Go: `0x1f`, `0b11`, `0o17` and `017` are not decimal. */
function integer(text: string): number {
  const fail = (why: string): Error => new Error(`strconv.ParseInt: parsing ${JSON.stringify(text)}: ${why}`);
  const match = /^([+-]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|0|[1-9]\d*)$/i.exec(text);
  if (match === null) throw fail("invalid syntax");
  const size = BigInt((match[2] as string).replace(/^0(?=\d)/, "0o"));
  const value = toCounter(match[1] === "-" ? -size : size);
  if (value === undefined) throw fail("value out of range");
  return value;
}

function unsigned(text: string): number {
  if (/^[+-]/.test(text)) throw new Error(`strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`);
  return integer(text);
}

type OptionValue = OptionValueByKind[Option["kind"]];

function convert(option: Option, typed: string): OptionValue {
  const text = option.isExact === true ? typed : cleanSetting(typed);
  if (option.kind === "int") return integer(text);
  if (option.kind === "uint") return unsigned(text);
  if (option.kind === "duration") return Math.min(durationMs(text), timerMsMax);
  if (option.kind === "list") return option.isExact === true ? [text] : settingItems(text);
  if (option.kind === "string") return text;
  const value = words.get(text);
  if (value === undefined) throw new Error(`strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
  return value;
}

/** Options that have the field of each of these flags. A name that is only known to be a `string` fits none. */
export type Declaring<Name extends string, Value = OptionValue> = ParsedOptions &
  Readonly<Record<FlagField<Name>, Value>>;

/** The options of one invocation. Each value is a field of this object, and `Options` has the types of these fields. */
export class ParsedOptions {
  readonly #given: Set<string> = new Set();
  readonly #typed: Set<string> = new Set();
  readonly list: readonly Option[];
  /** Number of arguments before `--`. Undefined without `--`. */
  wordsBeforeDashes: number | undefined = undefined;

  constructor(list: readonly Option[]) {
    this.list = list;
    for (const option of list) {
      invariant(!(flagField(option.name) in ParsedOptions.prototype), "the field of a flag would hide a method");
      this.#put(option, convert(option, option.fallback));
    }
  }

  #put({ name }: Option, value: OptionValue): void {
    Reflect.set(this, flagField(name), value);
  }

  find(name: string): Option | undefined {
    return this.list.find((option) => option.name === name);
  }

  /** Sets a value. The second value of a list is added to the first one. */
  set(option: Option, text: string): void {
    const value = convert(option, text);
    const isNext = option.kind === "list" && this.#given.has(option.name);
    this.#put(option, isNext ? [this.get(option), value].flat().map(String) : value);
    this.#given.add(option.name);
  }

  /** Sets the value of a flag of the kind `string`. */
  replace<Name extends string>(this: Declaring<NoInfer<Name>, string>, name: Name, text: string): void {
    this.set(this.find(name) as Option, text);
  }

  /** Sets a value from the command line. */
  give(option: Option, text: string): void {
    try {
      this.set(option, text);
      this.#typed.add(option.name);
    } catch (error) {
      const why = errorText(error);
      const shown = option.letter === undefined ? `--${option.name}` : `-${option.letter}, --${option.name}`;
      throw new UsageError(`invalid argument ${JSON.stringify(text)} for "${shown}" flag: ${why}`);
    }
  }

  /** Tells whether the command line or a variable has set this flag. */
  given<Name extends string>(this: Declaring<NoInfer<Name>>, name: Name): boolean;
  given(option: Option): boolean;
  given(flag: Option | string): boolean {
    return this.#given.has(nameOf(flag));
  }

  /** Returns the first of these flags that is given. */
  firstGiven<Name extends string>(this: Declaring<NoInfer<Name>>, ...names: readonly Name[]): Name | undefined {
    return names.find((name) => this.#given.has(name));
  }

  /** Tells whether the value is from the command line, and not from a variable. */
  isTyped<Name extends string>(this: Declaring<NoInfer<Name>>, name: Name): boolean {
    return this.#typed.has(name);
  }

  /** Returns the value of a flag whose name is computed. */
  get<Name extends string, Fields extends Declaring<Name>>(this: Fields, name: Name): Fields[FlagField<Name>];
  get(option: Option): OptionValue;
  get(flag: Option | string): unknown {
    return Reflect.get(this, flagField(nameOf(flag)));
  }
}

const nameOf = (flag: Option | string): string => (typeof flag === "string" ? flag : flag.name);

type RowsIn<Declared> = Declared extends OptionRow
  ? Declared
  : Declared extends readonly OptionRow[]
    ? Declared[number]
    : never;

/** Parsed options with a field for each declared flag. `Declared` is the type of a row, of a table, or a union of those. */
export type Options<Declared = never> = ParsedOptions & FlagFields<RowsIn<Declared>, OptionValueByKind>;

/** Returns the defaults of a table, which `parseOptions` then overwrites. */
export const defaultOptions = <const Rows extends readonly OptionRow[]>(rows: Rows): Options<Rows> =>
  new ParsedOptions(toOptions(rows)) as Options<Rows>;

/** One use of a flag on the command line. The word `-pwjson` has two. */
interface Mention {
  /** Undefined if the command has no such flag. */
  readonly option: Option | undefined;
  /** The value, if it is in the same word. */
  readonly text: string | undefined;
  /** The word for this flag in error messages. */
  readonly noun: "flag" | "shorthand flag";
  readonly label: string;
}

/** `--name=text`, or `--name` with any white space after it. */
const namedForm = /^--(?!-)(?:([^=]+)=(.*)|([^=]*[^=\s])\s*)$/s;

/** Splits a word that starts with a dash into its flags. Returns none if the word is malformed. */
function mentionsIn(word: string, options: ParsedOptions): Mention[] {
  if (word.startsWith("--")) {
    const [, assigned, text, name = assigned] = namedForm.exec(word) ?? [];
    return name === undefined ? [] : [{ option: options.find(name), text, noun: "flag", label: `--${name}` }];
  }
  // A boolean's letter stands alone unless `=` follows. Any other letter takes the rest of the word.
  const booleans = options.list.map(({ kind, letter = "" }) => (kind === "bool" ? letter : "")).join("");
  const parts = word.slice(1).match(new RegExp(`[${booleans}](?!=)|.+`, "gs")) ?? [];
  return parts.map((part) => ({
    option: options.list.find(({ letter }) => letter === part[0]),
    text: part.length === 1 ? undefined : part.replace(/^.=?/s, ""),
    noun: "shorthand flag",
    label: `'${part[0]}' in ${word}`,
  }));
}

/**
 * Parses flags and arguments in any order. `--` ends the flags. Returns the arguments.
 *
 * @throws UsageError for the leftmost mistake.
 */
export function parseOptions(args: readonly string[], options: ParsedOptions): string[] {
  const positional: string[] = [];
  const unread = args.values();
  for (const typed of unread) {
    if (typed === "--") {
      options.wordsBeforeDashes = positional.length;
      break;
    }
    if (!/^-./s.test(typed)) {
      positional.push(typed);
      continue;
    }
    // A script with Windows line ends leaves a carriage return after its last word.
    const word = typed.replace(/^(-\w)\r$/, "$1");
    const mentions = mentionsIn(word, options);
    if (mentions.length === 0) throw new UsageError(`bad flag syntax: ${word}`);
    for (const { option, text, noun, label } of mentions) {
      if (option === undefined) throw unknownFlag(`unknown ${noun}: ${label}`, word, options);
      const value = text ?? (option.kind === "bool" ? "true" : unread.next().value);
      if (value === undefined) throw new UsageError(`flag needs an argument: ${label}`);
      options.give(option, value);
    }
  }
  return [...positional, ...unread];
}

function unknownFlag(message: string, arg: string, options: ParsedOptions): UsageError {
  const names = options.list.map(({ name }) => name);
  return new UsageError(message, flagSuggestion(arg.replace(/=.*/s, ""), names));
}

/** Warns of characters that count in an exact value, although they look like a mistake. */
export function warnOfStrayCharacters(what: string, text: string, warn: (text: string) => void): void {
  const stray = strayCharacters(text);
  if (stray !== undefined) warn(`Warning: ${what} has ${stray}; this counts as a part of it.\n`);
}

/**
 * Sets options from environment variables, for example `--endpoints` from `ETCDCTL_ENDPOINTS`. A flag wins over its
 * variable.
 *
 * @param list the options that have a variable.
 */
export function takeVariables(
  prefix: string,
  options: ParsedOptions,
  variables: Readonly<Record<string, string | undefined>>,
  warn: (text: string) => void,
  list: readonly Option[] = options.list,
): void {
  const keys = ["WATCH_KEY", "WATCH_RANGE_END"].map((name) => prefix + name);
  for (const name of keys) warnOfStrayCharacters(name, variables[name] ?? "", warn);
  const known = new Set([`${prefix}API`, ...keys]);
  for (const option of list) {
    const variable = prefix + option.name.toUpperCase().replaceAll("-", "_");
    const typedName = typedVariableName(variables, variable);
    known.add(typedName);
    const text = variables[typedName] ?? "";
    if ((option.isExact === true ? text : cleanSetting(text)) === "") continue;
    if (options.given(option)) continue;
    try {
      options.set(option, text);
    } catch (error) {
      // etcd's tools ignore such a variable.
      warn(`ignored ${variable}: invalid value ${JSON.stringify(text)}: ${errorText(error)}\n`);
    }
  }
  for (const name of Object.keys(variables)) {
    if (name.trim().toUpperCase().startsWith(prefix) && !known.has(name))
      warn(`unrecognized environment variable ${name}\n`);
  }
}
