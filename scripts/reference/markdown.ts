/** Puts a generated table into a page that is otherwise written by hand. */

export interface Table {
  /** The path from the root of the repository. */
  readonly page: string;
  /** Names the table in the comment that stands before it. */
  readonly name: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const line = (cells: readonly string[]): string =>
  `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`;

/**
 * Returns the text of a page with the current table after its comment, in place of the table that stood there.
 *
 * @throws Error if the page lacks the comment.
 */
export function withTable(text: string, { page, name, head, rows }: Table): string {
  const comment = `<!-- npm run reference writes this table: ${name} -->\n`;
  const at = text.indexOf(comment);
  if (at < 0) throw new Error(`${page} lacks the line ${comment}`);
  const rest = text.slice(at + comment.length).replace(/^\n(\|.*\n)+/, "");
  const table = [head, head.map(() => "---"), ...rows].map(line).join("");
  return `${text.slice(0, at)}${comment}\n${table}${rest}`;
}
