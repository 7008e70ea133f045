/** Until the texts of a second have this many bytes, each request gets a new one. */
const newBytesMax = 4 * 1024 * 1024;
const periodMs = 1000;

/**
 * A text for many clients, such as the metrics. It can have megabytes. If it is requested very often, the same bytes are
 * used for up to a second, so that they need time and memory only once.
 */
export class SharedText {
  readonly #make: () => string;
  readonly #nowMs: () => number;
  #bytes: Buffer | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;
  #madeBytes = 0;

  constructor(make: () => string, nowMs: () => number = () => performance.now()) {
    this.#make = make;
    this.#nowMs = nowMs;
  }

  bytes(): Buffer {
    const nowMs = this.#nowMs();
    if (nowMs - this.#startedMs >= periodMs) {
      this.#startedMs = nowMs;
      this.#madeBytes = 0;
    }
    if (this.#bytes !== undefined && this.#madeBytes >= newBytesMax) return this.#bytes;
    this.#bytes = Buffer.from(this.#make());
    this.#madeBytes += this.#bytes.length;
    return this.#bytes;
  }
}
