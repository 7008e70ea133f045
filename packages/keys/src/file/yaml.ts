/** Parses YAML without types, so that `1.10`, `007` and `no` keep their spelling. */
import type { ScalarTag } from "yaml";
import { checkDepth, type FileNode, fileKeysMax, KeyFileError, splitAdvice, textNode } from "./tree.ts";

const standardTag = "tag:yaml.org,2002:";
const quoteAdvice = "If this is a text, put it in quotes.";

/**
 * The library builds a quoted string one character at a time, and V8 keeps 32 bytes for each step until the string is
 * read. So this tag reads each string at once.
 */
const flatString: ScalarTag = {
  tag: `${standardTag}str`,
  default: true,
  resolve: (text) => {
    Buffer.byteLength(text);
    return text;
  },
};

/** Returns the root of each document that is not empty. @throws KeyFileError */
export async function parseYamlTrees(source: string): Promise<FileNode[]> {
  const { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments } = await import("./key-file-libraries.ts");
  const lineCounter = new LineCounter();
  lineCounter.addNewLine = (offset) => {
    if (lineCounter.lineStarts.length > fileKeysMax)
      throw new KeyFileError(undefined, `the YAML has more than ${fileKeysMax} lines`, splitAdvice);
    return lineCounter.lineStarts.push(offset);
  };
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const anchors = new Map<string, FileNode>();

  function toNode(node: unknown, depth: number, parentLine: number): FileNode {
    if (!(isAlias(node) || isScalar(node) || isMap(node) || isSeq(node))) return { kind: "null", line: parentLine };
    const line = lineAt(node.range?.[0] ?? 0);
    if (isAlias(node)) {
      const target = anchors.get(node.source);
      if (target === undefined) throw new KeyFileError(line, "an alias has no anchor before it", quoteAdvice);
      return { ...target, line };
    }
    if (node.tag?.startsWith(standardTag) === false)
      throw new KeyFileError(line, "a value that begins with ! is a tag, which cannot be imported", quoteAdvice);
    let result: FileNode;
    if (isScalar(node)) {
      const text = node.source ?? "";
      const isNull =
        node.tag === undefined
          ? node.type === "PLAIN" && /^(|~|null|Null|NULL)$/.test(text)
          : node.tag === `${standardTag}null`;
      result = isNull ? { kind: "null", line } : textNode(text, line);
      if (node.tag === `${standardTag}binary`)
        result = { kind: "object", line, fields: [{ name: "base64", line, value: result }] };
    } else if (isSeq(node)) {
      checkDepth(depth, line);
      result = { kind: "list", line, items: node.items.map((item) => toNode(item, depth + 1, line)) };
    } else {
      checkDepth(depth, line);
      const fields = node.items.map(({ key, value }) => {
        const name = toNode(key, depth + 1, line);
        // A bare `null` is a name like any other.
        const text =
          name.kind === "text"
            ? name.bytes.toString()
            : (name.kind === "null" && isScalar(key) && key.source) || undefined;
        if (text === undefined) throw new KeyFileError(name.line, "a name is not a text", quoteAdvice);
        return { name: text, line: name.line, value: toNode(value, depth + 1, name.line) };
      });
      result = { kind: "object", line, fields };
    }
    if (node.anchor !== undefined) anchors.set(node.anchor, result);
    return result;
  }

  // Files that were joined may have a byte order mark in the middle.
  const text = source.replace(/\r\n?/g, "\n").replace(/^\ufeff/gm, "");
  const documents = parseAllDocuments(text, {
    schema: "failsafe",
    customTags: (tags) => [flatString, ...tags],
    lineCounter,
    prettyErrors: false,
    // The library's search for repeated names takes quadratic time.
    uniqueKeys: false,
  });
  return documents.flatMap(({ errors: [error], contents }) => {
    if (error !== undefined) throw new KeyFileError(lineAt(error.pos[0]), `invalid YAML: ${error.message}`);
    const root = toNode(contents, 0, 1);
    return root.kind === "null" ? [] : [root];
  });
}
