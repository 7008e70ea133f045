/**
 * The part of the protobuf wire format that Raft's messages need. To encode, the caller computes the size first and
 * then writes from the beginning to the end. `Cursor` decodes.
 *
 * Counters are safe integers. Larger ones are refused when they are read or written.
 */
import { CorruptError, expectCounter } from "@quorate/base";

const scratch64: BigUint64Array = new BigUint64Array(1);
const scratch32: Uint32Array = new Uint32Array(scratch64.buffer);
/** Index of the low half of `scratch64` in `scratch32`. */
const low: number = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1 ? 0 : 1;
const high: number = 1 - low;

/** Returns the size of a counter as a varint. */
export function uvarintSize(value: number): number {
  if (value >>> 0 === value) {
    if (value < 0x80) return 1;
    if (value < 0x4000) return 2;
    if (value < 0x200000) return 3;
    return value < 0x10000000 ? 4 : 5;
  }
  expectCounter(value);
  if (value < 0x800000000) return 5;
  if (value < 0x40000000000) return 6;
  return value < 0x2000000000000 ? 7 : 8;
}

/** Writes a counter as a varint at `at`, and returns its end. */
export function putUvarint(buffer: Uint8Array, at: number, value: number): number {
  expectCounter(value);
  let next = at;
  let rest = value;
  while (rest >= 0x10000000) {
    buffer[next++] = (rest % 128) | 0x80;
    rest = Math.floor(rest / 128);
  }
  while (rest >= 0x80) {
    buffer[next++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  buffer[next++] = rest;
  return next;
}

/** Returns the size of an ID as a varint. */
export function idSize(id: bigint): number {
  scratch64[0] = id;
  // Without `| 0`, V8 discards the compiled code each time that `clz32` gets a number with its highest bit set.
  const hi = (scratch32[high] as number) | 0;
  const bits = hi === 0 ? 32 - Math.clz32((scratch32[low] as number) | 0) : 64 - Math.clz32(hi);
  return bits === 0 ? 1 : Math.ceil(bits / 7);
}

/** Writes the low 64 bits of an ID as a varint at `at`, and returns its end. */
export function putId(buffer: Uint8Array, at: number, id: bigint): number {
  scratch64[0] = id;
  let lo = scratch32[low] as number;
  let hi = scratch32[high] as number;
  let next = at;
  while (hi !== 0 || lo >= 0x80) {
    buffer[next++] = (lo & 0x7f) | 0x80;
    lo = ((lo >>> 7) | (hi << 25)) >>> 0;
    hi >>>= 7;
  }
  buffer[next++] = lo;
  return next;
}

/** Returns the size of a byte field without its tag. */
export function bytesSize(length: number): number {
  return uvarintSize(length) + length;
}

/** Writes a byte field with a tag of one byte, and returns its end. */
export function putBytes(buffer: Uint8Array, at: number, tag: number, bytes: Uint8Array): number {
  buffer[at] = tag;
  const start = putUvarint(buffer, at + 1, bytes.length);
  buffer.set(bytes, start);
  return start + bytes.length;
}

/**
 * Maximum number of fields and listed IDs in one message, including nested ones. The largest messages of etcd have
 * 240,000. Without a limit, an attacker could send millions of empty fields, which take seconds to decode.
 */
const fieldsMax = 327_680;

/** Maximum number of IDs in a list. A cluster with a thousand members does not work. */
const idsMax = 10_000;

/**
 * Reads protobuf values from `[at, limit)` of a buffer. Throws a `CorruptError` that names `where` for invalid data.
 */
export class WireCursor {
  buffer: Uint8Array;
  /** Position of the next byte. */
  at: number;
  /** End of the current message. */
  limit: number;
  where: string;
  #fieldsLeft: number = fieldsMax;

  constructor(buffer: Uint8Array, from: number, to: number, where: string) {
    this.buffer = buffer;
    this.at = from;
    this.limit = to;
    this.where = where;
  }

  reset(buffer: Uint8Array, from: number, to: number, where: string): void {
    this.buffer = buffer;
    this.at = from;
    this.limit = to;
    this.where = where;
    this.#fieldsLeft = fieldsMax;
  }

  fail(message: string): never {
    throw new CorruptError(this.where, message);
  }

  /** Reads a tag, or returns 0 at the end of the message. */
  tag(): number {
    if (this.at === this.limit) return 0;
    this.#count();
    const tag = this.uvarint();
    if (tag >= 0x100000000) this.fail("a tag is out of range");
    if (tag < 8) this.fail("a field has number 0");
    return tag;
  }

  #count(): void {
    this.#fieldsLeft -= 1;
    if (this.#fieldsLeft < 0) this.fail("the message has too many fields");
  }

  /** Reads a counter. */
  uvarint(): number {
    const buffer = this.buffer;
    const limit = this.limit;
    let at = this.at;
    if (at >= limit) this.fail("the message is incomplete");
    let byte = buffer[at++] as number;
    if (byte < 0x80) {
      this.at = at;
      return byte;
    }
    let value = byte & 0x7f;
    let scale = 128;
    for (let size = 2; size <= 10; size++) {
      if (at >= limit) this.fail("the message is incomplete");
      byte = buffer[at++] as number;
      // Above 2^53, the result is rounded, but never to a lower value than 2^53.
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) this.fail("a counter is out of range");
        this.at = at;
        return value;
      }
      scale *= 128;
    }
    return this.fail("a varint is too long");
  }

  /** Reads all 64 bits. */
  id(): bigint {
    this.#varint64();
    return scratch64[0] as bigint;
  }

  /** Reads the low 32 bits of a varint, for enumerations and `uint32`. */
  uint32(): number {
    this.#varint64();
    return scratch32[low] as number;
  }

  bool(): boolean {
    this.#varint64();
    return ((scratch32[low] as number) | (scratch32[high] as number)) !== 0;
  }

  /** Reads a varint into the scratch words. */
  #varint64(): void {
    const buffer = this.buffer;
    let lo = 0;
    let hi = 0;
    let at = this.at;
    for (let shift = 0; shift < 70; shift += 7) {
      if (at >= this.limit) this.fail("the message is incomplete");
      const byte = buffer[at++] as number;
      const bits = byte & 0x7f;
      if (shift < 28) lo |= bits << shift;
      else if (shift === 28) {
        lo |= bits << 28;
        hi = bits >>> 4;
      } else hi |= bits << (shift - 32);
      if (byte < 0x80) {
        this.at = at;
        scratch32[low] = lo;
        scratch32[high] = hi;
        return;
      }
    }
    this.fail("a varint is too long");
  }

  /** Reads the length of a field, and returns the end of its bytes. They start at `at`. */
  lengthEnd(): number {
    const length = this.uvarint();
    const end = this.at + length;
    if (end > this.limit) this.fail("a field is longer than its message");
    return end;
  }

  /** Reads a byte field. Returns a part of the buffer. */
  bytes(): Uint8Array {
    const end = this.lengthEnd();
    const view = this.buffer.subarray(this.at, end);
    this.at = end;
    return view;
  }

  /** Starts a nested message. Pass the returned value to `leave`. */
  enter(): number {
    const outer = this.limit;
    this.limit = this.lengthEnd();
    return outer;
  }

  /** Ends the nested message. */
  leave(outer: number): void {
    this.at = this.limit;
    this.limit = outer;
  }

  /** Adds the IDs of one field to `ids`. Accepts packed and unpacked lists. */
  ids(tag: number, ids: bigint[]): void {
    if ((tag & 7) === 0) {
      this.#addId(ids);
      return;
    }
    const outer = this.enter();
    while (this.at < this.limit) {
      this.#count();
      this.#addId(ids);
    }
    this.leave(outer);
  }

  #addId(ids: bigint[]): void {
    if (ids.push(this.id()) > idsMax) this.fail("a list has too many IDs");
  }

  /** Skips an unknown field, which may be a group. */
  skip(tag: number): void {
    const open: number[] = [];
    let next = tag;
    for (;;) {
      switch (next & 7) {
        case 0:
          this.#varint64();
          break;
        case 1:
          this.#advance(8);
          break;
        case 2:
          this.at = this.lengthEnd();
          break;
        case 3:
          open.push(next >>> 3);
          break;
        case 4:
          if (open.pop() !== next >>> 3) this.fail("a group ends that was not started");
          break;
        case 5:
          this.#advance(4);
          break;
        default:
          this.fail(`wire type ${next & 7} is unknown`);
      }
      if (open.length === 0) return;
      next = this.tag();
      if (next === 0) this.fail("a group does not end");
    }
  }

  #advance(bytes: number): void {
    if (this.at + bytes > this.limit) this.fail("the message is incomplete");
    this.at += bytes;
  }
}
