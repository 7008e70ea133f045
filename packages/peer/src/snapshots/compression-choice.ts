/** Speeds are compared after each period of this length. */
const periodMs = 200;
/** Compression must promise this multiple of the link's speed, because it also costs the receiver CPU. */
const gainMin = 1.2;
/** The link is measured without compression in the first period, and then in each power of this number. */
const probeFactor = 8;

interface Period {
  readonly startedMs: number;
  wireBytes: number;
  /** What the compressor has taken and returned, and its time for that. */
  inBytes: number;
  outBytes: number;
  compressMs: number;
}

/**
 * Decides which frames of a snapshot are compressed. That saves time only if the compressor is faster than the link,
 * and if the data shrinks.
 *
 * The speed of the link is the highest one that a period has shown. A period with compression may not fill the link, so
 * a few periods go without it. The first frame of each period is compressed in any case, which measures the compressor.
 */
export class CompressionChoice {
  #isWorthwhile = false;
  #linkBytesPerMs = 0;
  #periods = 1;
  #nextProbe = probeFactor;
  #period: Period;

  constructor(nowMs: number) {
    this.#period = newPeriod(nowMs);
  }

  get compressesNext(): boolean {
    return this.#isWorthwhile || this.#period.inBytes === 0;
  }

  onCompressed(bytes: number, wireBytes: number, tookMs: number): void {
    this.#period.inBytes += bytes;
    this.#period.outBytes += wireBytes;
    this.#period.compressMs += tookMs;
  }

  /** Called when the connection has accepted a frame. */
  onSent(wireBytes: number, nowMs: number): void {
    const period = this.#period;
    period.wireBytes += wireBytes;
    if (nowMs - period.startedMs < periodMs) return;
    this.#linkBytesPerMs = Math.max(this.#linkBytesPerMs, period.wireBytes / (nowMs - period.startedMs));
    const plainMs = period.inBytes / this.#linkBytesPerMs;
    const compressedMs = Math.max(period.compressMs, period.outBytes / this.#linkBytesPerMs);
    const isProbe = ++this.#periods === this.#nextProbe;
    if (isProbe) this.#nextProbe *= probeFactor;
    this.#isWorthwhile = !isProbe && plainMs > gainMin * compressedMs;
    this.#period = newPeriod(nowMs);
  }
}

function newPeriod(startedMs: number): Period {
  return { startedMs, wireBytes: 0, inBytes: 0, outBytes: 0, compressMs: 0 };
}
