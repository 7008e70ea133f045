/**
 * The protobuf wire format for the generated codecs.
 *
 * The writer fills its buffer from the end to the start. So it writes a nested message before the length of this message,
 * and needs no extra pass to compute lengths.
 */
import { expectCounter, invariant, utf8DecodeStrictly, utf8Encode } from "@quorate/base";

/** A malformed message. */
export class ProtoError extends Error {
  override readonly name = "ProtoError";
}

const scratch64 = new BigInt64Array(1);
const scratch32 = new Uint32Array(scratch64.buffer);
const unsigned64 = new BigUint64Array(scratch64.buffer);

/** Index of the low half of `scratch64` in `scratch32`. It depends on the byte order of the machine. */
const low = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1 ? 0 : 1;
const high = 1 - low;

/** Writes protobuf values. Each value goes before the previous one. Get a writer from `startWriter`. */
export class Writer {
  #buffer: Uint8Array;
  #at: number;

  constructor(capacity = 4096) {
    this.#buffer = new Uint8Array(capacity);
    this.#at = capacity;
  }

  /** Starts a new message. */
  start(): void {
    // Release the memory of a very large message.
    if (this.#buffer.length > writerKeepBytesMax) this.#buffer = new Uint8Array(4096);
    this.#at = this.#buffer.length;
  }

  /** Returns the position. `end - mark()` is the number of bytes since `end = mark()`. */
  mark(): number {
    return this.#at - this.#buffer.length;
  }

  /** Returns a copy of the message. */
  finish(): Uint8Array {
    return this.#buffer.slice(this.#at);
  }

  #reserve(bytes: number): void {
    if (this.#at >= bytes) return;
    const used = this.#buffer.length - this.#at;
    const grown = new Uint8Array(Math.max(this.#buffer.length * 2, used + bytes));
    grown.set(this.#buffer.subarray(this.#at), grown.length - used);
    this.#at = grown.length - used;
    this.#buffer = grown;
  }

  /** Writes a safe integer of 0 or more. @throws InvariantError for other numbers. */
  uvarint(value: number): void {
    expectCounter(value);
    this.#reserve(10);
    const buffer = this.#buffer;
    if (value < 0x80) {
      buffer[--this.#at] = value;
      return;
    }
    let size = 1;
    for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 128)) size += 1;
    this.#at -= size;
    let at = this.#at;
    let rest = value;
    while (rest >= 0x80000000) {
      buffer[at++] = (rest % 128) | 0x80;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 0x80) {
      buffer[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    buffer[at] = rest;
  }

  /** Writes a safe integer. A negative one takes ten bytes. @throws InvariantError for other numbers. */
  varint(value: number): void {
    if (value >= 0) {
      this.uvarint(value);
      return;
    }
    invariant(Number.isSafeInteger(value), "a number to encode is not a safe integer", () => ({ value }));
    this.bigVarint(BigInt(value));
  }

  /** Writes the low 64 bits of `value`. */
  bigVarint(value: bigint): void {
    scratch64[0] = value;
    this.#halves(scratch32[low] as number, scratch32[high] as number);
  }

  #halves(lower: number, upper: number): void {
    this.#reserve(10);
    let lo = lower;
    let hi = upper;
    const buffer = this.#buffer;
    const bits = hi === 0 ? 32 - Math.clz32(lo) : 64 - Math.clz32(hi);
    const size = bits === 0 ? 1 : Math.ceil(bits / 7);
    this.#at -= size;
    let at = this.#at;
    for (let i = 1; i < size; i++) {
      buffer[at++] = (lo & 0x7f) | 0x80;
      lo = ((lo >>> 7) | (hi << 25)) >>> 0;
      hi >>>= 7;
    }
    buffer[at] = lo;
  }

  /** Writes an unsigned 64-bit integer from its upper 16 bits and its lower 48 bits. */
  parts64(upper: number, low48: number): void {
    expectCounter(upper);
    expectCounter(low48);
    this.#halves((low48 % 0x100000000) >>> 0, ((upper << 16) | Math.floor(low48 / 0x100000000)) >>> 0);
  }

  bool(value: boolean): void {
    this.#reserve(1);
    this.#buffer[--this.#at] = value ? 1 : 0;
  }

  /** Writes bytes with their length. */
  bytes(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#at -= value.length;
    this.#buffer.set(value, this.#at);
    this.uvarint(value.length);
  }

  /** Writes a string as UTF-8 with its length. */
  string(value: string): void {
    this.bytes(utf8Encode(value));
  }

  // Each of these writes a value with its tag, unless it is missing or the default.

  numberField(tag: number, value: number | undefined): void {
    if (value === undefined || value === 0) return;
    this.varint(value);
    this.uvarint(tag);
  }

  bigField(tag: number, value: bigint | undefined): void {
    if (value === undefined || value === 0n) return;
    this.bigVarint(value);
    this.uvarint(tag);
  }

  boolField(tag: number, value: boolean | undefined): void {
    if (value === true) this.numberField(tag, 1);
  }

  bytesField(tag: number, value: Uint8Array | undefined): void {
    if (value === undefined || !(value.length > 0)) return;
    this.bytes(value);
    this.uvarint(tag);
  }

  stringField(tag: number, value: string | undefined): void {
    if (value !== undefined && value.length > 0) this.bytesField(tag, utf8Encode(value));
  }
}

const writerKeepBytesMax = 4 * 1024 * 1024;
const sharedWriter = new Writer(64 * 1024);

/** Returns the shared writer of all encoders. Do not start another message before `finish`. */
export function startWriter(): Writer {
  sharedWriter.start();
  return sharedWriter;
}

/**
 * Limit for messages inside each other. A transaction has two on each level. The decoders are recursive, and about 6,000
 * messages exhaust the call stack.
 */
const nestedMessagesMax = 2000;

/** A repeated number normally has at most this number of values. */
export const numbersMax = 16;
/**
 * Maximum number of fields that are unknown, or repeated although their message has them only once. Protobuf permits both,
 * and newer versions of etcd may send some unknown ones. But a megabyte of them would take 40 ms.
 */
const extraFieldsMax = 20_000;

/** Maximum length of a string: a name, URL, version or error. Decoding a megabyte would take 20 ms. */
const stringBytesMax = 64 * 1024;

/** Reads protobuf values. Get a reader from `startReader`. */
export class Reader {
  #buffer: Uint8Array;
  /** The position of the next byte. */
  at: number;
  /** The upper 16 bits of the integer that `low48` has read last. */
  highPart = 0;
  #limit: number;
  #nested = 0;
  #extraFields = 0;
  /** See `decodeCommitted`. */
  isTolerant = false;

  constructor(buffer: Uint8Array) {
    this.#buffer = buffer;
    this.at = 0;
    this.#limit = buffer.length;
  }

  reset(buffer: Uint8Array): void {
    this.#buffer = buffer;
    this.at = 0;
    this.#limit = buffer.length;
    this.#nested = 0;
    this.#extraFields = 0;
    this.isTolerant = false;
  }

  /** Starts a message of a type that can contain itself. */
  enter(): void {
    this.#nested += 1;
    if (this.#nested > nestedMessagesMax) throw new ProtoError("messages are nested too deep");
  }

  /** Ends such a message. */
  leave(): void {
    this.#nested -= 1;
  }

  /** Makes the reader available for the next `startReader`. */
  release(): void {
    this.reset(noBytes);
    if (spareReader === undefined) spareReader = this;
  }

  /** Reads the tag of a field. @param end the end of the message. */
  tag(end: number): number {
    const first = this.#buffer[this.at] as number;
    let tag = first;
    if (this.at < this.#limit && first < 0x80) {
      this.at += 1;
    } else {
      this.#varint64();
      tag = scratch32[low] as number;
      if (scratch32[high] !== 0) tag = this.#tagOfLargeNumber(tag);
    }
    if (this.at > end) throw new ProtoError("message is truncated");
    if (tag >>> 3 === 0 && !this.isTolerant) throw new ProtoError("field number 0");
    return tag;
  }

  /** Some versions of etcd accept a tag with more than 32 bits as an unknown field. */
  #tagOfLargeNumber(tag: number): number {
    if (!this.isTolerant) throw new ProtoError("field number is too large");
    return (tag | 0xffff_fff8) >>> 0;
  }

  /** Counts a field beyond those that its message normally has. Committed messages may have any number. */
  countExtraField(): void {
    this.#extraFields += 1;
    if (this.#extraFields > extraFieldsMax && !this.isTolerant) throw new ProtoError("message has too many fields");
  }

  /** Reads the length of a field, and returns the position after the field. */
  lengthEnd(): number {
    const length = this.uint64();
    const end = this.at + length;
    if (end > this.#limit) throw new ProtoError("message is truncated");
    return end;
  }

  /** Throws if the last field was longer than its message. */
  expectEnd(end: number): void {
    if (this.at !== end) throw new ProtoError("field runs over the end of its message");
  }

  #uvarint32(): number {
    const buffer = this.#buffer;
    const first = buffer[this.at] as number;
    if (this.at < this.#limit && first < 0x80) {
      this.at += 1;
      return first;
    }
    this.#varint64();
    return scratch32[low] as number;
  }

  /** Reads a varint into the scratch words. */
  #varint64(): void {
    const buffer = this.#buffer;
    let lo = 0;
    let hi = 0;
    let shift = 0;
    let at = this.at;
    for (;;) {
      if (at >= this.#limit) throw new ProtoError("message is truncated");
      const byte = buffer[at++] as number;
      const bits = byte & 0x7f;
      if (shift < 28) lo |= bits << shift;
      else if (shift === 28) {
        lo |= bits << 28;
        hi = bits >>> 4;
      } else hi |= bits << (shift - 32);
      if (byte < 0x80) {
        if (shift === 63 && byte > 1 && !this.isTolerant) throw new ProtoError("varint has more than 64 bits");
        break;
      }
      shift += 7;
      if (shift > 63) throw new ProtoError("varint is too long");
    }
    this.at = at;
    scratch32[low] = lo;
    scratch32[high] = hi;
  }

  bool(): boolean {
    this.#varint64();
    return scratch32[low] !== 0 || scratch32[high] !== 0;
  }

  int32(): number {
    return this.#uvarint32() | 0;
  }

  uint32(): number {
    return this.#uvarint32() >>> 0;
  }

  /** Returns `Number.MAX_SAFE_INTEGER` for values above it. */
  uint64(): number {
    const buffer = this.#buffer;
    const first = buffer[this.at] as number;
    if (this.at < this.#limit && first < 0x80) {
      this.at += 1;
      return first;
    }
    this.#varint64();
    const hi = scratch32[high] as number;
    return hi >= 0x200000 ? Number.MAX_SAFE_INTEGER : hi * 0x100000000 + (scratch32[low] as number);
  }

  /** Returns the nearest safe integer. */
  int64(): number {
    const buffer = this.#buffer;
    const first = buffer[this.at] as number;
    if (this.at < this.#limit && first < 0x80) {
      this.at += 1;
      return first;
    }
    this.#varint64();
    const hi = (scratch32[high] as number) | 0;
    if (hi >= 0x200000) return Number.MAX_SAFE_INTEGER;
    const value = hi * 0x100000000 + (scratch32[low] as number);
    return value < Number.MIN_SAFE_INTEGER ? Number.MIN_SAFE_INTEGER : value;
  }

  bigUint64(): bigint {
    this.#varint64();
    return unsigned64[0] as bigint;
  }

  bigInt64(): bigint {
    this.#varint64();
    return scratch64[0] as bigint;
  }

  /** Reads an unsigned 64-bit integer without a bigint. Returns the lower 48 bits, and sets `highPart`. */
  low48(): number {
    this.#varint64();
    const upper = scratch32[high] as number;
    this.highPart = upper >>> 16;
    return (upper & 0xffff) * 0x100000000 + (scratch32[low] as number);
  }

  /** Returns a view of the buffer. */
  bytes(): Uint8Array {
    const end = this.lengthEnd();
    const view = this.#buffer.subarray(this.at, end);
    this.at = end;
    return view;
  }

  string(): string {
    const bytes = this.bytes();
    if (bytes.length > stringBytesMax && !this.isTolerant) throw new ProtoError("string is too long");
    const text = utf8DecodeStrictly(bytes);
    if (text === undefined) throw new ProtoError("string is not UTF-8");
    return text;
  }

  /**
   * Skips the value of a field that is not among the known ones. If its number is, its wire type is wrong. etcd up to
   * 3.6 refuses such a message, also in its log, and then ends. So no member may accept it from a client.
   */
  skipUnknown(tag: number, known: readonly number[]): void {
    if (!this.isTolerant && known.includes(tag >>> 3)) {
      throw new ProtoError(`field ${tag >>> 3} has the wrong wire type ${tag & 7}`);
    }
    this.skip(tag);
  }

  /** Skips the value of an unknown field. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.#varint64();
        return;
      case 1:
        this.#advance(8);
        return;
      case 2:
        this.at = this.lengthEnd();
        return;
      case 3:
        this.#skipGroup(tag >>> 3);
        return;
      case 5:
        this.#advance(4);
        return;
      default:
        throw new ProtoError(`wire type ${tag & 7} cannot be skipped`);
    }
  }

  #advance(bytes: number): void {
    if (this.at + bytes > this.#limit) throw new ProtoError("message is truncated");
    this.at += bytes;
  }

  #skipGroup(field: number): void {
    // Groups can be nested very deep in a malicious message. Recursion would exhaust the call stack, so use an array.
    const open = [field];
    while (open.length > 0) {
      this.countExtraField();
      const tag = this.tag(this.#limit);
      if ((tag & 7) === 3) {
        open.push(tag >>> 3);
        if (open.length > nestedMessagesMax && !this.isTolerant) throw new ProtoError("groups are nested too deep");
      } else if ((tag & 7) === 4) {
        const isMatching = open.pop() === tag >>> 3;
        if (!isMatching && !this.isTolerant) throw new ProtoError("end of a group that did not start");
      } else this.skip(tag);
    }
  }
}

const noBytes = new Uint8Array(0);
let spareReader: Reader | undefined = new Reader(noBytes);

/** Returns a reader of `bytes`. Call `release` at the end. */
export function startReader(bytes: Uint8Array): Reader {
  const reader = spareReader;
  if (reader === undefined) return new Reader(bytes);
  spareReader = undefined;
  reader.reset(bytes);
  return reader;
}

/**
 * Decodes a message of a committed log entry. All members must apply it, so this accepts everything that any version of
 * etcd accepts from a client. The other decoders refuse a message if any version refuses it.
 *
 * @param read for example `readPutRequest`.
 * @throws ProtoError if no version of etcd accepts the message.
 */
export function decodeCommitted<T>(read: (reader: Reader, end: number) => T, bytes: Uint8Array): T {
  const reader = startReader(bytes);
  reader.isTolerant = true;
  try {
    return read(reader, bytes.length);
  } finally {
    reader.release();
  }
}
