/**
 * Collects the output of one socket, and writes it all at the end of the turn. Small buffers are copied into a shared
 * chunk, large ones are not copied.
 *
 * Chunks come from a pool. A chunk returns to the pool only if the kernel has accepted all of it at once. Otherwise
 * Node still needs it, and the garbage collector frees it later.
 */
import type { Socket } from "node:net";

const chunkBytes = 4096;
const pooledChunksMax = 1024;
/** Up to this size, copying is cheaper than a separate element of the write. */
export const copiedBytesMax = 2048;

const pool: Buffer[] = [];
const noChunk: Buffer = Buffer.alloc(0);

export class Output {
  readonly #socket: Socket;
  /** The current chunk. `chunk[from, at)` is not in `#parts` yet. */
  #chunk: Buffer = noChunk;
  #from = 0;
  #at = 0;
  readonly #parts: Uint8Array[] = [];
  #partBytes = 0;
  /** Total number of bytes that were given to the socket. */
  bytesWritten = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Bytes that wait for the next flush. */
  get waitingBytes(): number {
    return this.#partBytes + this.#at - this.#from;
  }

  /** Bytes that wait for the next flush or for the kernel. */
  get unsentBytes(): number {
    return this.waitingBytes + this.#socket.writableLength;
  }

  /** Reserves `length` contiguous bytes. Write them to the returned buffer, starting at `advance(length)`. */
  room(length: number): Buffer {
    if (this.#chunk.length - this.#at < length) this.#nextChunk(length);
    return this.#chunk;
  }

  /** Marks `length` reserved bytes as used. Returns the offset of the first one. */
  advance(length: number): number {
    const at = this.#at;
    this.#at = at + length;
    return at;
  }

  /** Appends `bytes`. Large buffers are not copied: do not change them afterwards. */
  put(bytes: Uint8Array): void {
    const length = bytes.length;
    if (length > copiedBytesMax) {
      this.#closePart();
      this.#parts.push(bytes);
      this.#partBytes += length;
      return;
    }
    const chunk = this.room(length);
    const at = this.advance(length);
    if (length <= 32) for (let i = 0; i < length; i++) chunk[at + i] = bytes[i] as number;
    else chunk.set(bytes, at);
  }

  /**
   * Gives everything to the socket in one write.
   *
   * @param onWritten called when the kernel has accepted it. There must be something to write then.
   */
  flush(onWritten?: () => void): void {
    const length = this.waitingBytes;
    if (length === 0) return;
    const socket = this.#socket;
    this.bytesWritten += length;
    if (this.#parts.length === 0) {
      socket.write(this.#chunk.subarray(this.#from, this.#at), onWritten);
    } else {
      this.#closePart();
      socket.cork();
      let left = this.#parts.length;
      for (const part of this.#parts) socket.write(part, --left === 0 ? onWritten : undefined);
      socket.uncork();
      this.#parts.length = 0;
      this.#partBytes = 0;
    }
    if (this.#chunk.length === chunkBytes && pool.length < pooledChunksMax && socket.writableLength === 0) {
      pool.push(this.#chunk);
    }
    this.#chunk = noChunk;
    this.#from = 0;
    this.#at = 0;
  }

  /** Drops everything that was not flushed. */
  drop(): void {
    this.#parts.length = 0;
    this.#partBytes = 0;
    this.#chunk = noChunk;
    this.#from = 0;
    this.#at = 0;
  }

  #closePart(): void {
    if (this.#at === this.#from) return;
    this.#parts.push(this.#chunk.subarray(this.#from, this.#at));
    this.#partBytes += this.#at - this.#from;
    this.#from = this.#at;
  }

  #nextChunk(length: number): void {
    this.#closePart();
    if (this.#partBytes > 0) this.#chunk = Buffer.allocUnsafeSlow(length > 4 * chunkBytes ? length : 4 * chunkBytes);
    else if (length > chunkBytes) this.#chunk = Buffer.allocUnsafeSlow(length);
    else this.#chunk = pool.pop() ?? Buffer.allocUnsafeSlow(chunkBytes);
    this.#from = 0;
    this.#at = 0;
  }
}
