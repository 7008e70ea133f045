/**
 * Parses configuration files in YAML 1.1, like etcd. JSON works too. This module loads a library, so import it only
 * when needed.
 */
import { errorText } from "@quorate/base";
import { isMap, isScalar, LineCounter, parseDocument, type Scalar, type Tags, visit, type YAMLMap } from "yaml";
import { type YamlMap, YamlError, type YamlValue, YamlWord } from "./yaml-value.ts";

/** Removes sexagesimal numbers such as `12:30`, and dates. Go's YAML library supports neither. */
const withoutTimes = (tags: Tags): Tags =>
  tags.filter((tag) => typeof tag === "string" || (tag.format !== "TIME" && !tag.tag.endsWith(":timestamp")));

/** The line breaks of YAML 1.1. The library knows only LF and CRLF, so a comment would swallow the rest of a file. */
const lineBreaks = /\r\n?|[\u0085\u2028\u2029]/g;

/** Results of copying and saving that the library's messages do not name. */
const hiddenCauses: readonly (readonly [RegExp, string])[] = [
  [/\u00a0/, "; the file has no-break spaces (U+00A0); replace them with spaces"],
  [/^```/m, "; the file has a code fence of Markdown; remove it"],
];

/** @throws YamlError with the line number. */
export function parseYaml(text: string): YamlValue {
  const lineCounter = new LineCounter();
  const options = {
    schema: "yaml-1.1",
    merge: true,
    customTags: withoutTimes,
    intAsBigInt: true,
    uniqueKeys: false,
    // An error must be one line, without a quotation from the file.
    prettyErrors: false,
    lineCounter,
  } as const;
  const document = refusable(() => parseDocument(text.replaceAll(lineBreaks, "\n"), options));
  const [error] = document.errors;
  if (error !== undefined) {
    const cause = hiddenCauses.find(([pattern]) => pattern.test(text))?.[1] ?? "";
    throw new YamlError(`line ${lineCounter.linePos(error.pos[0]).line}: ${error.message}${cause}`);
  }
  refusable(() => visit(document, { Scalar: keepText, Map: renameHiddenGroups }));
  return toValue(refusable((): unknown => document.toJS({ mapAsMap: true })));
}

/** Only the setting knows whether `010` is a number or a name, so such a value keeps its text. */
function keepText(_position: unknown, node: Scalar): void {
  const { value, source } = node;
  if (typeof value === "number" || typeof value === "bigint" || typeof value === "boolean") {
    node.value = new YamlWord(source ?? String(value), value);
  }
}

/** Of two groups with one name, only the last counts, as in etcd. The first stays visible, because it may have a restriction. */
function renameHiddenGroups(_position: unknown, { items }: YAMLMap): void {
  const later = new Set<unknown>();
  for (const { key, value } of items.toReversed()) {
    if (!isScalar(key) || typeof key.value !== "string" || key.value === "<<") continue;
    if (later.has(key.value) && isMap(value)) key.value += " (repeated further down)";
    else later.add(key.value);
  }
}

/** Calls the library. It has no class for its errors about aliases, merge keys and deep nesting. */
function refusable<T>(call: () => T): T {
  try {
    return call();
  } catch (cause) {
    throw new YamlError(errorText(cause), { cause });
  }
}

/** Settings have at most three levels. */
const levelsMax = 100;

function toValue(value: unknown, level = 1): YamlValue {
  if (level > levelsMax) throw new YamlError(`a value contains itself, or has more than ${levelsMax} levels`);
  if (value instanceof YamlWord) return value;
  if (Array.isArray(value)) return value.map((inner) => toValue(inner, level + 1));
  if (value instanceof Map) {
    return new Map(
      [...value].map(([key, inner]) => [key instanceof YamlWord ? key.text : String(key), toValue(inner, level + 1)]),
    ) satisfies YamlMap;
  }
  if (typeof value === "object" && value !== null)
    throw new YamlError("binary values and sets are not supported in a configuration file");
  return value as YamlValue;
}
