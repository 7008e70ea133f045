/** The pages of a file, and the earlier versions that a power cut could bring back. */

import { sectorBytes } from "@quorate/base";

/** Size of a page in the cache. Holes in files take no memory. */
export const pageBytes = 4096;
const sectorsPerPage: number = pageBytes / sectorBytes;
const zeros: Uint8Array = new Uint8Array(pageBytes);

/** The earlier content of pages that changed between two syncs. */
interface Generation {
  readonly before: Map<number, Uint8Array>;
  /** Size of the file that becomes durable with this generation. */
  size: number;
}

const newGeneration = (): Generation => ({ before: new Map(), size: 0 });

/** Identifies a running sync. */
export type SyncMark = object;

/** Chooses a version of one sector after a power cut: 0 is the durable one, `newest` the last one written. */
export type SectorChoice = (newest: number) => number;

/**
 * The content of a file, with all that is needed to simulate a power cut. The earlier content of a changed page is kept
 * until a sync covers the change.
 *
 * ```
 *   pages            what readers see
 *   open             earlier content of the pages that changed since the last sync started
 *   syncing          the same for running syncs, oldest first
 *   lost             pages of failed syncs: the cache treats them as clean, but the disk never got them
 * ```
 */
export class FilePages {
  size = 0;
  #durableSize = 0;
  readonly #pages: Map<number, Uint8Array> = new Map();
  #open: Generation = newGeneration();
  readonly #syncing: Generation[] = [];
  readonly #lost: Map<number, Uint8Array> = new Map();

