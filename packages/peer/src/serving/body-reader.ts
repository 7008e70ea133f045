import type { IncomingMessage } from "node:http";
import { type Clock, concatBytes, emptyBytes, type EvictingMemoryBudget } from "@quorate/base";
import type { PeerLimits } from "../limits.ts";
import type { MeasuredUpload } from "../snapshots/upload-slots.ts";

/** Pauses the sender when this number of bytes waits. */
const heldBytesMax = 1024 * 1024;
/** Copies at most this number of bytes in one turn, and one more chunk. */
const copiedBytesMax = 1024 * 1024;
/** After this number of parts, a part must have `partBytesMin` on average. Each part needs memory and time. */
const smallPartsMax = 1000;
const partBytesMin = 64;
/** More parts than this are so small that a copy costs less. */
const partsMax = 256;

/**
 * Reads the body of a request in chunks. Each chunk must arrive within a time limit, and a long body must not be too
 * slow. The time in which the caller does not read does not count.
 */
export class BodyReader implements MeasuredUpload {
  readonly #request: IncomingMessage;
  readonly #clock: Clock;
  readonly #limits: PeerLimits;
  readonly #memory: EvictingMemoryBudget<BodyReader>;
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #receivedParts = 0;
  receivedBytes = 0;
  readonly from: string;
  /** Whether the caller keeps the chunks, so that they count as memory. */
  #isKept = true;
  #bytes = 0;
  #waitedMs = 0;
  #ended = false;
  #failure: Error | undefined;
  #aborted: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(request: IncomingMessage, clock: Clock, limits: PeerLimits, memory: EvictingMemoryBudget<BodyReader>) {
    this.#request = request;
    this.from = request.socket.remoteAddress ?? "";
    this.#clock = clock;
    this.#limits = limits;
    this.#memory = memory;
    // The time limit of this reader replaces the one for idle connections.
    request.socket.setTimeout(0);
    request.on("data", (part: Buffer) => this.#onData(part));
    request.once("end", () => {
      this.#ended = true;
      this.#wake?.();
    });
    const fail = (): void => {
      this.#failure ??= new Error("unexpected EOF");
      this.#wake?.();
    };
    request.once("error", fail);
    request.once("close", fail);
  }

  #onData(part: Uint8Array): void {
    if (this.#failure !== undefined) return;
    this.#receivedParts += 1;
    this.receivedBytes += part.length;
    if (this.#receivedParts > smallPartsMax && this.receivedBytes < this.#receivedParts * partBytesMin) {
      this.#failure = new Error("the body has too many small chunks");
      this.#request.socket.destroy();
    }
    this.#held.push(part);
    this.#heldBytes += part.length;
    if (this.#heldBytes >= heldBytesMax) this.#request.pause();
    this.#wake?.();
  }

  /**
   * Returns everything that has arrived, or waits for it. Undefined at the end of the body.
   *
   * @throws Error if the connection breaks, if nothing arrives in time, or after `abort`.
   */
  async next(): Promise<Uint8Array | undefined> {
    const parts = await this.nextParts();
    return parts === undefined || parts.length === 1 ? parts?.[0] : concatBytes(parts);
  }

  /** The same, but a few parts are not copied together. */
  async nextParts(): Promise<Uint8Array[] | undefined> {
    if (this.#held.length === 0 && !this.#ended && this.#failure === undefined) await this.#wait();
    if (this.#aborted !== undefined) throw this.#aborted;
    if (this.#held.length > 0) {
      const parts = this.#held.length > partsMax ? [concatBytes(this.#held)] : this.#held;
      const bytes = this.#heldBytes;
      this.#held = [];
      this.#heldBytes = 0;
      this.#bytes += bytes;
      if (this.#isKept) this.#memory.add(this, bytes);
      if (this.#request.isPaused()) this.#request.resume();
      return parts;
    }
    if (this.#ended) return undefined;
    throw this.#failure ?? new Error("i/o timeout");
  }

  /** Returns the complete body. @throws TooLongError if it is longer than `bytesMax`. */
  async all(bytesMax: number): Promise<Uint8Array> {
    try {
      return await this.allCounted(bytesMax);
    } finally {
      this.forgetChunks();
    }
  }

  /** The same, but the body counts as memory until the caller calls `forgetChunks`. */
  async allCounted(bytesMax: number): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for (let chunk = await this.next(); chunk !== undefined; chunk = await this.next()) {
      bytes += chunk.length;
      if (bytes > bytesMax) throw new TooLongError("http: request body too large");
      chunks.push(chunk);
    }
    return await this.join(chunks, bytes);
  }

  /** Joins chunks of `bytes` in total. Copies in several turns of the event loop, and empties `chunks`. */
  async join(chunks: Uint8Array[], bytes: number): Promise<Uint8Array> {
    const whole = new Uint8Array(bytes);
    let at = 0;
    let copied = 0;
    for (const [i, chunk] of chunks.entries()) {
      whole.set(chunk, at);
      at += chunk.length;
      copied += chunk.length;
      chunks[i] = emptyBytes; // Its memory can be used again.
      if (copied < copiedBytesMax) continue;
      copied = 0;
      await new Promise<void>((resolve) => this.#clock.nextTurn(resolve));
    }
    return whole;
  }

  /** Whether the body was refused, perhaps after it was complete. */
  get isAborted(): boolean {
    return this.#aborted !== undefined;
  }

  /** Called when the caller does not keep the previous and next chunks in memory. */
  forgetChunks(): void {
    this.#isKept = false;
    this.#memory.release(this);
  }

  abort(cause: Error): void {
    this.#aborted = cause;
    this.#held = [];
    this.#wake?.();
  }

  #wait(): Promise<void> {
    return new Promise((resolve) => {
      const { readTimeoutMs, slowBodyMs, bodyBytesPerSecondMin } = this.#limits;
      const startedMs = this.#clock.nowMs();
      const leftMs = slowBodyMs + (1000 * this.#bytes) / bodyBytesPerSecondMin - this.#waitedMs;
      const timer = this.#clock.startTimer(Math.max(0, Math.min(readTimeoutMs, leftMs)), () => {
        const { localAddress, localPort, remoteAddress, remotePort } = this.#request.socket;
        const ends = `${addressText(localAddress, localPort)}->${addressText(remoteAddress, remotePort)}`;
        this.#failure ??= new Error(`read tcp ${ends}: i/o timeout`);
        this.#wake?.();
      });
      this.#wake = () => {
        this.#wake = undefined;
        this.#waitedMs += this.#clock.nowMs() - startedMs;
        timer.cancel();
        resolve();
      };
    });
  }
}

function addressText(host = "", port = 0): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The body is longer than its limit. */
export class TooLongError extends Error {
  override readonly name = "TooLongError";
}
