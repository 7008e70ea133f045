/** A socket without a network. It records written data, and the test emits the received data. */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";

export class FakeSocket extends EventEmitter {
  readonly writes: Uint8Array[][] = [];
  #corked: Uint8Array[] | undefined = undefined;
  /** Bytes that the peer has not read yet. They accumulate only while `stalled`. */
  writableLength = 0;
  bytesWritten = 0;
  /** If true, the peer reads nothing. */
  stalled = false;
  destroyed = false;
  ended = false;
  paused = false;
  connecting = false;
  readonly remoteAddress = "192.0.2.7";
  readonly remotePort = 4242;
  #taken = 0;

  asSocket(): Socket {
    return this as unknown as Socket;
  }

  setNoDelay(): this {
    return this;
  }

  write(bytes: Uint8Array, onWritten?: () => void): boolean {
    // A copy, because the sender reuses the buffer after writing it.
    const copy = Uint8Array.from(bytes);
    if (this.#corked !== undefined) this.#corked.push(copy);
    else this.writes.push([copy]);
    this.bytesWritten += bytes.length;
    if (this.stalled) this.writableLength += bytes.length;
    if (this.stalled && onWritten !== undefined) this.once("drain", onWritten);
    else onWritten?.();
    return this.writableLength < 16_384;
  }

  cork(): void {
    this.#corked = [];
  }

  uncork(): void {
    if (this.#corked !== undefined) this.writes.push(this.#corked);
    this.#corked = undefined;
  }

  end(bytes?: Uint8Array): this {
    if (bytes !== undefined) this.write(bytes);
    this.ended = true;
    return this;
  }

  destroy(error?: Error): this {
    if (this.destroyed) return this;
    this.destroyed = true;
    if (error !== undefined) this.emit("error", error);
    this.emit("close");
    return this;
  }

  pause(): this {
    this.paused = true;
    return this;
  }

  resume(): this {
    this.paused = false;
    return this;
  }

  /** Lets the peer read everything. */
  drain(): void {
    this.stalled = false;
    this.writableLength = 0;
    this.emit("drain");
  }

  /** Returns everything written since the last call. */
  take(): Buffer {
    const fresh = this.writes.slice(this.#taken).flat();
    this.#taken = this.writes.length;
    return Buffer.concat(fresh);
  }
}
