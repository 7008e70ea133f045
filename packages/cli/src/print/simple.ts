import { decodeKeyValue, type KeyValue } from "@quorate/api";
import type { Io } from "../io.ts";
import type { TextTable } from "./rows.ts";

const newline = new Uint8Array([0x0a]);

/** Writes the default format: lines for people and shell scripts. */
export class SimpleWriter {
  readonly io: Pick<Io, "out" | "err">;
  readonly #isHex: boolean;
  readonly #valueOnly: boolean;

  constructor(io: Pick<Io, "out" | "err">, isHex: boolean, valueOnly: boolean) {
    this.io = io;
    this.#isHex = isHex;
    this.#valueOnly = valueOnly;
  }

  line(text: string): void {
    this.io.out(`${text}\n`);
  }

  /** With `--hex`, bytes look like `\x66\x6f`. */
  #bytes(bytes: Uint8Array): void {
    this.io.out(this.#isHex ? bytes.toHex().replaceAll(/../g, "\\x$&") : bytes);
    this.io.out(newline);
  }

  pair(kv: KeyValue): void {
    if (!this.#valueOnly) this.#bytes(kv.key);
    this.#bytes(kv.value);
  }

  pairs(kvs: readonly Uint8Array[]): void {
    for (const encoded of kvs) this.pair(decodeKeyValue(encoded));
  }

  rows(table: TextTable): void {
    for (const row of table.rows) this.line(row.join(", "));
  }
}
