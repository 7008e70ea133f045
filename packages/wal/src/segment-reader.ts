/**
 * Reads the records of one segment, and decides whether damage can be repaired.
 *
 * A *torn* record was not completely written before a crash. It was never acknowledged, so the WAL can be truncated
 * there. A *corrupt* record was durable and has changed. The member must not start, because truncating the WAL could
 * lose acknowledged entries. To distinguish the two, the reader uses that a disk writes complete sectors in any order,
 * and that the unused space is zero:
 *
 * | found | result |
 * | --- | --- |
 * | length field 0, and the rest of its sector is zero | end of the segment |
 * | length field 0, and the rest of its sector is not zero | corrupt |
 * | the file ends inside a frame, and the record does not contradict the length field | torn |
 * | the record contradicts the length field | corrupt |
 * | wrong checksum or invalid record, and the part of the record in one of its sectors is zero | torn |
 * | the same, but the record ends with a zero, and only zeros follow | torn |
 * | the same in all other cases | corrupt |
 *
 * One flipped bit is not detected: a length of 8 or 16 in the last eight bytes of a sector that became 0. It looks like
 * a lost sector.
 *
 * etcd has only the first, third and fifth rule. It treats every length that is too large as torn. So in etcd, a
 * flipped bit in a length field can lose entries.
 */
import { crc32cUpdate, type DiskFile, emptyBytes, sectorBytes } from "@quorate/base";
import { WalCorruptError } from "./errors.ts";
import { RecordType } from "./frame.ts";

const chunkBytes = 1024 * 1024;

/** The result of `next`: a record, the end of the segment, or a torn record at `offset`. */
export type ReadOutcome = "record" | "end" | "torn";

export class SegmentReader {
  readonly #file: DiskFile;
  readonly path: string;
  readonly #size: number;
  #chunk: Uint8Array = emptyBytes;
  #chunkAt = 0;
  /** The memory of all chunks, if the caller keeps no part of a record. */
  #shared: Uint8Array | undefined;

  /** Position of the current record's frame. After "end" and "torn", the end of the last valid record. */
  offset = 0;
  /** Position of the next frame. */
  #next = 0;
  /** The checksum over all data up to the end of the current record. */
  crc: number;
  type = 0;
  /**
   * The data of the current record is `[from, to)` of `buffer`. Callers can keep parts, unless the reader `lends`.
   */
  buffer: Uint8Array = emptyBytes;
  from = 0;
  to = 0;
  /** What is wrong with a torn record. */
  problem = "";

  /** End of the last parsed record's header, which is before its data. */
  #headerEnd = 0;
  #recordCrc = 0;

  /**
   * @param crc checksum at the end of the previous segment, or 0 for the first one.
   * @param lends a record is valid only until the next one is read. The reader then leaves no garbage.
   */
  constructor(file: DiskFile, path: string, crc: number, lends = false) {
    this.#shared = lends ? emptyBytes : undefined;
    this.#file = file;
    this.path = path;
    this.#size = file.size();
    this.crc = crc;
  }

  /** Begins with the frame at `offset`. The caller has already read `bytes` from there. */
  startAt(offset: number, bytes: Uint8Array): void {
    this.#next = offset;
    this.#chunkAt = offset;
    this.#chunk = bytes;
  }

