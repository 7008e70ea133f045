/**
 * Settings as people type them. Environment files, unit files and manifests pass on characters that a shell would
 * remove: quotation marks, spaces, the carriage return of a Windows line end, and a byte order mark.
 */

const quotes: readonly string[] = ['""', "''", "“”", "‘’", "„“"];

/** Removes white space, a byte order mark and one pair of quotation marks around a value. */
export function cleanSetting(text: string): string {
  const trimmed = text.trim();
  const inner = trimmed.slice(1, -1);
  const pair = trimmed.length < 2 ? undefined : quotes.find(([a, z]) => trimmed[0] === a && trimmed.at(-1) === z);
  if (pair === undefined) return trimmed;
  // In `"a","b"` and `"a"="b"`, the marks belong to the parts.
  const hasParts = inner.split(pair.charAt(1)).some((rest, at) => at > 0 && /^ *[,=]/.test(rest));
  return hasParts ? trimmed : inner.trim();
}

/** Splits a list at its commas. The items are clean, and none is empty. */
export function settingItems(text: string): string[] {
  return cleanSetting(text)
    .split(",")
    .map(cleanSetting)
    .filter((item) => item !== "");
}

/** Names the characters that `cleanSetting` removes, for a message. Undefined if the value is clean. */
export function strayCharacters(text: string): string | undefined {
  const clean = cleanSetting(text);
  if (clean === text) return undefined;
  const found = [
    text.includes("\ufeff") && "a byte order mark (BOM)",
    clean !== text.trim() && "quotation marks",
    text.includes("\r") && "a carriage return (CR) of a Windows line end",
  ].filter((name) => name !== false);
  return found.length === 0 ? "white space at its start or end" : found.join(" and ");
}

const doubts: readonly (readonly [RegExp, string])[] = [
  [/\s#/, 'a comment with "#"'],
  [/^~[/\\]/, 'a "~" that no shell has replaced by the home directory'],
  [/\$[{(]?[A-Z_]{2}/, "a variable that was not replaced by its value"],
  // With escapes, the bundles are ASCII, which V8 loads faster and stores in half the memory.
  [/^["\u201c][^"\u201d]*$|^[^"\u201c]*["\u201d]$/, "a single quotation mark"],
  [/\r(?!\n)/, "a carriage return (CR) in its middle"],
  [/\ufffd/, "bytes that are not UTF-8"],
];

/** Names a part of a clean value that is valid but probably a mistake, for a message. Undefined if there is none. */
export function doubtfulPart(text: string): string | undefined {
  return doubts.find(([pattern]) => pattern.test(text))?.[1];
}

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Returns the name under which a variable is set. The first name in an environment file can begin with a byte order
 * mark, and `NAME = value` gives a name that ends with a space.
 */
export function typedVariableName(variables: Variables, name: string): string {
  if (variables[name] !== undefined) return name;
  return [`\ufeff${name}`, `${name} `, `\ufeff${name} `].find((typed) => variables[typed] !== undefined) ?? name;
}

/**
 * Returns the first part of a list that a shell has split at the space after a comma, as in `--endpoints a:1, b:1`.
 * Undefined if the command line has none.
 */
export function splitListIn(args: readonly string[]): string | undefined {
  return args.find((arg, at) => {
    const isOfFlag = arg.startsWith("--") || /^--[^=]+$/.test(args[at - 1] ?? "");
    return isOfFlag && arg.endsWith(",") && /^[^-].*:\d+,?$/.test(args[at + 1]?.trim() ?? "");
  });
}

/** The advice for a result of `splitListIn`. */
export const splitListAdvice =
  "a space after a comma ends the list; remove the space, or put the list in quotation marks";
