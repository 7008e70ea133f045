/**
 * Parses HTTP/2 frames without joining chunks. The payload of a DATA frame is passed on in pieces, as they were
 * received.
 * Other payloads are short. They are copied only if they are split across chunks.
 *
 * ```
 *            ┌──────────────── payload complete ───────────────┐
 *            ▼                                                 │
 *   head ──► (other types) ──► payload ────────────────────────┤
 *     └────► (DATA) ──► [pad length] ──► data ──► [padding] ───┘
 * ```
 */
import {
  ConnectionError,
  defaultFrameBytes,
  ErrorCode,
  Flag,
  FrameType,
  frameHeaderBytes,
  uint32At,
} from "./frames.ts";

/**
 * Receives the parsed frames. It may keep the chunks, because they are not modified. All methods may throw
 * ConnectionError.
 */
export interface FrameSink {
  /** A frame of any type except DATA. Its payload is `bytes[start, end)`. */
  onFrame(type: number, flags: number, streamId: number, bytes: Buffer, start: number, end: number): void;
  /** Start of a DATA frame. `length` includes the padding, because flow control counts it. */
  onDataStart(flags: number, streamId: number, length: number): void;
  /** The next part of the current DATA frame, without padding. Never empty. */
  onDataPiece(bytes: Buffer, start: number, end: number): void;
  /** End of the current DATA frame. */
  onDataEnd(): void;
}

type State = "head" | "payload" | "padLength" | "data" | "padding" | "stopped";

export class FrameReader {
  readonly #sink: FrameSink;
  #state: State = "head";
  readonly #head: Buffer = Buffer.alloc(frameHeaderBytes);
  #headBytes = 0;
  #type = 0;
  #flags = 0;
  #streamId = 0;
  /** Remaining bytes of the current part of the frame. */
  #left = 0;
  #padding = 0;
  #mustPause = false;
  #payload: Buffer = this.#head;
  #payloadBytes = 0;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /** The memory of an incomplete frame. */
  get heldBytes(): number {
    return this.#state === "payload" ? this.#payload.length : 0;
  }

  /** Ignores all further data, including the rest of the current chunk. */
  stop(): void {
    this.#state = "stopped";
  }

  /** Makes `feed` return after the current frame. */
  pause(): void {
    this.#mustPause = true;
  }

  /**
   * @returns the number of bytes that were read. If `pause` was called, this can be less than the length of the chunk.
   *   Then feed the rest later.
   * @throws ConnectionError if a frame is malformed. Then call `stop`.
   */
  feed(chunk: Buffer): number {
    const end = chunk.length;
    let at = 0;
    this.#mustPause = false;
    while (at < end) {
      switch (this.#state) {
        case "head":
          if (this.#mustPause) return at;
          at = this.#readHead(chunk, at, end);
          break;
        case "data":
          at = this.#readData(chunk, at, end);
          break;
        case "payload":
          at = this.#readPayload(chunk, at, end);
          break;
        case "padLength":
          this.#readPadLength(chunk[at] as number);
          at += 1;
          break;
        case "padding": {
          const take = this.#left < end - at ? this.#left : end - at;
          at += take;
          this.#left -= take;
          if (this.#left === 0) this.#endData();
          break;
        }
        case "stopped":
          return end;
      }
    }
    return end;
  }

  #readHead(chunk: Buffer, at: number, end: number): number {
    if (this.#headBytes === 0 && end - at >= frameHeaderBytes) {
      this.#parseHead(chunk, at);
      return this.#begin(chunk, at + frameHeaderBytes, end);
    }
    let from = at;
    while (from < end && this.#headBytes < frameHeaderBytes) this.#head[this.#headBytes++] = chunk[from++] as number;
    if (this.#headBytes < frameHeaderBytes) return from;
    this.#headBytes = 0;
    this.#parseHead(this.#head, 0);
    return this.#begin(chunk, from, end);
  }

  #parseHead(bytes: Buffer, at: number): void {
    this.#left = ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
    this.#type = bytes[at + 3] as number;
    this.#flags = bytes[at + 4] as number;
    this.#streamId = uint32At(bytes, at + 5) & 0x7fff_ffff;
    if (this.#left > defaultFrameBytes) {
      throw new ConnectionError(
        ErrorCode.frameSizeError,
        `a frame of ${this.#left} bytes exceeds the maximum frame size`,
      );
    }
  }

  /** Starts reading a payload at `at`. Returns the offset of the next unread byte. */
  #begin(chunk: Buffer, at: number, end: number): number {
    if (this.#type === FrameType.data) {
      this.#sink.onDataStart(this.#flags, this.#streamId, this.#left);
      if (this.#state === "stopped") return end;
      this.#padding = 0;
      if ((this.#flags & Flag.padded) !== 0) {
        if (this.#left === 0) throw new ConnectionError(ErrorCode.frameSizeError, "a padded frame has no pad length");
        this.#state = "padLength";
      } else if (this.#left === 0) {
        this.#endData();
      } else {
        this.#state = "data";
      }
      return at;
    }
    const length = this.#left;
    if (end - at >= length) {
      this.#sink.onFrame(this.#type, this.#flags, this.#streamId, chunk, at, at + length);
      return at + length;
    }
    this.#payload = Buffer.allocUnsafe(length);
    this.#payloadBytes = 0;
    this.#state = "payload";
    return at;
  }

  #readPayload(chunk: Buffer, at: number, end: number): number {
    const missing = this.#left - this.#payloadBytes;
    const take = missing < end - at ? missing : end - at;
    chunk.copy(this.#payload, this.#payloadBytes, at, at + take);
    this.#payloadBytes += take;
    if (this.#payloadBytes === this.#left) {
      this.#state = "head";
      this.#sink.onFrame(this.#type, this.#flags, this.#streamId, this.#payload, 0, this.#left);
      this.#payload = this.#head;
    }
    return at + take;
  }

  #readPadLength(padding: number): void {
    if (padding >= this.#left) throw new ConnectionError(ErrorCode.protocolError, "padding is longer than its frame");
    this.#padding = padding;
    this.#left -= 1 + padding;
    this.#state = "data";
    if (this.#left === 0) this.#afterData();
  }

  #readData(chunk: Buffer, at: number, end: number): number {
    const take = this.#left < end - at ? this.#left : end - at;
    this.#left -= take;
    this.#sink.onDataPiece(chunk, at, at + take);
    if (this.#left === 0 && this.#state === "data") this.#afterData();
    return at + take;
  }

  #afterData(): void {
    this.#left = this.#padding;
    if (this.#left > 0) this.#state = "padding";
    else this.#endData();
  }

  #endData(): void {
    this.#state = "head";
    this.#sink.onDataEnd();
  }
}
