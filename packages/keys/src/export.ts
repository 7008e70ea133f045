/** Writes the keys below a prefix as JSON, one key a line, so that git shows useful differences. */
import { isUtf8 } from "node:buffer";
import type { Client } from "@quorate/client";
import { KeysError } from "./errors.ts";
import { fileBytesMax, fileKeysMax } from "./file/tree.ts";
import { jsonText, keyText, toBuffer } from "./quoting.ts";
import { rangeOfPrefix, readKeys, type ReadOptions } from "./ranges.ts";

const chunkBytes = 1024 * 1024;

export interface ExportOptions extends ReadOptions {
  /** Receives the file in parts. The export waits for it. */
  readonly write: (bytes: Uint8Array) => Promise<void>;
  /** Receives each exported key. */
  readonly onKey?: (key: Uint8Array) => void;
}

export interface Exported {
  readonly keys: number;
  /** The number of keys that were left out, because a copy would outlive their lease. */
  readonly leased: number;
  /** False if the file is above the limits of an import. */
  readonly isImportable: boolean;
}

/** Like git, this takes a value with a zero byte for binary. */
const valueJson = (value: Buffer): string =>
  isUtf8(value) && !value.includes(0) ? jsonText(value.toString()) : `{"base64": "${value.toString("base64")}"}`;

const quote = 0x22;
const backslash = 0x5c;
const plain = 0;
const special = 1;
/** For each byte: `plain`, `special`, or the character that follows the backslash in its escape. */
const escapes = Uint8Array.from({ length: 256 }, (_, byte) => {
  const json = byte < 0x7f ? JSON.stringify(String.fromCharCode(byte)).slice(1, -1) : "";
  return json.length === 1 ? plain : json.length === 2 ? json.charCodeAt(1) : special;
});

/** Collects the bytes of the file. */
class Chunk {
  #bytes: Buffer = Buffer.allocUnsafe(2 * chunkBytes);
  length = 0;

  #reserve(bytes: number): void {
    if (this.length + bytes <= this.#bytes.length) return;
    this.#bytes = Buffer.concat([this.#bytes.subarray(0, this.length)], this.length + bytes);
  }

  add(text: string): void {
    this.#reserve(3 * text.length);
    this.length += this.#bytes.write(text, this.length);
  }

  /** Adds ASCII as a JSON string, several times faster than by way of a string. @returns false for other bytes. */
  maybeAddAscii(value: Uint8Array): boolean {
    this.#reserve(2 * value.length + 2);
    const bytes = this.#bytes;
    let end = this.length;
    bytes[end++] = quote;
    for (let at = 0; at < value.length; at++) {
      const byte = value[at] as number;
      const escape = escapes[byte] as number;
      if (escape === plain) bytes[end++] = byte;
      else if (escape === special) return false;
      else {
        bytes[end++] = backslash;
        bytes[end++] = escape;
      }
    }
    bytes[end++] = quote;
    this.length = end;
    return true;
  }

  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.length);
    this.#bytes = Buffer.allocUnsafe(2 * chunkBytes);
    this.length = 0;
    return taken;
  }
}

/**
 * The closing brace comes last, so an import refuses the file of an export that has failed.
 *
 * @throws KeysError if a key is not UTF-8, and the errors of the client.
 */
export async function exportKeys(
  client: Client,
  prefix: Uint8Array,
  revision: number,
  options: ExportOptions,
): Promise<Exported> {
  const chunk = new Chunk();
  let keys = 0;
  let leased = 0;
  let bytes = 0;
  const flush = (): Promise<void> => {
    bytes += chunk.length;
    return options.write(chunk.take());
  };
  chunk.add("{");
  await flush();
  for await (const { key, value, lease } of readKeys(client, rangeOfPrefix(prefix), revision, options)) {
    if (lease !== 0n) {
      leased += 1;
      continue;
    }
    const name = toBuffer(key).subarray(prefix.length);
    if (!isUtf8(name)) {
      const advice = "`quoratectl get --prefix -w json` writes keys in base64, and `import` reads that too.";
      throw new KeysError(`the key ${keyText(key)} is not UTF-8, so it cannot be a name in JSON`, advice);
    }
    options.onKey?.(key);
    chunk.add(`${keys === 0 ? "" : ","}\n  ${jsonText(name.toString())}: `);
    if (!chunk.maybeAddAscii(value)) chunk.add(valueJson(toBuffer(value)));
    keys += 1;
    if (chunk.length >= chunkBytes) await flush();
  }
  chunk.add(keys === 0 ? "}\n" : "\n}\n");
  await flush();
  return { keys, leased, isImportable: keys <= fileKeysMax && bytes < fileBytesMax };
}
