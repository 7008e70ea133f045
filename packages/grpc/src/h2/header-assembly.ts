/** Joins the HEADERS and CONTINUATION frames of one header block. Limits their size and number. */
import { ConnectionError, ErrorCode } from "./frames.ts";

/** Maximum number of frames. Only an attacker sends more. */
const framesMax = 64;

export class HeaderAssembly {
  readonly #bytesMax: number;
  /** The stream of the incomplete block, or 0. */
  streamId = 0;
  endStream = false;
  #block: Buffer = Buffer.alloc(0);
  #length = 0;
  #frames = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The memory of the incomplete block. */
  get heldBytes(): number {
    return this.#block.length;
  }

  /** Starts a block that continues in further frames. */
  begin(streamId: number, endStream: boolean, bytes: Buffer, start: number, end: number): void {
    this.streamId = streamId;
    this.endStream = endStream;
    this.#length = 0;
    this.#frames = 0;
    this.append(bytes, start, end);
  }

  append(bytes: Buffer, start: number, end: number): void {
    this.#frames += 1;
    const length = this.#length + end - start;
    if (length > this.#bytesMax || this.#frames > framesMax) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, "the header block is too large");
    }
    if (this.#block.length < length) {
      const larger = Buffer.allocUnsafe(length * 2);
      larger.set(this.#block.subarray(0, this.#length));
      this.#block = larger;
    }
    bytes.copy(this.#block, this.#length, start, end);
    this.#length = length;
  }

  /** Returns the complete block. It is valid until the next call of `begin`. */
  finish(): Buffer {
    this.streamId = 0;
    const block = this.#block.subarray(0, this.#length);
    this.#block = Buffer.alloc(0);
    return block;
  }
}
