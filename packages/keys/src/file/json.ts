/** Parses JSON, which may have comments. `JSON.parse` would drop repeated names, and change the spelling of numbers. */
import { checkCount, checkDepth, type FileNode, KeyFileError, type Nesting, syntaxError, textNode } from "./tree.ts";

const problems: Readonly<Record<string, string>> = {
  InvalidSymbol: "a text lacks its double quotes",
  PropertyNameExpected: "a name in double quotes must follow; remove a comma after the last value",
  ValueExpected: "a value is missing",
  ColonExpected: "a colon is missing",
  CommaExpected: "a comma is missing",
  CloseBraceExpected: "the closing } is missing",
  CloseBracketExpected: "the closing ] is missing",
  EndOfFileExpected: "more text follows after the end",
  UnexpectedEndOfComment: "a comment does not end",
  UnexpectedEndOfString: "a string does not end",
  InvalidEscapeCharacter: "a backslash in a string must be written as \\\\",
  InvalidUnicode: "\\u needs four hexadecimal digits",
  InvalidCharacter: "a tab in a string must be written as \\t",
};

/** Returns the root, or nothing for an empty file. @throws KeyFileError */
export async function parseJsonTree(text: string, nesting: Nesting): Promise<FileNode[]> {
  const { printParseErrorCode, visitJson } = await import("./key-file-libraries.ts");
  const roots: FileNode[] = [];
  const open: FileNode[] = [];
  let name = "";
  let nameLine = 0;
  const add = (value: FileNode): void => {
    const parent = open.at(-1);
    if (parent?.kind === "object") checkCount(parent.fields.push({ name, line: nameLine, value }), nameLine);
    else checkCount((parent?.kind === "list" ? parent.items : roots).push(value), value.line);
  };
  const begin = (node: FileNode): void => {
    checkDepth(nesting, open.length, node.line);
    add(node);
    open.push(node);
  };
  const visitor: Parameters<typeof visitJson>[1] = {
    onObjectBegin: (_offset, _length, row) => begin({ kind: "object", line: row + 1, fields: [] }),
    onArrayBegin: (_offset, _length, row) => begin({ kind: "list", line: row + 1, items: [] }),
    onObjectEnd: () => void open.pop(),
    onArrayEnd: () => void open.pop(),
    onObjectProperty: (property, _offset, _length, row) => {
      name = property;
      nameLine = row + 1;
    },
    onLiteralValue: (value: unknown, offset, length, row) => {
      // Read digit by digit, 007 would be the number 0 and a missing comma.
      if (value === 0 && /\d/.test(text[offset + length] ?? ""))
        throw new KeyFileError(row + 1, "invalid JSON: a number with leading zeros needs double quotes");
      const spelling = typeof value === "string" ? value : text.slice(offset, offset + length);
      add(value === null ? { kind: "null", line: row + 1 } : textNode(spelling, row + 1));
    },
    onError: (code, offset, _length, row) => {
      throw syntaxError(
        text,
        offset,
        row + 1,
        `invalid JSON: ${problems[printParseErrorCode(code)] ?? "a number is malformed"}`,
      );
    },
  };
  visitJson(text, visitor, { allowEmptyContent: true });
  return roots;
}
