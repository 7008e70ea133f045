/** The inputs of a target, in one file: one input a line, in base64. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const lineOf = (input: Uint8Array): string => `${Buffer.from(input).toString("base64")}\n`;

export class Corpus {
  readonly #file: string;

  constructor(root: string, target: string) {
    this.#file = join(root, `${target}.txt`);
  }

  read(): Uint8Array[] {
    if (!existsSync(this.#file)) return [];
    const lines = readFileSync(this.#file, "latin1").split("\n").slice(0, -1);
    return lines.map((line) => new Uint8Array(Buffer.from(line, "base64")));
  }

  add(input: Uint8Array): void {
    mkdirSync(dirname(this.#file), { recursive: true });
    appendFileSync(this.#file, lineOf(input));
  }

  /** Replaces all inputs. The lines are sorted, so that a commit shows only those that have changed. */
  replace(inputs: readonly Uint8Array[]): void {
    mkdirSync(dirname(this.#file), { recursive: true });
    writeFileSync(this.#file, [...new Set(inputs.map(lineOf))].sort().join(""));
  }
}
