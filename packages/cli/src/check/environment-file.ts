/**
 * Reads a file for `EnvironmentFile=` as systemd does. Parsers for `.env` files would hide the usual mistakes, because
 * they accept `export`, and a comment after a value.
 */

export interface EnvironmentFile {
  readonly variables: Readonly<Record<string, string>>;
  /** The numbers of the lines that are no comments, and that systemd ignores all the same. */
  readonly ignoredLines: readonly number[];
  /** The numbers of the lines with a setting that systemd takes for the rest of a comment. */
  readonly swallowedLines: readonly number[];
}

/** A part in quotation marks may span lines. Without the closing mark, it lasts to the end of the file. */
const singleQuoted = /'([^']*)'?/.source;
const doubleQuoted = /"((?:[^"\\]|\\[^])*)"?/.source;
/** Once a value has a plain character, quotation marks are plain too. */
const plain = /((?:[^\\\r\n]|\\[^])+)/.source;
const valuePart = new RegExp(`[ \\t]*(?:${singleQuoted}|${doubleQuoted}|${plain})`, "y");
const lineStart = /[ \t\r\n]*(?:[#;][^\r\n]*|([^=\r\n]*)(=?))/y;
/** Before this version of systemd, a backslash continues a comment on the next line. */
const plainCommentsVersion = 254;
const olderLineStart = /[ \t\r\n]*(?:[#;](?:[^\\\r\n]|\\[^]?)*|([^=\r\n]*)(=?))/y;
/** Other lines may be the rest of a value that is commented out on purpose. */
const swallowedSetting = /(?<=\\\n)[ \t]*[A-Z_][A-Z\d_]*[ \t]*=/g;

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

function textOf([, single, double, bare = ""]: RegExpExecArray): string {
  const unescape = (_: string, character: string): string => (/[\r\n]/.test(character) ? "" : character);
  if (single !== undefined) return single;
  if (double !== undefined) return double.replaceAll(/\\(["\\`$\n])/g, unescape);
  return bare.replace(/(?<!\\)[ \t]+$/, "").replaceAll(/\\([^])/g, unescape);
}

/**
 * @param text decoded as UTF-8, with U+FFFD for other bytes. systemd accepts those only in a comment.
 * @param systemdVersion 0 if it is unknown.
 * @returns undefined if systemd refuses the file for its encoding.
 */
export function parseEnvironmentFile(text: string, systemdVersion: number): EnvironmentFile | undefined {
  if (text.includes("\0")) return undefined;
  const startPattern = systemdVersion < plainCommentsVersion ? olderLineStart : lineStart;
  const lineAt = (at: number): number => text.slice(0, at).split("\n").length;
  const variables = new Map<string, string>();
  const ignoredLines: number[] = [];
  const swallowedLines: number[] = [];
  for (let at = 0; at < text.length;) {
    const [start = "", typedName, equals] = matchAt(startPattern, text, at) ?? [];
    for (const { index } of start.matchAll(swallowedSetting)) swallowedLines.push(lineAt(at + index));
    at += start.length;
    const lineNumber = lineAt(at);
    let value = "";
    for (let part = equals ? matchAt(valuePart, text, at) : null; part !== null; part = matchAt(valuePart, text, at)) {
      value += textOf(part);
      at += part[0].length;
    }
    if (typedName === undefined) continue;
    const name = typedName.replace(/[ \t]+$/, "");
    if (equals && (name + value).includes("\ufffd")) return undefined;
    if (equals && /^[A-Za-z_]\w*$/.test(name)) variables.set(name, value);
    // An editor may put a byte order mark before the first comment.
    else if (!/^\s*([#;]|$)/.test(name + equals)) ignoredLines.push(lineNumber);
  }
  return { variables: Object.fromEntries(variables), ignoredLines, swallowedLines };
}
