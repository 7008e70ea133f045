/**
 * Cuts the data of a stream into length-prefixed messages.
 *
 * ```
 *  0            1              5
 *  +------------+--------------+---------
 *  | compressed | length (32)  | message …
 *  +------------+--------------+---------
 * ```
 *
 * A message that lies in one chunk is not copied: the receiver gets a view. Other messages are joined in a buffer that
 * grows with the received bytes. So a peer cannot make us allocate memory by only announcing a large message.
 */
import { gunzipSync } from "node:zlib";
import { Status } from "@quorate/base";
import { GrowingBuffer } from "./growing-buffer.ts";
import { uint32At } from "./h2/frames.ts";

const prefixBytes = 5;
/** Limits for the size of the buffer that a message is decompressed into. Small buffers are allocated faster. */
const chunkBytes = { min: 64, max: 16 * 1024 } as const;

/** Returns the size of the decompressed message, as the last bytes of the gzip file state it. */
const statedSize = (message: Buffer): number => (message.length < 4 ? 0 : message.readUInt32LE(message.length - 4));

/** Tells why the data cannot be read as messages. */
export interface MessageFault {
  readonly code: number;
  readonly message: string;
}

export interface MessageSink {
  /** True if no further messages are needed. */
  readonly isOver?: boolean;
  /** True if the next message must wait. */
  readonly isBusy?: boolean;
  /** Receives a complete message. It may be a view of a larger chunk, which is not modified afterwards. */
  takeMessage(message: Uint8Array): void;
  /** Called if the data is invalid. The reader then ignores all further data. */
  takeFault(fault: MessageFault): void;
}

export class MessageReader {
  readonly #sink: MessageSink;
  readonly #bytesMax: number;
  /** Value of the header grpc-encoding. Undefined if the call has none. */
  readonly #encoding: string | undefined;
  readonly #prefix: Buffer = Buffer.alloc(prefixBytes);
  #prefixHave = 0;
  #compressed = false;
  #length = -1;
  readonly #buffer: GrowingBuffer = new GrowingBuffer();
  #faulty = false;
  /** Remaining limit for decompressed messages of the current call of `feed`. */
  #plainBytesLeft = 0;

  constructor(sink: MessageSink, bytesMax: number, encoding: string | undefined) {
    this.#sink = sink;
    this.#bytesMax = bytesMax;
    this.#encoding = encoding;
  }

  /** The memory of an incomplete message. */
  get heldBytes(): number {
    return this.#buffer.heldBytes;
  }

  /** Length of the incomplete message, or 0 if there is none or if its length is not known yet. */
  get incompleteLength(): number {
    return this.#length < 0 ? 0 : this.#length;
  }

  /** True between two messages. */
  get atBoundary(): boolean {
    return this.#length < 0 && this.#prefixHave === 0;
  }

  /**
   * @param plainBytesMax limit for the decompressed messages together, because one frame can contain a thousand times its
   *   size. Without a limit, the sink must become busy after some time.
   * @returns the end of the processed data. If the sink is busy, the caller keeps the rest, and passes it again later.
   */
  feed(bytes: Buffer, start: number, end: number, plainBytesMax: number = 2 * this.#bytesMax): number {
    let at = start;
    this.#plainBytesLeft = plainBytesMax;
    while (at < end) {
      if (this.#faulty || this.#sink.isOver === true) return end;
      if (this.#sink.isBusy === true) return at;
      if (this.#length < 0) {
        at = this.#readPrefix(bytes, at, end);
        if (this.#length < 0) continue;
      }
      if (this.#buffer.length === 0 && end - at >= this.#length) {
        const message = bytes.subarray(at, at + this.#length);
        at += this.#length;
        this.#deliver(message);
      } else {
        at = this.#gather(bytes, at, end);
      }
    }
    return end;
  }

  #readPrefix(bytes: Buffer, at: number, end: number): number {
    let from = at;
    if (this.#prefixHave === 0 && end - at >= prefixBytes) {
      this.#parsePrefix(bytes, at);
      return at + prefixBytes;
    }
    while (from < end && this.#prefixHave < prefixBytes) this.#prefix[this.#prefixHave++] = bytes[from++] as number;
    if (this.#prefixHave < prefixBytes) return from;
    this.#prefixHave = 0;
    this.#parsePrefix(this.#prefix, 0);
    // An empty message is complete after its prefix, and no further data may follow.
    if (this.#length === 0 && from === end) this.#deliver(bytes.subarray(end, end));
    return from;
  }

  #parsePrefix(bytes: Buffer, at: number): void {
    const flag = bytes[at] as number;
    const length = uint32At(bytes, at + 1);
    if (flag > 1) {
      this.#fail(Status.internal, `grpc: received unexpected payload format ${flag}`);
    } else if (length > this.#bytesMax) {
      this.#fail(Status.resourceExhausted, `grpc: received message larger than max (${length} vs. ${this.#bytesMax})`);
    } else if (flag === 1 && (this.#encoding === undefined || this.#encoding === "identity")) {
      this.#fail(Status.internal, "grpc: compressed flag set with identity or empty encoding");
    } else {
      this.#compressed = flag === 1;
      this.#length = length;
    }
  }

  #gather(bytes: Buffer, at: number, end: number): number {
    const missing = this.#length - this.#buffer.length;
    const take = missing < end - at ? missing : end - at;
    this.#buffer.append(bytes, at, at + take, this.#length);
    if (take === missing) this.#deliver(this.#buffer.take());
    return at + take;
  }

  #deliver(message: Buffer): void {
    this.#length = -1;
    if (!this.#compressed) {
      this.#sink.takeMessage(message);
      return;
    }
    const plain = this.#unzip(message);
    if (plain === undefined) return;
    this.#plainBytesLeft -= plain.length;
    if (this.#plainBytesLeft < 0) {
      this.#fail(Status.resourceExhausted, "grpc: received too many large compressed messages at once");
    } else this.#sink.takeMessage(plain);
  }

  /** Decompresses a message. The limit for the output also limits the CPU time. */
  #unzip(message: Buffer): Buffer | undefined {
    try {
      const chunkSize = Math.min(Math.max(statedSize(message), chunkBytes.min), chunkBytes.max);
      return gunzipSync(message, { maxOutputLength: this.#bytesMax, chunkSize });
    } catch (error) {
      const tooLarge = error instanceof RangeError;
      if (tooLarge) {
        const text = `grpc: received message after decompression larger than max ${this.#bytesMax}`;
        this.#fail(Status.resourceExhausted, text);
      } else {
        this.#fail(Status.internal, `grpc: failed to decompress the received message: ${String(error)}`);
      }
      return undefined;
    }
  }

  #fail(code: number, message: string): void {
    this.#faulty = true;
    this.#buffer.drop();
    this.#sink.takeFault({ code, message });
  }
}

/** Tells whether the reader supports this grpc-encoding. */
export function canDecode(encoding: string | undefined): boolean {
  return encoding === undefined || encoding === "identity" || encoding === "gzip";
}
