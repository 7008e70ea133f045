/** Reads a file of keys in any format and encoding that `import` accepts. */
import { isUtf8 } from "node:buffer";
import { compareBytes, equalBytes } from "@quorate/base";
import { decodeText } from "@quorate/platform";
import { shortKeyText } from "../quoting.ts";
import { type KeyFile, keysInTree } from "./formats.ts";
import { parseJsonTree } from "./json.ts";
import { fileBytesMax, type FileNode, KeyFileError, type Nesting, nestingAdvice, smallerFilesAdvice } from "./tree.ts";
import { parseYamlTrees } from "./yaml.ts";

function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf("\n"); at >= 0 && at < offset; at = text.indexOf("\n", at + 1)) line += 1;
  return line;
}

/** Refuses other encodings than UTF-8 and UTF-16, because a guess would change the values. */
function decodeStrictly(bytes: Uint8Array): string {
  const text = decodeText(bytes);
  const isUtf16 = (bytes[0] === 0xff && bytes[1] === 0xfe) || (bytes[0] === 0xfe && bytes[1] === 0xff);
  const advice = "Save the file as UTF-8.";
  if (isUtf16 && bytes.length % 2 === 1)
    throw new KeyFileError(lineAt(text, text.length), "the file ends in the middle of a character", advice);
  if (!isUtf16 && !isUtf8(bytes))
    throw new KeyFileError(lineAt(text, text.indexOf("\ufffd")), "the text is not valid UTF-8", advice);
  // oxlint-disable-next-line no-control-regex -- JSON and YAML allow these characters only as escapes.
  const control = text.search(/[\0-\x08\x0b\x0c\x0e-\x1f]/);
  if (control >= 0) throw new KeyFileError(lineAt(text, control), "the text has a control character", advice);
  return text;
}

/** The YAML parser accepts much broken JSON, and reads it wrongly. So it never gets a file that looks like JSON. */
const isJson = (text: string, path: string): boolean =>
  !/\.ya?ml$/i.test(path) && (/\.json$/i.test(path) || /^\s*([{[]|\/\*|\/\/(?![^\s]*:\s))/.test(text));

/**
 * @param path only its extension counts. Without a known one, the first character decides.
 * @returns the root of each document.
 * @throws KeyFileError
 */
export async function readTrees(bytes: Uint8Array, path: string, nesting: Nesting): Promise<FileNode[]> {
  if (bytes.length > fileBytesMax)
    throw new KeyFileError(undefined, `the file is larger than ${fileBytesMax / 2 ** 20} MiB`, smallerFilesAdvice);
  const text = decodeStrictly(bytes);
  return await (isJson(text, path) ? parseJsonTree : parseYamlTrees)(text, nesting);
}

/** Returns the entries in the order of their names. @throws KeyFileError */
export async function readKeyFile(bytes: Uint8Array, path: string): Promise<KeyFile> {
  // The output of etcdctl is the deepest format: an object with a list of objects.
  const parts = (await readTrees(bytes, path, { depthMax: 3, advice: nestingAdvice })).map(keysInTree);
  const entries = parts.flatMap((part) => part.entries).sort((a, b) => compareBytes(a.name, b.name));
  for (const [at, { name, line }] of entries.entries()) {
    const earlier = entries[at - 1];
    if (earlier !== undefined && equalBytes(earlier.name, name))
      throw new KeyFileError(line, `the name ${shortKeyText(name)} is repeated; line ${earlier.line} has it too`);
  }
  return { entries, warnings: parts.flatMap((part) => part.warnings), isPartial: parts.some((part) => part.isPartial) };
}