  /**
   * Moves to the next record.
   *
   * @throws WalCorruptError
   */
  next(): ReadOutcome {
    const offset = this.#next;
    this.offset = offset;
    const left = this.#size - offset;
    if (left === 0) return "end";
    if (left < 8) return this.#torn("the file ends inside a length field");
    let at = this.#load(offset, 8);
    const low = word(this.#chunk, at);
    const high = word(this.#chunk, at + 4);
    if (low === 0 && high === 0) return this.#endAt(offset);
    const size = (high & 0xffffff) * 0x100000000 + low;
    const padding = (8 - (size % 8)) % 8;
    if (high >>> 24 !== (padding === 0 ? 0 : 0x80 | padding)) return this.#badLengthField(offset);
    if (8 + size + padding > left) return this.#fileEndsInside(offset, size);
    at = this.#load(offset, 8 + size + padding) + 8;
    const problem = this.#check(at, size, padding);
    if (problem !== "") return this.#tornOrCorrupt(problem, size, padding);
    this.#next = offset + 8 + size + padding;
    return "record";
  }

  /**
   * Moves past the next frame from `offset` on that has a valid header. Its data is not used, but its checksum lets
   * `next` verify the record after it.
   *
   * @returns false if there is no such frame.
   */
  skipDamage(): boolean {
    for (let offset = this.offset; offset + 8 < this.#size; offset += 8) {
      const field = this.#load(offset, 8);
      const size = word(this.#chunk, field);
      const padding = (8 - (size % 8)) % 8;
      const end = offset + 8 + size + padding;
      if (size === 0 || end > this.#size) continue;
      if (word(this.#chunk, field + 4) !== (padding === 0 ? 0 : (0x80 | padding) * 2 ** 24)) continue;
      const at = this.#load(offset, end - offset) + 8;
      if (this.#parse(at, at + size) !== at + size) continue;
      this.crc = this.#recordCrc;
      this.#next = end;
      return true;
    }
    return false;
  }

  /** Decodes and checks a record. Returns what is wrong, or an empty string. */
  #check(at: number, size: number, padding: number): string {
    const end = this.#parse(at, at + size);
    if (end < 0) return "the record is invalid";
    if (end !== at + size) return this.#contradiction(at, size);
    const chunk = this.#chunk;
    const crc = this.#recordCrc;
    if (this.type === RecordType.crc) {
      if (this.crc !== 0 && this.crc !== crc) return mismatch(crc, this.crc);
      this.crc = crc;
    } else {
      const computed = crc32cUpdate(this.crc, chunk, this.from, this.to);
      if (computed !== crc) return mismatch(crc, computed);
      this.crc = computed;
    }
    for (let i = 0; i < padding; i++) if (chunk[at + size + i] !== 0) this.#corrupt("the padding is not zero");
    this.buffer = chunk;
    return "";
  }

  /**
   * Decodes the record at `at` of the chunk up to `limit`. Sets `type`, `from` and `to`.
   *
   * @returns the end of the record according to its header, or -1 if it is invalid.
   */
  #parse(at: number, limit: number): number {
    const chunk = this.#chunk;
    if (at + 4 > limit || chunk[at] !== 0x08 || chunk[at + 2] !== 0x10) return -1;
    this.type = chunk[at + 1] as number;
    let next = this.#varint(at + 3, limit);
    if (next < 0 || this.#value > 0xffffffff) return -1;
    this.#recordCrc = this.#value;
    this.from = next;
    this.to = next;
    this.#headerEnd = next;
    if (next === limit || this.type === RecordType.crc) return next;
    if (chunk[next] !== 0x1a) return -1;
    next = this.#varint(next + 1, limit);
    if (next < 0) return -1;
    this.#headerEnd = next;
    this.from = next;
    this.to = next + this.#value;
    return this.to;
  }

  #value = 0;

  /** Reads a varint of the chunk into `#value`. Returns its end, or -1 if it is invalid. */
  #varint(at: number, limit: number): number {
    const chunk = this.#chunk;
    let value = 0;
    let scale = 1;
    for (let next = at; next < limit && next < at + 7; next++) {
      const byte = chunk[next] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        this.#value = value;
        return next + 1;
      }
      scale *= 128;
    }
    return -1;
  }

  /** Handles a record that contradicts its length field: corrupt, unless the end of the record's header was lost. */
  #contradiction(at: number, size: number): string {
    const problem = `the length field is ${size}, but the record has another length`;
    if (this.#chunk[this.#headerEnd - 1] !== 0) this.#corrupt(problem);
    const headerEnd = this.offset + 8 + this.#headerEnd - at;
    const sectorEnd = Math.min(this.#size, Math.ceil(headerEnd / sectorBytes) * sectorBytes);
    const start = this.#load(this.offset, sectorEnd - this.offset);
    const rest = start + headerEnd - this.offset;
    if (!isZero(this.#chunk, rest, start + sectorEnd - this.offset)) this.#corrupt(problem);
    return problem;
  }

  /** Handles a length field of 0. It ends the segment if the rest of the sector is unused. */
  #endAt(offset: number): ReadOutcome {
    const end = Math.min(this.#size, (Math.floor(offset / sectorBytes) + 1) * sectorBytes);
    const at = this.#load(offset, end - offset);
    if (!isZero(this.#chunk, at, at + end - offset)) this.#corrupt("a length field is zero, but data follows");
    return "end";
  }

  /** Handles an invalid length field. The record is torn only if no data follows. */
  #badLengthField(offset: number): ReadOutcome {
    const length = Math.min(8, this.#size - offset - 8);
    const at = this.#load(offset, 8 + length) + 8;
    if (!isZero(this.#chunk, at, at + length)) this.#corrupt("a length field is invalid");
    return this.#torn("the length field is incomplete");
  }

  /** Handles the end of the file inside a frame. The record is torn, unless it contradicts the length field. */
  #fileEndsInside(offset: number, size: number): ReadOutcome {
    // Type, checksum and length have at most 20 bytes.
    const length = Math.min(32, this.#size - offset - 8, size);
    const at = this.#load(offset, 8 + length) + 8;
    const end = this.#parse(at, at + length);
    const headerCut = this.from === at + length;
    if (end >= 0 && !headerCut && end !== at + size) this.#contradiction(at, size);
    return this.#torn("the file ends inside a record");
  }

  #tornOrCorrupt(problem: string, size: number, padding: number): ReadOutcome {
    const at = this.#load(this.offset, 8 + size + padding) + 8;
    if (this.#hasZeroSector(at, size + padding)) return this.#torn(problem);
    const endsInZero = this.#chunk[at + size - 1] === 0;
    if (endsInZero && this.#isZeroFrom(this.offset + 8 + size + padding)) return this.#torn(problem);
    return this.#corrupt(problem);
  }

  /** Tells whether the part of the record in one of its sectors is zero. */
  #hasZeroSector(at: number, length: number): boolean {
    const start = this.offset + 8;
    for (let done = 0; done < length;) {
      const piece = Math.min(length - done, sectorBytes - ((start + done) % sectorBytes));
      if (isZero(this.#chunk, at + done, at + done + piece)) return true;
      done += piece;
    }
    return false;
  }

  #isZeroFrom(position: number): boolean {
    const chunk = new Uint8Array(64 * 1024);
    for (let at = position; at < this.#size;) {
      const count = this.#file.readAt(chunk, at);
      if (count === 0) break;
      if (!isZero(chunk, 0, count)) return false;
      at += count;
    }
    return true;
  }

  #torn(problem: string): ReadOutcome {
    this.problem = problem;
    return "torn";
  }

  #corrupt(problem: string): never {
    throw new WalCorruptError(this.path, this.offset, problem);
  }

  /** Loads `[offset, offset + length)` of the file into the chunk. Returns its position there. */
  #load(offset: number, length: number): number {
    const at = offset - this.#chunkAt;
    if (at >= 0 && at + length <= this.#chunk.length) return at;
    const size = Math.min(this.#size - offset, Math.max(chunkBytes, length));
    if (this.#shared !== undefined && this.#shared.length < size) this.#shared = new Uint8Array(size);
    this.#chunk = this.#shared?.subarray(0, size) ?? new Uint8Array(size);
    this.#chunkAt = offset;
    if (this.#shared === undefined) this.#file.onBytesPassed?.(size);
    const count = this.#file.readAt(this.#chunk, offset);
    if (count < size) this.#corrupt("the file became shorter while it was being read");
    return 0;
  }
}

function word(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  return (low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24)) >>> 0;
}

/** Compares words, because each start looks through the unused space of the last segment. */
export function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = from;
  for (; at + 8 <= to; at += 8) if ((words.getInt32(at, true) | words.getInt32(at + 4, true)) !== 0) return false;
  for (; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}

const mismatch = (expected: number, computed: number): string =>
  `crc mismatch: the record has ${expected.toString(16).padStart(8, "0")}, but its data has ${computed.toString(16).padStart(8, "0")}`;
