/** Finds the keys in a parsed file: names with values, or the output of `etcdctl get -w json` or `consul kv export`. */
import { shortKeyText } from "../quoting.ts";
import { type FileField, type FileNode, KeyFileError, nestingAdvice, utf8Of } from "./tree.ts";

export interface FileEntry {
  /** The key without the prefix of the import. */
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  readonly line: number;
}

export interface KeyFile {
  readonly entries: readonly FileEntry[];
  /** What the file has, but an import cannot write. Each is a clause without a full stop. */
  readonly warnings: readonly string[];
  /** The file says that it has only some keys of its range. */
  readonly isPartial: boolean;
}

function fieldOf(node: FileNode, name: string): FileNode | undefined {
  const [first, second] = node.kind === "object" ? node.fields.filter((field) => field.name === name) : [];
  if (second !== undefined) throw new KeyFileError(second.line, `the name "${name}" is repeated`);
  return first?.value;
}

const textOf = (node: FileNode | undefined): string | undefined =>
  node?.kind === "text" ? node.bytes.toString() : undefined;

/** Node's decoder would skip what it does not understand. */
function fromBase64(node: FileNode): Buffer {
  const text = textOf(node)?.replace(/\s+/g, "");
  const bytes = Buffer.from(text ?? "", "base64");
  if (text?.padEnd(4 * Math.ceil(text.length / 4), "=") === bytes.toString("base64")) return bytes;
  throw new KeyFileError(node.line, "the text is not valid base64");
}

/** Returns the bytes of a text, or of `{"base64": "…"}`. Undefined for other values. */
export function maybeBytesOf(value: FileNode): Buffer | undefined {
  if (value.kind === "text") return value.bytes;
  const base64 = value.kind === "object" && value.fields.length === 1 ? fieldOf(value, "base64") : undefined;
  return base64 && fromBase64(base64);
}

function plainEntry({ name: text, line, value }: FileField): FileEntry {
  const name = utf8Of(text, line);
  const bytes = maybeBytesOf(value);
  if (bytes !== undefined) return { name, line, value: bytes };
  if (value.kind === "null") {
    const advice =
      'Write "" for an empty value, or "null" for that word. To delete a key, leave it out and add --prune.';
    throw new KeyFileError(line, `${shortKeyText(name)} has no value`, advice);
  }
  const found = value.kind === "list" ? "a list" : "a nested object";
  throw new KeyFileError(line, `the value of ${shortKeyText(name)} is ${found}`, nestingAdvice);
}

/** Both tools write an object for each key, with the value in base64. */
function listedEntry(item: FileNode, nameOf: (key: FileNode & { readonly kind: "text" }) => Uint8Array): FileEntry {
  const key = fieldOf(item, "key");
  const value = fieldOf(item, "value");
  if (key?.kind !== "text") throw new KeyFileError(item.line, 'an item of the list has no "key"');
  const isEmpty = value === undefined || value.kind === "null";
  return { name: nameOf(key), line: key.line, value: isEmpty ? new Uint8Array(0) : fromBase64(value) };
}

const isSet = (item: FileNode, name: string): boolean => (textOf(fieldOf(item, name)) ?? "0") !== "0";

function etcdctlFile(root: FileNode): KeyFile {
  const kvs = fieldOf(root, "kvs");
  if (kvs !== undefined && kvs.kind !== "list") throw new KeyFileError(kvs.line, '"kvs" is not a list');
  const all = kvs?.items ?? [];
  const entries = all.filter((item) => !isSet(item, "lease")).map((item) => listedEntry(item, fromBase64));
  const warnings: string[] = [];
  if (entries.length < all.length) warnings.push(`keys with a lease are left out (${all.length - entries.length})`);
  if (entries.length > 0 && entries.every(({ value }) => value.length === 0))
    warnings.push("all values are empty, as after `get --keys-only`");
  const isPartial = textOf(fieldOf(root, "more")) === "true" || Number(textOf(fieldOf(root, "count"))) > all.length;
  return { entries, warnings, isPartial };
}

function consulFile(items: readonly FileNode[]): KeyFile {
  // Without "flags", the list may be hand-written, and a value such as "true" would be taken for base64.
  const other = items.find((item) => fieldOf(item, "flags") === undefined || fieldOf(item, "value") === undefined);
  if (other !== undefined) {
    const problem = 'the list is not from `consul kv export`, whose items have "key", "flags" and "value"';
    throw new KeyFileError(other.line, problem, formatAdvice);
  }
  const flagged = items.filter((item) => isSet(item, "flags")).length;
  return {
    entries: items.map((item) => listedEntry(item, ({ bytes }) => bytes)),
    warnings: flagged === 0 ? [] : [`the flags of Consul's keys are not imported (${flagged})`],
    isPartial: false,
  };
}

const formatAdvice = 'Write names with values, as in {"db": "pool=50"}, or in YAML as `db: pool=50`.';

/** @throws KeyFileError */
export function keysInTree(root: FileNode): KeyFile {
  if (root.kind === "list") return consulFile(root.items);
  if (root.kind !== "object") throw new KeyFileError(root.line, "the file has no names with values", formatAdvice);
  const header = fieldOf(root, "header");
  const isResponse =
    header !== undefined &&
    ["cluster_id", "member_id", "revision"].filter((name) => fieldOf(header, name) !== undefined).length >= 2;
  return isResponse ? etcdctlFile(root) : { entries: root.fields.map(plainEntry), warnings: [], isPartial: false };
}
