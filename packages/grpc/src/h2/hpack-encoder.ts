/**
 * Encodes HPACK header blocks (RFC 7541).
 *
 * The encoder puts only fields into the dynamic table that rarely change between calls. So the table soon stops
 * changing, and encoded blocks can be reused.
 */
import { expectCounter } from "@quorate/base";
import { defaultTableBytes } from "./frames.ts";
import { staticFieldIndex, staticNameIndex, staticTableLength } from "./header-field.ts";
import { huffmanEncode, huffmanLength } from "./huffman.ts";

/** A header list: name, value, name, value … Names are lower case, values are byte strings. */
export type FieldPairs = readonly string[];

const indexedNames: ReadonlySet<string> = new Set([
  ":authority",
  ":path",
  ":status",
  "content-type",
  "grpc-accept-encoding",
  "grpc-encoding",
  "grpc-status",
  "te",
  "user-agent",
]);
/** Credentials. They are sent as "never indexed", so that proxies do not put them into their tables either. */
const neverIndexedNames: ReadonlySet<string> = new Set(["authorization", "token", "cookie", "set-cookie"]);
/** Each error has hundreds of bytes in this field. Huffman coding would cost much time, and saves little on Base64. */
const plainName = "grpc-status-details-bin";
/** Larger fields would evict too many others. */
const indexedSizeMax = 512;
const entryOverheadBytes = 32;

export class HpackEncoder {
  /** The fields in the table, oldest first. The map has the number of fields that were inserted before each one. */
  readonly #keys: string[] = [];
  readonly #insertedBefore = new Map<string, number>();
  #inserted = 0;
  #tableBytes = 0;
  #tableBytesMax = defaultTableBytes;
  /** Lowest table size since the last block, or -1. The next block must announce it, and then the current size. */
  #lowestSize = -1;
  #version = 0;
  #out: Buffer = Buffer.allocUnsafeSlow(512);
  #at = 0;

  /** Changes when blocks that were encoded earlier become invalid. */
  get version(): number {
    return this.#version;
  }

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. The table never exceeds the default size. */
  setPeerTableBytes(bytes: number): void {
    const size = bytes < defaultTableBytes ? bytes : defaultTableBytes;
    if (size === this.#tableBytesMax) return;
    if (this.#lowestSize < 0 || size < this.#lowestSize) this.#lowestSize = size;
    this.#tableBytesMax = size;
    this.#version += 1;
    this.#evict(0);
  }

  /**
   * Encodes one list. Send the blocks in the order of these calls.
   *
   * @returns a view of a buffer that the next call overwrites.
   */
  encode(fields: FieldPairs): Uint8Array {
    this.#at = 0;
    this.#writeTableSize();
    for (let i = 0; i + 1 < fields.length; i += 2) this.#field(fields[i] as string, fields[i + 1] as string);
    return this.#out.subarray(0, this.#at);
  }

  #writeTableSize(): void {
    if (this.#lowestSize < 0) return;
    this.#ensureRoom(16);
    if (this.#lowestSize < this.#tableBytesMax) this.#integer(0x20, 5, this.#lowestSize);
    this.#integer(0x20, 5, this.#tableBytesMax);
    this.#lowestSize = -1;
    this.#version += 1;
  }

  #field(name: string, value: string): void {
    this.#ensureRoom((name.length + value.length) * 4 + 32);
    if (name === plainName) {
      this.#integer(0x00, 4, 0);
      this.#plain(name);
      this.#plain(value);
      return;
    }
    const key = `${name}\0${value}`;
    const index = staticFieldIndex.get(key) ?? this.#dynamicIndex(key);
    if (index !== undefined) {
      this.#integer(0x80, 7, index);
      return;
    }
    const size = name.length + value.length + entryOverheadBytes;
    const indexed = indexedNames.has(name) && size <= indexedSizeMax && size <= this.#tableBytesMax;
    const nameIndex = staticNameIndex.get(name) ?? 0;
    if (indexed) this.#integer(0x40, 6, nameIndex);
    else this.#integer(neverIndexedNames.has(name) ? 0x10 : 0x00, 4, nameIndex);
    if (nameIndex === 0) this.#string(name);
    this.#string(value);
    if (indexed) this.#insert(key, size);
  }

  #dynamicIndex(key: string): number | undefined {
    const before = this.#insertedBefore.get(key);
    return before === undefined ? undefined : staticTableLength + this.#inserted - before;
  }

  #insert(key: string, size: number): void {
    this.#evict(size);
    this.#keys.push(key);
    this.#insertedBefore.set(key, this.#inserted);
    this.#inserted += 1;
    this.#tableBytes += size;
    this.#version += 1;
  }

  #evict(room: number): void {
    while (this.#tableBytes + room > this.#tableBytesMax) {
      const oldest = this.#keys.shift();
      if (oldest === undefined) return;
      this.#insertedBefore.delete(oldest);
      this.#tableBytes -= oldest.length - 1 + entryOverheadBytes;
      this.#version += 1;
    }
  }

  #integer(pattern: number, prefixBits: number, value: number): void {
    expectCounter(value);
    const mask = (1 << prefixBits) - 1;
    if (value < mask) {
      this.#out[this.#at++] = pattern | value;
      return;
    }
    this.#out[this.#at++] = pattern | mask;
    let rest = value - mask;
    while (rest >= 0x80) {
      this.#out[this.#at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#out[this.#at++] = rest;
  }

  #plain(text: string): void {
    this.#integer(0, 7, text.length);
    this.#at += this.#out.write(text, this.#at, "latin1");
  }

  #string(text: string): void {
    const bytes = Buffer.from(text, "latin1");
    const coded = huffmanLength(bytes);
    if (coded < bytes.length) {
      this.#integer(0x80, 7, coded);
      this.#at = huffmanEncode(bytes, this.#out, this.#at);
    } else {
      this.#integer(0, 7, bytes.length);
      this.#out.set(bytes, this.#at);
      this.#at += bytes.length;
    }
  }

  #ensureRoom(bytes: number): void {
    if (this.#out.length - this.#at >= bytes) return;
    const larger = Buffer.allocUnsafeSlow((this.#at + bytes) * 2);
    larger.set(this.#out.subarray(0, this.#at));
    this.#out = larger;
  }
}

/** A header list that is sent often. It is encoded again only after the dynamic table has changed. */
export class RepeatedBlock {
  readonly #fields: FieldPairs;
  #version = -1;
  #bytes: Uint8Array = new Uint8Array(0);

  constructor(fields: FieldPairs) {
    this.#fields = fields;
  }

  /** Returns the encoded block. It is valid until the next call. Do not modify it. */
  bytes(encoder: HpackEncoder): Uint8Array {
    if (this.#version === encoder.version) return this.#bytes;
    const before = encoder.version;
    const block = encoder.encode(this.#fields);
    // A block that inserts fields into the table cannot be sent twice.
    if (encoder.version === before) {
      this.#bytes = Uint8Array.prototype.slice.call(block);
      this.#version = before;
    }
    return block;
  }
}
