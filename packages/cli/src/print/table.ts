/** Draws tables like etcdctl: centered headings in capitals, cells aligned to the right and wrapped at 30 columns. */

const foldColumns = 30;

function width(text: string): number {
  return Array.from(text).length;
}

interface Cell {
  readonly lines: readonly string[];
  readonly columns: number;
}

/** Wraps text at spaces. A longer word gets a longer line. */
function fold(text: string): Cell {
  const words = text.replaceAll("\n", " ").split(" ");
  const longest = words.reduce((most, word) => Math.max(most, width(word)), 0);
  const wanted = Math.min(width(text), foldColumns);
  const lines = balance(words, Math.max(wanted, longest));
  return { lines, columns: lines.reduce((most, line) => Math.max(most, width(line)), wanted) };
}

/** Chooses line breaks with the least sum of squared gaps at the line ends. The last line does not count. */
function balance(words: readonly string[], limit: number): string[] {
  const count = words.length;
  const cost: number[] = new Array<number>(count + 1).fill(Number.POSITIVE_INFINITY);
  const next: number[] = new Array<number>(count).fill(count);
  cost[count] = 0;
  for (let from = count - 1; from >= 0; from--) {
    let length = -1;
    for (let to = from + 1; to <= count; to++) {
      length += 1 + width(words[to - 1] as string);
      if (length > limit && to > from + 1) break;
      const gap = to === count && length <= limit ? 0 : (limit - length) ** 2;
      const total = gap + (cost[to] as number);
      if (total >= (cost[from] as number)) continue;
      cost[from] = total;
      next[from] = to;
    }
  }
  const lines: string[] = [];
  for (let from = 0; from < count; from = next[from] as number) {
    lines.push(words.slice(from, next[from]).join(" "));
  }
  return lines;
}

function center(text: string, columns: number): string {
  const gap = columns - width(text);
  const left = Math.floor(gap / 2);
  return " ".repeat(Math.max(0, left)) + text + " ".repeat(Math.max(0, gap - left));
}

function padLeft(text: string, columns: number): string {
  return " ".repeat(Math.max(0, columns - width(text))) + text;
}

/** Returns a table. It ends with a newline. */
export function asciiTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const titles = header.map((title) => title.replaceAll("_", " ").toUpperCase());
  const folded = rows.map((row) => row.map(fold));
  const columns = titles.map((title, at) => {
    return folded.reduce((most, row) => Math.max(most, row[at]?.columns ?? 0), width(title));
  });
  const rule = `+${columns.map((column) => "-".repeat(column + 2)).join("+")}+\n`;
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;
  let text = rule + line(titles.map((title, at) => center(title, columns[at] as number))) + rule;
  for (const row of folded) {
    const height = row.reduce((most, cell) => Math.max(most, cell.lines.length), 1);
    for (let i = 0; i < height; i++) {
      text += line(row.map((cell, at) => padLeft(cell.lines[i] ?? "", columns[at] as number)));
    }
  }
  return text + rule;
}

/** Yields rows as plain columns, aligned to the left. No column is padded beyond 200 characters. */
export function* columnLines(rows: readonly (readonly string[])[]): Generator<string, void> {
  const widths = (rows[0] ?? []).map((_, at) =>
    rows.reduce((most, row) => Math.max(most, Math.min(row[at]?.length ?? 0, 200)), 0),
  );
  for (const row of rows)
    yield row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join("  ")
      .trimEnd();
}

export const columns = (rows: readonly (readonly string[])[]): string =>
  Array.from(columnLines(rows), (line) => `${line}\n`).join("");
