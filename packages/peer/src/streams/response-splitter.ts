import type { Socket } from "node:net";

/** The option `onread` of `net.connect` and `tls.connect`, which reads into a given buffer. */
export interface OnRead {
  readonly buffer: Uint8Array;
  callback(bytes: number, buffer: Uint8Array): boolean;
}

const readBytesMax = 64 * 1024;
/** All connections share this buffer. Each read is processed before the next one. */
const readBuffer = new Uint8Array(readBytesMax);

const headEnd = "\r\n\r\n";
/** `node:http` refuses a longer head, so pass it on. */
const headBytesMax = 64 * 1024;

/**
 * Splits the bytes of a connection: the head of the response goes to `node:http`, and the body goes directly to the
 * caller. For bodies, `node:http` would allocate memory and emit an event for each read (ADR 10).
 *
 * ```
 * head --end of the head--> held --readBody--> direct
 *                            \----passBody--> passing --next tick--> passed
 * ```
 */
export class ResponseSplitter {
  readonly onread: OnRead = {
    buffer: readBuffer,
    callback: (bytes) => this.#onRead(new Uint8Array(readBuffer.buffer, 0, bytes)),
  };
  #socket: Socket | undefined;
  #state: "head" | "held" | "direct" | "passing" | "passed" = "head";
  /** A copy of the bytes that arrived before `readBody` or `passBody`. */
  #held: Buffer = Buffer.alloc(0);
  #onBytes: (bytes: Uint8Array) => void = () => undefined;

  /** Sets the connection that uses `onread`. */
  attach(socket: Socket): void {
    this.#socket = socket;
  }

  /** Sends the body, with its transfer encoding, to `onBytes`, which must copy what it keeps. */
  readBody(onBytes: (bytes: Uint8Array) => void): void {
    this.#onBytes = onBytes;
    this.#state = "direct";
    const held = this.#held;
    this.#held = Buffer.alloc(0);
    if (held.length > 0) onBytes(held);
  }

  /** Sends the body to `node:http`. Not before the next tick, because its parser may still be processing the head. */
  passBody(): void {
    this.#state = "passing";
    process.nextTick(() => {
      this.#state = "passed";
      this.#pass(this.#held);
      this.#held = Buffer.alloc(0);
    });
  }

  #onRead(bytes: Uint8Array): boolean {
    if (this.#state === "direct") this.#onBytes(bytes);
    else if (this.#state === "passed") this.#pass(Buffer.from(bytes));
    else {
      this.#held = Buffer.concat([this.#held, bytes]);
      if (this.#state === "head") this.#passHead();
    }
    return true;
  }

  /** Passes on all heads up to that of the final response. Responses with a status of 1xx come before it. */
  #passHead(): void {
    for (;;) {
      const end = this.#held.indexOf(headEnd);
      if (end === -1) {
        if (this.#held.length > headBytesMax) this.passBody();
        return;
      }
      const head = this.#held.subarray(0, end + headEnd.length);
      this.#held = this.#held.subarray(head.length);
      const isLast = !/^HTTP\/1\.\d 1/.test(head.toString("latin1", 0, 10));
      if (isLast) this.#state = "held";
      this.#pass(head);
      if (isLast) return;
    }
  }

  #pass(bytes: Buffer): void {
    if (bytes.length > 0) this.#socket?.push(bytes);
  }
}
