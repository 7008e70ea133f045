import { utf8Decode } from "./utf8.ts";
import { PartMeter, type Steps } from "./steps.ts";

const quote = 0x22;
const comma = 0x2c;
const colon = 0x3a;
const backslash = 0x5c;
const openList = 0x5b;
const closeList = 0x5d;
const openObject = 0x7b;
const closeObject = 0x7d;

/** A value is skipped in parts of this size. */
const partBytes = 1024 * 1024;
/** The scanner also pauses after this number of names. */
const namesPerPart = 1000;
/** Maximum length of a number, and of spaces. */
const shortBytesMax = 1000;
/** Names of this length and more are not decoded. */
const nameBytesMax = 100;

const isSpace = (byte: number | undefined): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;

/**
 * Reads parts of a JSON text from another member, and skips the others without creating objects. `JSON.parse` needs half
 * a minute and a gigabyte for 64 MB with tiny objects. Skipping so much takes several parts.
 *
 * The skipped values may be invalid. All methods throw a `SyntaxError` if the text ends too early or is not JSON.
 */
export class JsonScanner {
  readonly #text: Uint8Array;
  #at = 0;
  #namesLeft: number;
  readonly #names = new PartMeter(namesPerPart);
  /** How many lists and objects are open in the value that is skipped. */
  #depth = 0;
  #isInString = false;

  /** @param namesMax maximum number of names to read. */
  constructor(text: Uint8Array, namesMax: number = Number.POSITIVE_INFINITY) {
    this.#text = text;
    this.#namesLeft = namesMax;
  }

  /**
   * Reads an object. Skips any other value.
   *
   * @param visit called with each name. It can read the value, which is skipped otherwise.
   */
  *fields(visit: (name: string) => Steps<void> | void): Steps<void> {
    if (this.#next() !== openObject) {
      yield* this.value();
      return;
    }
    this.#at += 1;
    if (this.#next() === closeObject) {
      this.#at += 1;
      return;
    }
    for (;;) {
      if (this.#next() !== quote) this.#fail();
      this.#namesLeft -= 1;
      if (this.#namesLeft < 0) throw new SyntaxError("too many names");
      if (this.#names.add()) yield;
      const name = yield* this.value();
      this.#expect(colon);
      const before = this.#at;
      const visiting = visit(name.length < nameBytesMax ? (JSON.parse(utf8Decode(name)) as string) : "");
      if (visiting !== undefined) yield* visiting;
      const isRead = this.#at !== before;
      if (!isRead) yield* this.value();
      if (this.#next() === closeObject) {
        this.#at += 1;
        return;
      }
      this.#expect(comma);
    }
  }

  /** Reads a list. @param visit called with the bytes of each item. */
  *items(visit: (item: Uint8Array) => Steps<void> | void): Steps<void> {
    this.#expect(openList);
    for (let isFirst = true; this.#next() !== closeList; isFirst = false) {
      if (!isFirst) this.#expect(comma);
      const visiting = visit(yield* this.value());
      if (visiting !== undefined) yield* visiting;
    }
    this.#at += 1;
  }

  /** Checks that only spaces follow. */
  expectEnd(): void {
    if (this.#next() !== undefined) this.#fail();
  }

  /** Returns the bytes of the next value, and continues after it. */
  *value(): Steps<Uint8Array> {
    const first = this.#next();
    const start = this.#at;
    if (first === quote || first === openObject || first === openList) {
      this.#depth = 0;
      while (!this.#endsValue(this.#at + partBytes)) yield;
    } else this.#skipWhile((byte) => byte !== undefined && !isEnd(byte));
    if (this.#at === start) this.#fail();
    return this.#text.subarray(start, this.#at);
  }

  /** Skips spaces. Returns the next byte, or undefined at the end. */
  #next(): number | undefined {
    if (isSpace(this.#text[this.#at])) this.#skipWhile(isSpace);
    return this.#text[this.#at];
  }

  #skipWhile(isSkipped: (byte: number | undefined) => boolean): void {
    const end = this.#at + shortBytesMax;
    while (isSkipped(this.#text[this.#at])) {
      if (this.#at === end) this.#fail();
      this.#at += 1;
    }
  }

  #expect(byte: number): void {
    if (this.#next() !== byte) this.#fail();
    this.#at += 1;
  }

  /** Skips a string, list or object, or a part of it until `to`. @returns whether it has ended. */
  #endsValue(to: number): boolean {
    const text = this.#text;
    const end = Math.min(to, text.length);
    while (this.#at < end) {
      if (this.#isInString) {
        if (!this.#endsString(end)) break;
      } else {
        const byte = text[this.#at];
        this.#at += 1;
        if (byte === quote) this.#isInString = true;
        else if (byte === openObject || byte === openList) this.#depth += 1;
        else if (byte === closeObject || byte === closeList) this.#depth -= 1;
      }
      if (this.#depth === 0 && !this.#isInString) return true;
    }
    if (this.#at >= text.length) this.#fail();
    return false;
  }

  #endsString(end: number): boolean {
    const text = this.#text;
    let at = this.#at;
    while (at < end && this.#isInString) {
      const byte = text[at];
      at += byte === backslash ? 2 : 1;
      if (byte === quote) this.#isInString = false;
    }
    this.#at = at;
    return !this.#isInString;
  }

  #fail(): never {
    throw new SyntaxError(`invalid JSON at byte ${this.#at}`);
  }
}

/** Tells whether a byte ends a number, `true`, `false` or `null`. */
function isEnd(byte: number | undefined): boolean {
  return byte === comma || byte === closeObject || byte === closeList || isSpace(byte);
}
