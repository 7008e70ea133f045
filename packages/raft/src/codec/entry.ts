/**
 * `raftpb.Entry`: Type = 1, Term = 2, Index = 3 (always written), Data = 4 (written unless empty).
 *
 * ```
 * 08 type | 10 term | 18 index | 22 length data
 * 08 00     10 02     18 06      22 03     6b 3d 76
 * ```
 */
import { emptyBytes } from "@quorate/base";
import { type Entry, type EntryType, newEntry } from "../types.ts";
import { bytesSize, WireCursor, putBytes, putUvarint, uvarintSize } from "./wire.ts";

/** Encodings up to this size share slabs of memory. */
const slabEntryBytesMax = 4096;
const slabBytes = 64 * 1024;

const dataTag = 0x22;
/** Maximum size before the data: four tags, a type, two counters of up to eight bytes, a length of up to five. */
const headerBytesMax = 4 + 1 + 2 * 8 + 5;
/** For data of at least this size, `entryData` reserves memory before the data, so that encoding needs no copy. */
const inPlaceBytesMin = 32 * 1024;
/** Buffers of `entryData` in which no entry was encoded yet. */
const unusedBuffers: WeakSet<ArrayBufferLike> = new WeakSet();

let slab: Uint8Array = emptyBytes;
let slabUsed = 0;

const cursor: WireCursor = new WireCursor(emptyBytes, 0, 0, "");

/** Returns the size of the encoding. */
export function entrySize(entry: Entry): number {
  if (entry.encoded !== undefined) return entry.encoded.length;
  return fieldsSize(entry.term, entry.index, entry.data.length);
}

function fieldsSize(term: number, index: number, dataLength: number): number {
  return 4 + uvarintSize(term) + uvarintSize(index) + (dataLength === 0 ? 0 : 1 + bytesSize(dataLength));
}

/** Writes `entry` at `at`, and returns its end. Copies `encoded` if it exists, but does not set it. */
export function writeEntry(entry: Entry, buffer: Uint8Array, at: number): number {
  const encoded = entry.encoded;
  if (encoded !== undefined) {
    buffer.set(encoded, at);
    return at + encoded.length;
  }
  const next = writeCounters(entry, buffer, at);
  return entry.data.length === 0 ? next : putBytes(buffer, next, dataTag, entry.data);
}

/** Writes the fields before the data. */
function writeCounters(entry: Entry, buffer: Uint8Array, at: number): number {
  buffer[at] = 0x08;
  buffer[at + 1] = entry.type;
  buffer[at + 2] = 0x10;
  const next = putUvarint(buffer, at + 3, entry.term);
  buffer[next] = 0x18;
  return putUvarint(buffer, next + 1, entry.index);
}

/**
 * Returns zeroed memory for the data of an entry. An entry can use other memory too, but large data in this memory is
 * encoded without a copy.
 */
export function entryData(size: number): Uint8Array {
  if (size < inPlaceBytesMin) return new Uint8Array(size);
  const bytes = new Uint8Array(headerBytesMax + size);
  unusedBuffers.add(bytes.buffer);
  return bytes.subarray(headerBytesMax);
}

/** Encodes an entry in the memory of its data. Returns undefined if there is no reserved memory before the data. */
function encodeInPlace(entry: Entry, size: number): Uint8Array | undefined {
  const { data } = entry;
  if (data.byteOffset !== headerBytesMax || !unusedBuffers.delete(data.buffer)) return undefined;
  const bytes = new Uint8Array(data.buffer, headerBytesMax + data.length - size, size);
  const at = writeCounters(entry, bytes, 0);
  bytes[at] = dataTag;
  putUvarint(bytes, at + 1, data.length);
  return bytes;
}

/**
 * Returns the encoding of `entry`. The first call creates it and stores it in `entry.encoded`. It must not be changed.
 */
export function encodeEntry(entry: Entry): Uint8Array {
  if (entry.encoded !== undefined) return entry.encoded;
  const size = entrySize(entry);
  if (entry.data.length >= inPlaceBytesMin) {
    const inPlace = encodeInPlace(entry, size);
    if (inPlace !== undefined) {
      entry.encoded = inPlace;
      return inPlace;
    }
  }
  let bytes: Uint8Array;
  if (size > slabEntryBytesMax) {
    bytes = new Uint8Array(size);
  } else {
    if (slabUsed + size > slab.length) {
      slab = new Uint8Array(slabBytes);
      slabUsed = 0;
    }
    bytes = slab.subarray(slabUsed, slabUsed + size);
    slabUsed += size;
  }
  writeEntry(entry, bytes, 0);
  entry.encoded = bytes;
  // Otherwise the log of a leader would hold all data twice.
  if (entry.data.length > 0) entry.data = bytes.subarray(size - entry.data.length);
  return bytes;
}

/**
 * Decodes the entry in `[from, to)` of `bytes`.
 *
 * `data` is a part of `bytes`, so the caller must not change `bytes` afterwards. So is `encoded`, which is set if the
 * bytes have exactly the format of `encodeEntry`.
 *
 * @param where the place for the message of a `CorruptError`.
 * @throws CorruptError for invalid bytes, an unknown type, or a counter above the safe integers.
 */
export function decodeEntry(bytes: Uint8Array, from = 0, to: number = bytes.length, where = "raftpb.Entry"): Entry {
  cursor.reset(bytes, from, to, where);
  return readEntry(cursor);
}

/** Members write up to 4 fields. Without a limit, a forged entry could have hundreds of thousands. */
const fieldsMax = 100;

/** Reads an entry up to the end of the cursor's message. */
export function readEntry(c: WireCursor): Entry {
  const start = c.at;
  let type = 0;
  let term = 0;
  let index = 0;
  let data = emptyBytes;
  /** The numbers of the fields in their order, with one octal digit for each. */
  let seen = 0;
  let fieldsLeft = fieldsMax;
  for (let tag = c.tag(); tag !== 0; tag = c.tag()) {
    fieldsLeft -= 1;
    if (fieldsLeft < 0) c.fail("an entry has too many fields");
    seen = seen < 0o1000 ? seen * 8 + (tag >>> 3) : 0o7777;
    switch (tag) {
      case 0x08:
        type = c.uint32();
        break;
      case 0x10:
        term = c.uvarint();
        break;
      case 0x18:
        index = c.uvarint();
        break;
      case dataTag:
        data = c.bytes();
        break;
      default:
        seen = 0o7777;
        c.skip(tag);
    }
  }
  if (type > 2) c.fail(`entry type ${type} is unknown`);
  const entry = newEntry(type as EntryType, term, index, data);
  // If all fields are present once, in order and with the minimum size, the bytes equal our own encoding.
  const complete = seen === (data.length === 0 ? 0o123 : 0o1234);
  if (complete && c.at - start === fieldsSize(term, index, data.length)) entry.encoded = c.buffer.subarray(start, c.at);
  return entry;
}
