/** Writes the keys below a prefix as JSON, one key a line, so that git shows useful differences. */
import { isUtf8 } from "node:buffer";
import type { Client } from "@quorate/client";
import { KeysError } from "./errors.ts";
import { fileBytesMax, fileKeysMax } from "./file/tree.ts";
import { jsonText, keyText, toBuffer } from "./preview.ts";
import { rangeOfPrefix, readKeys, type ReadOptions } from "./ranges.ts";

const chunkCharacters = 64 * 1024;

export interface ExportOptions extends ReadOptions {
  /** Receives the file in parts. The export waits for it. */
  readonly write: (text: string) => Promise<void>;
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
  let [keys, leased, bytes, chunk] = [0, 0, 0, ""];
  const flush = async (): Promise<void> => {
    bytes += Buffer.byteLength(chunk);
    await options.write(chunk);
    chunk = "";
  };
  await options.write("{");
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
    chunk += `${keys === 0 ? "" : ","}\n  ${jsonText(name.toString())}: ${valueJson(toBuffer(value))}`;
    keys += 1;
    if (chunk.length >= chunkCharacters) await flush();
  }
  chunk += keys === 0 ? "}\n" : "\n}\n";
  await flush();
  return { keys, leased, isImportable: keys <= fileKeysMax && bytes < fileBytesMax };
}
