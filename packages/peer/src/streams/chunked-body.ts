import { CorruptError } from "@quorate/base";

const where = "chunked body";
const cr = 0x0d;
const lf = 0x0a;
/** The limit for lines: sizes with extensions, and trailers. */
const lineBytesMax = 4096;
/** The limit for the digits of a size. Such sizes are exact numbers. */
const digitsMax = 12;

/**
 * Decodes the chunked transfer encoding of HTTP/1.1. Ignores extensions and trailers.
 *
 * ```
 *   size --line, not 0--> data --all bytes--> after --line--> size
 *     \--line, 0--> trailer --empty line--> over
 * ```
 */
export class ChunkedBody {
  readonly #onData: (bytes: Uint8Array) => void;
  #state: "size" | "data" | "after" | "trailer" | "over" = "size";
  /** The size of the current chunk, or the number of its bytes that are missing. */
  #left = 0;
  #digits = 0;
  /** True after the digits of a size, in an extension. */
  #extension = false;
  /** The length of the current line, without its end. */
  #line = 0;

  /** @param onData called with the data of each chunk, in one or more parts. They are slices of the pushed bytes. */
  constructor(onData: (bytes: Uint8Array) => void) {
    this.#onData = onData;
  }

  /** Whether the body is complete. */
  get over(): boolean {
    return this.#state === "over";
  }

  /**
   * Decodes the next bytes of the connection. Ignores bytes after the end of the body.
   *
   * @throws CorruptError if they violate the encoding.
   */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length && this.#state !== "over") {
      if (this.#state === "data") {
        const end = Math.min(bytes.length, at + this.#left);
        this.#left -= end - at;
        if (this.#left === 0) this.#state = "after";
        this.#onData(bytes.subarray(at, end));
        at = end;
      } else {
        this.#onByte(bytes[at++] as number);
      }
    }
  }

  #onByte(byte: number): void {
    if (byte === lf) {
      this.#onLine();
      return;
    }
    if (byte === cr) return;
    if (++this.#line > lineBytesMax) throw new CorruptError(where, "a line is too long");
    if (this.#state === "after") throw new CorruptError(where, "a chunk is longer than its size");
    if (this.#state === "size" && !this.#extension) this.#onSizeByte(byte);
  }

  #onSizeByte(byte: number): void {
    const digit = hexDigit(byte);
    if (digit >= 0) {
      if (++this.#digits > digitsMax) throw new CorruptError(where, "a chunk is too long");
      this.#left = this.#left * 16 + digit;
    } else if (byte === 0x3b || byte === 0x20 || byte === 0x09) {
      this.#extension = true;
    } else {
      throw new CorruptError(where, `invalid byte ${byte} in a chunk's size`);
    }
  }

  #onLine(): void {
    const isEmpty = this.#line === 0;
    this.#line = 0;
    if (this.#state === "after") {
      this.#state = "size";
    } else if (this.#state === "trailer") {
      if (isEmpty) this.#state = "over";
    } else {
      if (this.#digits === 0) throw new CorruptError(where, "a chunk has no size");
      this.#state = this.#left === 0 ? "trailer" : "data";
      this.#digits = 0;
      this.#extension = false;
    }
  }
}

/** Returns the value of a hexadecimal digit. -1 for other bytes. */
function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}