  /** The size without the hole at the end. */
  get writtenSize(): number {
    return Math.min(this.size, (Math.max(-1, ...this.#pages.keys()) + 1) * pageBytes);
  }

  read(target: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(target.length, this.size - position));
    for (let done = 0; done < length;) {
      const at = position + done;
      const offset = at % pageBytes;
      const count = Math.min(pageBytes - offset, length - done);
      const page = this.#pages.get((at - offset) / pageBytes);
      if (page === undefined) target.fill(0, done, done + count);
      else if (count === pageBytes) target.set(page, done);
      else target.set(page.subarray(offset, offset + count), done);
      done += count;
    }
    return length;
  }

  write(bytes: Uint8Array, position: number): void {
    for (let done = 0; done < bytes.length;) {
      const at = position + done;
      const offset = at % pageBytes;
      const count = Math.min(pageBytes - offset, bytes.length - done);
      const page = this.#change((at - offset) / pageBytes);
      page.set(count === bytes.length ? bytes : bytes.subarray(done, done + count), offset);
      done += count;
    }
    if (position + bytes.length > this.size) this.size = position + bytes.length;
  }

  resize(size: number): void {
    if (size < this.size) {
      const partial = size % pageBytes;
      for (const number of [...this.#pages.keys()].sort((a, b) => a - b)) {
        if (number * pageBytes >= size) this.#change(number).fill(0);
        else if (partial > 0 && number === Math.floor(size / pageBytes)) this.#change(number).fill(0, partial);
      }
    }
    this.size = size;
  }

  /** Returns the page for a write, after its content was saved. */
  #change(number: number): Uint8Array {
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = new Uint8Array(pageBytes);
      this.#pages.set(number, page);
      if (!this.#open.before.has(number)) this.#open.before.set(number, zeros);
      return page;
    }
    if (!this.#open.before.has(number)) {
      const lost = this.#lost.get(number);
      this.#lost.delete(number);
      this.#open.before.set(number, lost ?? page.slice());
    }
    return page;
  }

  /** Whether a power cut could change the content. */
  get dirty(): boolean {
    return (
      this.#open.before.size > 0 || this.#syncing.length > 0 || this.#lost.size > 0 || this.size !== this.#durableSize
    );
  }

  /** Starts a sync, which covers all writes so far. */
  startSync(): SyncMark {
    const generation = this.#open;
    generation.size = this.size;
    this.#open = newGeneration();
    this.#syncing.push(generation);
    return generation;
  }

  /** The sync and all earlier ones have reached the disk. */
  endSync(mark: SyncMark): void {
    const at = this.#syncing.indexOf(mark as Generation);
    if (at < 0) return;
    this.#durableSize = (mark as Generation).size;
    for (const { before } of this.#syncing.splice(0, at + 1)) {
      // A page may have been lost by a failed sync after it was changed again. Now it is on disk.
      for (const number of before.keys()) this.#lost.delete(number);
    }
  }

  /** The sync failed. The cache no longer knows that it has to write these pages. */
  failSync(mark: SyncMark): void {
    const at = this.#syncing.indexOf(mark as Generation);
    if (at < 0) return;
    this.#syncing.splice(at, 1);
    for (const [number, page] of (mark as Generation).before) {
      if (!this.#lost.has(number)) this.#lost.set(number, page);
    }
  }

  /** The sync was dropped. The next one will write these pages. */
  skipSync(mark: SyncMark): void {
    const at = this.#syncing.indexOf(mark as Generation);
    if (at < 0) return;
    this.#syncing.splice(at, 1);
    for (const [number, page] of (mark as Generation).before) this.#open.before.set(number, page);
  }

  /** The cache writes one changed page without a sync. */
  writeBack(draw: (bound: number) => number): void {
    const { before } = this.#open;
    if (before.size === 0) return;
    const number = [...before.keys()][draw(before.size)] as number;
    before.delete(number);
    for (const generation of this.#syncing) generation.before.delete(number);
    this.#lost.delete(number);
  }

  /**
   * Cuts the power: each sector that is not durable gets one of its versions.
   *
   * @param keepSize whether the current size survives.
   */
  crash(choose: SectorChoice, keepSize: boolean): void {
    const generations = [...this.#syncing, this.#open];
    const numbers = new Set<number>(this.#lost.keys());
    for (const { before } of generations) for (const number of before.keys()) numbers.add(number);
    for (const number of [...numbers].sort((a, b) => a - b)) {
      const versions: Uint8Array[] = [];
      const lost = this.#lost.get(number);
      if (lost !== undefined) versions.push(lost);
      for (const { before } of generations) {
        const page = before.get(number);
        if (page !== undefined) versions.push(page);
      }
      const page = this.#pages.get(number);
      if (page === undefined) continue;
      const newest = page.slice();
      versions.push(newest);
      for (let sector = 0; sector < sectorsPerPage; sector++) {
        const from = sector * sectorBytes;
        const chosen = versions[choose(versions.length - 1)] as Uint8Array;
        page.set(chosen.subarray(from, from + sectorBytes), from);
      }
    }
    this.#open = newGeneration();
    this.#syncing.length = 0;
    this.#lost.clear();
    const size = keepSize ? this.size : this.#durableSize;
    this.size = Math.max(this.size, size);
    this.resize(size);
    this.settle();
  }

  /** Makes the current content durable. */
  settle(): void {
    this.#open = newGeneration();
    this.#syncing.length = 0;
    this.#lost.clear();
    this.#durableSize = this.size;
  }

  clone(): FilePages {
    const copy = new FilePages();
    copy.size = this.size;
    for (const [number, page] of this.#pages) copy.#pages.set(number, page.slice());
    copy.settle();
    return copy;
  }

  /**
   * Flips one bit on the disk and in the cache. Returns false when the page was never written or the file ends before
   * it.
   */
  flipBit(position: number, bit: number): boolean {
    const page = this.#pages.get(Math.floor(position / pageBytes));
    if (page === undefined || position >= this.size) return false;
    const offset = position % pageBytes;
    page[offset] = (page[offset] as number) ^ (1 << bit);
    return true;
  }

  /**
   * Overwrites bytes on the disk and in the cache. Returns false when the page was never written or the file ends
   * before it.
   */
  overwrite(position: number, bytes: Uint8Array): boolean {
    const page = this.#pages.get(Math.floor(position / pageBytes));
    if (page === undefined || position + bytes.length > this.size) return false;
    page.set(bytes, position % pageBytes);
    return true;
  }

  /** Returns the numbers of all written pages in order. */
  writtenPages(): number[] {
    return [...this.#pages.keys()].sort((a, b) => a - b);
  }
}
