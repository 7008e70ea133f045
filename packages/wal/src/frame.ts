/**
 * The format of records in a segment. Each record is in a frame:
 *
 * ```
 * u64 length field, little-endian        n bytes walpb.Record                        p bytes
 * bits 0..55   n                         08 type  10 crc  [1a length data]           zero
 * bits 56..58  p = (8 - n mod 8) mod 8
 * bit 63       1 if p > 0
 * ```
 *
 * A segment starts with a crc record, the metadata and the hard state, unless that is empty. The checksum is CRC-32C
 * over the data of all records since the first segment. The crc record contains the checksum at the end of the previous
 * segment. A segment ends at a length field of 0 or at the end of the file.
 *
 * Worked example, the first two records of a WAL:
 *
 * ```
 * 04 00 00 00 00 00 00 84  08 04 10 00  00 00 00 00                            crc 0
 * 1f 00 00 00 00 00 00 81  08 01 10 ea c6 87 85 03  1a 15 08 c9 … da 01  00   metadata, 21 bytes
 * ```
 */
import { crc32cUpdate, emptyBytes, invariant } from "@quorate/base";
import {
  encodeEntry,
  type Entry,
  type HardState,
  hardStateSize,
  putUvarint,
  uvarintSize,
  writeHardState,
} from "@quorate/raft";

/** `walpb.Record.type`. */
export const RecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;
export type RecordType = (typeof RecordType)[keyof typeof RecordType];

/** No request and no message of a peer is larger. etcd 3.4 cannot read records of 10 MiB or more, which it can write. */
export const recordBytesMax: number = 512 * 1024 * 1024;

/** Size of the buffers in which frames are encoded. */
const bufferBytes = 256 * 1024;
/** Data of at least this size is written from its own memory, without a copy into the buffer. */
const referencedBytesMin = 32 * 1024;
/** Maximum size of a frame without its data: length field, tags, type, checksum, size, padding. */
const frameOverheadMax = 8 + 2 + 6 + 6 + 7;
/** Memory to encode a hard state, which has at most 30 bytes. */
const stateScratch: Uint8Array = new Uint8Array(32);

/**
 * Encodes the frames of one batch, and computes the checksum. Reuses its memory for the next batch. Large data is not
 * copied, so it must not change until it is written.
 */
export class FrameBuffer {
  #buffer: Uint8Array = new Uint8Array(bufferBytes);
  /** Used size of the buffer, and the start of its data that is not in `#parts` yet. */
  #used = 0;
  #partStart = 0;
  #parts: Uint8Array[] = [];
  #length = 0;
  /** The checksum over all data so far. */
  crc: number;

  constructor(crc = 0) {
    this.crc = crc;
  }

  get length(): number {
    return this.#length;
  }

  /** Returns the frames as consecutive parts. They are valid until the next call of any method. */
  parts(): readonly Uint8Array[] {
    this.#endPart();
    return this.#parts;
  }

  /** Returns the frames as one array. It is valid until the next call of any method. */
  bytes(): Uint8Array {
    const parts = this.parts();
    if (parts.length === 1) return parts[0] as Uint8Array;
    const bytes = new Uint8Array(this.#length);
    let at = 0;
    for (const part of parts) {
      bytes.set(part, at);
      at += part.length;
    }
    return bytes;
  }

  /** Removes all frames, but keeps the checksum. */
  clear(): void {
    this.#parts = [];
    this.#used = 0;
    this.#partStart = 0;
    this.#length = 0;
  }

  /** Returns the frames, and removes them from this object. The caller can keep them. Keeps the checksum. */
  take(): Uint8Array[] {
    // Next to large data, the buffer has only a few bytes. To copy them costs much less than a new buffer.
    const parts = this.parts().map((part) => (part.buffer === this.#buffer.buffer ? part.slice() : part));
    this.clear();
    return parts;
  }

  /** Adds a crc record, with which a segment begins. */
  addCrc(): void {
    this.#add(RecordType.crc, emptyBytes, 0, 0);
  }

  addEntry(entry: Entry): void {
    const encoded = encodeEntry(entry);
    this.#add(RecordType.entry, encoded, 0, encoded.length);
  }

  addState(state: HardState): void {
    writeHardState(state, stateScratch, 0);
    this.#add(RecordType.state, stateScratch, 0, hardStateSize(state));
  }

  addData(type: RecordType, data: Uint8Array): void {
    this.#add(type, data, 0, data.length);
  }

  #add(type: RecordType, data: Uint8Array, from: number, to: number): void {
    const size = to - from;
    const crc = crc32cUpdate(this.crc, data, from, to);
    const recordSize = 3 + uvarintSize(crc) + (size === 0 ? 0 : 1 + uvarintSize(size) + size);
    invariant(recordSize < recordBytesMax, "a record is too large for the WAL", () => ({ type, size }));
    const padding = (8 - (recordSize & 7)) & 7;
    const referenced = size >= referencedBytesMin;
    this.#reserve(frameOverheadMax + (referenced ? 0 : size));
    const bytes = this.#buffer;
    let at = this.#used;
    bytes[at] = recordSize & 0xff;
    bytes[at + 1] = (recordSize >>> 8) & 0xff;
    bytes[at + 2] = (recordSize >>> 16) & 0xff;
    bytes[at + 3] = recordSize >>> 24;
    bytes[at + 4] = 0;
    bytes[at + 5] = 0;
    bytes[at + 6] = 0;
    bytes[at + 7] = padding === 0 ? 0 : 0x80 | padding;
    bytes[at + 8] = 0x08;
    bytes[at + 9] = type;
    bytes[at + 10] = 0x10;
    at = putUvarint(bytes, at + 11, crc);
    if (size !== 0) {
      bytes[at] = 0x1a;
      at = putUvarint(bytes, at + 1, size);
      const part = size === data.length ? data : data.subarray(from, to);
      if (referenced) {
        this.#used = at;
        this.#endPart();
        this.#parts.push(part);
      } else {
        bytes.set(part, at);
        at += size;
      }
    }
    for (let i = 0; i < padding; i++) bytes[at++] = 0;
    this.#used = at;
    this.#length += 8 + recordSize + padding;
    this.crc = crc;
  }

  /** Adds the encoded data of the buffer to `#parts`. */
  #endPart(): void {
    if (this.#used === this.#partStart) return;
    this.#parts.push(this.#buffer.subarray(this.#partStart, this.#used));
    this.#partStart = this.#used;
  }

  #reserve(bytes: number): void {
    if (this.#used + bytes <= this.#buffer.length) return;
    this.#endPart();
    this.#buffer = new Uint8Array(bufferBytes);
    this.#used = 0;
    this.#partStart = 0;
  }
}
