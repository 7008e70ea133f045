import { CorruptError, emptyBytes, type Steps } from "@quorate/base";

/** The longest frame in a stream. etcd has the same limit for the message stream. */
export const frameBytesMax: number = 512 * 1024 * 1024;

/** A longer frame gets its memory only after this number of its bytes has arrived, because a peer can announce any length. */
const announcedBytesMax = 2 * 1024 * 1024;

/** The buffer for incomplete frames is reused if it is not larger than this. */
const pendingBytesKept = 1024 * 1024;

/**
 * Splits a stream into frames. A frame can begin and end anywhere in the received chunks.
 *
 * A frame that is complete in one chunk is not copied. Otherwise, its parts are collected in `pending`, which is
 * usually reused. So `onFrame` must copy what it keeps.
 *
 * A frame with very many entries takes several turns. Until `finish` has processed it, `push` only stores bytes, so the
 * caller should stop reading.
 */
export abstract class FrameParser {
  #pending: Uint8Array = emptyBytes;
  #pendingBytes = 0;
  /**
   * The number of bytes that the current frame has at least. `scan` sets it, and is not called again before they are
   * there.
   */
  protected needed = 0;
  /** The rest of a frame that takes several turns, and what arrived after it. */
  #unfinished: Steps<void> | undefined;
  #later: Uint8Array[] = [];

  /**
   * Returns the end of the frame that starts at `from`. If the frame is incomplete, sets `needed` and returns -1. The
   * next call has the same frame with more bytes, so it may continue where it stopped.
   *
   * @throws CorruptError if the bytes are not a valid start of a frame.
   */
  protected abstract scan(buffer: Uint8Array, from: number, to: number): number;

  /**
   * Processes the frame `[from, to)`.
   *
   * @param reused whether the buffer changes after this call.
   * @returns the rest of the work if there is too much of it for one turn.
   */
  protected abstract onFrame(buffer: Uint8Array, from: number, to: number, reused: boolean): Steps<void> | undefined;

  /** Whether a frame needs `finish`. */
  get isUnfinished(): boolean {
    return this.#unfinished !== undefined;
  }

  /** Processes the rest of a large frame and the bytes after it. @throws CorruptError as `push`. */
  *finish(): Steps<void> {
    while (this.#unfinished !== undefined) {
      yield* this.#unfinished;
      this.#unfinished = undefined;
      const later = this.#later;
      this.#later = [];
      for (const bytes of later) this.push(bytes);
    }
  }

  /**
   * Processes the next bytes of the stream. The caller may reuse their memory afterwards.
   *
   * @throws CorruptError if they violate the format. Then the stream cannot continue.
   */
  push(chunk: Uint8Array): void {
    let at = this.#pendingBytes === 0 || this.isUnfinished ? 0 : this.#finishPending(chunk);
    while (at < chunk.length) {
      if (this.isUnfinished) {
        this.#later.push(chunk.slice(at));
        return;
      }
      const end = this.scan(chunk, at, chunk.length);
      if (end === -1) {
        this.#append(at === 0 ? chunk : chunk.subarray(at));
        return;
      }
      this.#unfinished = this.onFrame(chunk, at, end, true);
      at = end;
    }
  }

  /** Completes the frame in `pending`. Returns the start of the next frame in `chunk`. */
  #finishPending(chunk: Uint8Array): number {
    let at = 0;
    while (at < chunk.length) {
      const end = Math.min(chunk.length, at + this.needed - this.#pendingBytes);
      this.#append(chunk.subarray(at, end));
      at = end;
      if (this.#pendingBytes < this.needed) break;
      const pending = this.#pending;
      if (this.scan(pending, 0, this.#pendingBytes) === -1) continue;
      const size = this.#pendingBytes;
      this.#pendingBytes = 0;
      const reused = pending.length <= pendingBytesKept;
      if (!reused) this.#pending = emptyBytes;
      this.#unfinished = this.onFrame(pending, 0, size, reused);
      break;
    }
    return at;
  }

  #append(bytes: Uint8Array): void {
    const total = this.#pendingBytes + bytes.length;
    if (total > this.#pending.length) {
      // The system provides the memory only when it is written. Growing step by step would copy hundreds of megabytes.
      const announced = total < announcedBytesMax ? Math.min(this.needed, announcedBytesMax) : this.needed;
      const larger = new Uint8Array(Math.max(total, announced, 2 * this.#pending.length));
      larger.set(this.#pending.subarray(0, this.#pendingBytes));
      this.#pending = larger;
    }
    this.#pending.set(bytes, this.#pendingBytes);
    this.#pendingBytes = total;
  }
}

/**
 * Reads an integer of 8 bytes, big-endian.
 *
 * @throws CorruptError if it is not a safe integer.
 */
export function counterAt(buffer: Uint8Array, at: number, where: string): number {
  const value = wordAt(buffer, at) * 0x1_0000_0000 + wordAt(buffer, at + 4);
  if (!Number.isSafeInteger(value)) throw new CorruptError(where, "a counter does not fit into 53 bits");
  return value;
}

function wordAt(buffer: Uint8Array, at: number): number {
  const high = ((buffer[at] as number) << 16) | ((buffer[at + 1] as number) << 8) | (buffer[at + 2] as number);
  return high * 0x100 + (buffer[at + 3] as number);
}

/** @throws CorruptError if a frame of `bytes` is too long. */
export function checkFrameSize(bytes: number, where: string): void {
  if (bytes > frameBytesMax) throw new CorruptError(where, "error limit exceeded");
}
