/** A body that is being received. */
export interface Upload {
  /** Refuses the body. */
  abort(cause: Error): void;
}

/**
 * Limits the memory of all posted messages that have not arrived completely. If they need more, the largest one is
 * refused. So large bodies of an attacker cannot keep out the small messages of other members.
 */
export class UploadMemory {
  readonly #bytesMax: number;
  readonly #uploads: Map<Upload, number> = new Map();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(upload: Upload, bytes: number): void {
    this.#uploads.set(upload, (this.#uploads.get(upload) ?? 0) + bytes);
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax) this.#abortLargest();
  }

  /** Called when the message is complete or refused. */
  release(upload: Upload): void {
    this.#bytes -= this.#uploads.get(upload) ?? 0;
    this.#uploads.delete(upload);
  }

  #abortLargest(): void {
    let largest: Upload | undefined;
    let most = -1;
    for (const [upload, bytes] of this.#uploads) {
      if (bytes <= most) continue;
      largest = upload;
      most = bytes;
    }
    if (largest === undefined) return;
    this.release(largest);
    largest.abort(new Error("posted messages need too much memory"));
  }
}
