import { Status } from "@quorate/api";
import { errorText, Fifo } from "@quorate/base";
import { GrowingBuffer } from "@quorate/grpc";

export interface JsonLimits {
  readonly bytesMax: number;
  /** Parsing more would hold the event loop. */
  readonly itemsMax: number;
}

/**
 * Returns limits that let the largest request pass, with its bytes in base64 and names instead of numbers.
 *
 * @param txnOpsMax maximum for each of the three lists of a transaction. An operation has up to 16 named fields.
 */
export const jsonLimitsOf = (messageBytesMax: number, txnOpsMax: number): JsonLimits => ({
  bytesMax: Math.ceil(messageBytesMax * 1.5) + 3 * txnOpsMax * 256,
  itemsMax: Math.max(200_000, 3 * txnOpsMax * 16),
});

/** A request that the gateway refuses. */
export class JsonError extends Error {
  override readonly name: string = "JsonError";
  readonly status: number;

  constructor(message: string, status: number = Status.invalidArgument) {
    super(message);
    this.status = status;
  }
}

/** A transaction has three levels of JSON for each of its own. */
const depthMax = 1000;
/** A number with so many digits may not fit into a double. */
const longDigits = 16;
/** The search for the end of a text begins only at multiples of this position, because it costs as much as many bytes. */
const searchStepBytes = 64;

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const minus = 0x2d;
const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;
const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
/** A sign, a point or an exponent. */
const isInNumber = (byte: number): boolean =>
  byte === minus || byte === 0x2b || byte === 0x2e || (byte | 0x20) === 0x65;

/**
 * Cuts a stream of bytes into JSON objects, and parses them with `JSON.parse`. Before that, it checks their size and depth,
 * and turns long numbers into texts, so that no digit of a 64-bit ID is lost.
 */
export class JsonValues {
  readonly #bytesMax: number;
  readonly #itemsMax: number;
  readonly #chunks: Fifo<Buffer> = new Fifo();
  #waitingBytes = 0;
  /** The position in the first chunk. */
  #at = 0;
  /** The part of the current object from earlier chunks. */
  readonly #begun: GrowingBuffer = new GrowingBuffer();
  #depth = 0;
  #items = 0;
  #isInText = false;
  #isEscaped = false;
  /** The length of the current number. */
  #digits = 0;
  /** Start and end of each long number in the current object. */
  #cuts: number[] = [];

  constructor({ bytesMax, itemsMax }: JsonLimits) {
    this.#itemsMax = itemsMax;
    this.#bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.#waitingBytes + this.#begun.length;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#waitingBytes += chunk.length;
  }

  /** Call this at the end of the input, after `next` has returned undefined. @throws JsonError inside an object. */
  end(): void {
    if (this.#depth > 0) throw new JsonError("unexpected EOF: the JSON object is incomplete");
  }

  /** Returns undefined if more input is needed. @throws JsonError */
  next(): object | undefined {
    for (let chunk = this.#chunks.first; chunk !== undefined; chunk = this.#chunks.first) {
      let from = this.#at;
      while (this.#depth === 0 && from < chunk.length && isSpace(chunk[from] as number)) from += 1;
      const to = this.#scan(chunk, from);
      const length = this.#begun.length + to - from;
      if (length > this.#bytesMax) {
        throw new JsonError(
          `grpc: received message larger than max (more than ${this.#bytesMax} bytes of JSON)`,
          Status.resourceExhausted,
        );
      }
      this.#at = to === chunk.length ? 0 : to;
      if (to === chunk.length) this.#waitingBytes -= (this.#chunks.shift() as Buffer).length;
      if (to === from) continue;
      if (this.#depth === 0 && this.#begun.length === 0) return this.#parse(chunk.subarray(from, to));
      // The final length is unknown. Unused room counts for V8's next full collection, so the limit would be a poor guess.
      this.#begun.append(chunk, from, to, this.#depth === 0 ? length : Math.min(4 * length, this.#bytesMax));
      if (this.#depth === 0) return this.#parse(this.#begun.take());
    }
    return undefined;
  }

  /** Returns the position after the current object, or the end of the chunk. */
  #scan(chunk: Buffer, from: number): number {
    if (this.#depth === 0 && from < chunk.length && chunk[from] !== 0x7b) {
      const advice = (chunk[from] as number) >= 0xef ? "; save it as UTF-8 without a byte order mark" : "";
      throw new JsonError(`the request must be a JSON object, which begins with {${advice}`);
    }
    for (let at = from; at < chunk.length; at++) {
      if (this.#isInText && at % searchStepBytes === 0) at = this.#skipToQuote(chunk, at);
      if (at === chunk.length) break;
      const byte = chunk[at] as number;
      if (this.#isInText) {
        this.#isInText = this.#isEscaped || byte !== quote;
        this.#isEscaped = !this.#isEscaped && byte === backslash;
        continue;
      }
      if (isDigit(byte) || byte === minus || (this.#digits > 0 && isInNumber(byte))) {
        this.#digits += 1;
        continue;
      }
      const offset = this.#begun.length + at - from;
      if (this.#digits >= longDigits) this.#cuts.push(offset - this.#digits, offset);
      this.#digits = 0;
      this.#isInText = byte === quote;
      // Brackets differ from braces in one bit.
      const isOpening = (byte | 0x20) === 0x7b;
      if (isOpening && ++this.#depth > depthMax) throw new JsonError(`the JSON has more than ${depthMax} levels`);
      if ((isOpening || byte === comma) && ++this.#items > this.#itemsMax)
        throw new JsonError(`the JSON has more than ${this.#itemsMax} items`);
      if ((byte | 0x20) === 0x7d && --this.#depth === 0) return at + 1;
    }
    return chunk.length;
  }

  /** Returns the position of the next quotation mark or the end of the chunk, and notes whether the byte there is escaped. */
  #skipToQuote(chunk: Buffer, from: number): number {
    const found = chunk.indexOf(quote, from);
    const end = found < 0 ? chunk.length : found;
    let start = end;
    while (start > from && chunk[start - 1] === backslash) start -= 1;
    const backslashes = end - start + (start === from && this.#isEscaped ? 1 : 0);
    this.#isEscaped = backslashes % 2 === 1;
    return end;
  }

  #parse(bytes: Buffer): object {
    const ends = [...this.#cuts, bytes.length];
    this.#cuts = [];
    this.#items = 0;
    try {
      // Quotation marks would also make a malformed number valid, or one in place of a name.
      const rounded = JSON.parse(bytes.toString()) as object;
      if (ends.length === 1) return rounded;
      return JSON.parse(ends.map((end, i) => bytes.toString("utf8", ends[i - 1] ?? 0, end)).join('"')) as object;
    } catch (error) {
      // Some messages quote the input, which may have a password.
      throw new JsonError(
        `invalid JSON${/ at position \d+/.exec(errorText(error))?.[0] ?? ""}; check quotation marks and commas`,
      );
    }
  }
}
