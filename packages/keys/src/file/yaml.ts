/** Parses YAML without types, so that `1.10`, `007` and `no` keep their spelling. */
import {
  checkDepth,
  type FileNode,
  fileKeysMax,
  KeyFileError,
  type Nesting,
  smallerFilesAdvice,
  syntaxError,
  textNode,
} from "./tree.ts";

const standardTag = "tag:yaml.org,2002:";
const quoteAdvice = "If this is a text, put it in quotes.";

/** Returns the root of each document that is not empty. @throws KeyFileError */
export async function parseYamlTrees(source: string, nesting: Nesting): Promise<FileNode[]> {
  const { Composer, CST, isAlias, isMap, isScalar, isSeq, LineCounter, Parser } = await import(
    "./key-file-libraries.ts"
  );
  // Files that were joined may have a byte order mark in the middle.
  const text = source.replace(/\r\n?/g, "\n").replace(/^\ufeff/gm, "");
  const lineCounter = new LineCounter();
  lineCounter.addNewLine = (offset) => {
    if (lineCounter.lineStarts.length > fileKeysMax)
      throw new KeyFileError(undefined, `the YAML has more than ${fileKeysMax} lines`, smallerFilesAdvice);
    return lineCounter.lineStarts.push(offset);
  };
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const fail = (offset: number, message: string): never => {
    throw syntaxError(text, offset, lineAt(offset), `invalid YAML: ${message}`);
  };
  /** The values in double quotes, by their offsets. */
  const quoted = new Map<number, FileNode>();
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
      const spelling = node.source ?? "";
      const isNull =
        node.tag === undefined
          ? node.type === "PLAIN" && /^(|~|null|Null|NULL)$/.test(spelling)
          : node.tag === `${standardTag}null`;
      result = isNull ? { kind: "null", line } : (quoted.get(node.range?.[0] ?? -1) ?? textNode(spelling, line));
      if (node.tag === `${standardTag}binary`)
        result = { kind: "object", line, fields: [{ name: "base64", line, value: result }] };
    } else if (isSeq(node)) {
      checkDepth(nesting, depth, line);
      result = { kind: "list", line, items: node.items.map((item) => toNode(item, depth + 1, line)) };
    } else {
      checkDepth(nesting, depth, line);
      const fields = node.items.map(({ key, value }) => {
        const name = toNode(key, depth + 1, line);
        // A bare `null` is a name like any other.
        const bare = name.kind === "null" && isScalar(key) && key.source !== "" ? key.source : undefined;
        const spelling = name.kind === "text" ? name.bytes.toString() : bare;
        if (spelling === undefined) throw new KeyFileError(name.line, "a name is not a text", quoteAdvice);
        return { name: spelling, line: name.line, value: toNode(value, depth + 1, name.line) };
      });
      result = { kind: "object", line, fields };
    }
    if (node.anchor !== undefined) anchors.set(node.anchor, result);
    return result;
  }

  const tokens = [...new Parser(lineCounter.addNewLine).parse(text)];
  // The library builds a value in double quotes one character at a time, and V8 keeps 32 bytes for each step. So each
  // such value is converted to bytes by itself, and the library composes the document with an empty one.
  for (const token of tokens) {
    if (token.type !== "document" || token.value?.type !== "block-map") continue;
    for (const { value } of token.value.items) {
      if (value?.type !== "double-quoted-scalar") continue;
      const scalar = CST.resolveAsScalar(value, true, (offset, _code, message) => fail(offset, message));
      quoted.set(value.offset, textNode(scalar.value, lineAt(value.offset)));
      value.source = '""';
    }
  }
  // The library's search for repeated names takes quadratic time.
  const documents = [...new Composer({ schema: "failsafe", uniqueKeys: false }).compose(tokens, true, text.length)];
  return documents.flatMap(({ errors: [error], contents }) => {
    if (error !== undefined) fail(error.pos[0], error.message);
    const root = toNode(contents, 0, 1);
    return root.kind === "null" ? [] : [root];
  });
}
