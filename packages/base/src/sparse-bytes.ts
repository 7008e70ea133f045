/** A disk writes a sector completely or not at all. */
export const sectorBytes = 512;

/** Pages without data need no memory. So preallocated WAL segments stay small. */
const pageBytes = 4096;

/**
 * The content of a file on a fake disk. Holes read as zeros. A fork shares its pages with the original until one of them
 * writes (copy on write).
 */
export class SparseBytes {
  size = 0;
  #pages: Map<number, Uint8Array> = new Map();
  /** Pages that are not shared with a fork. */
  #own: Set<number> = new Set();

  fork(): SparseBytes {
    const copy = new SparseBytes();
    copy.size = this.size;
    copy.#pages = new Map(this.#pages);
    this.#own = new Set();
    return copy;
  }

  /** @returns how many bytes were read. */
  read(target: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(target.length, this.size - position));
    for (let done = 0; done < length;) {
      const at = position + done;
      const inPage = at % pageBytes;
      const count = Math.min(pageBytes - inPage, length - done);
      const page = this.#pages.get((at - inPage) / pageBytes);
      if (page === undefined) target.fill(0, done, done + count);
      else target.set(page.subarray(inPage, inPage + count), done);
      done += count;
    }
    return length;
  }

  write(bytes: Uint8Array, position: number): void {
    for (let done = 0; done < bytes.length;) {
      const at = position + done;
      const inPage = at % pageBytes;
      const count = Math.min(pageBytes - inPage, bytes.length - done);
      this.#writable((at - inPage) / pageBytes).set(bytes.subarray(done, done + count), inPage);
      done += count;
    }
    this.size = Math.max(this.size, position + bytes.length);
  }

  resize(size: number): void {
    if (size < this.size) {
      for (const number of [...this.#pages.keys()]) {
        if (number * pageBytes >= size) this.#pages.delete(number);
        else if ((number + 1) * pageBytes > size) this.#writable(number).fill(0, size - number * pageBytes);
      }
    }
    this.size = size;
  }

  #writable(number: number): Uint8Array {
    let page = this.#pages.get(number);
    if (page !== undefined && this.#own.has(number)) return page;
    page = page === undefined ? new Uint8Array(pageBytes) : page.slice();
    this.#pages.set(number, page);
    this.#own.add(number);
    return page;
  }

  /** Returns all bytes. */
  bytes(): Uint8Array {
    const all = new Uint8Array(this.size);
    this.read(all, 0);
    return all;
  }

  /** Returns the position after the last byte that is not zero. */
  end(): number {
    let last = 0;
    for (const [number, page] of this.#pages) {
      if ((number + 1) * pageBytes <= last) continue;
      let length = pageBytes;
      while (length > 0 && page[length - 1] === 0) length -= 1;
      if (length > 0) last = Math.max(last, number * pageBytes + length);
    }
    return Math.min(last, this.size);
  }
}
