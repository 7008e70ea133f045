import { type Page, type PageMemory, pageMemory } from "./page.ts";

const reusedSlabBytes = 256 * 1024;

/** Hands out the parts of one slab after the other. */
class SlabCursor {
  #next: PageMemory = pageMemory(0);

  take(length: number, newSlab: () => PageMemory): PageMemory {
    const memory = this.#next.base + length <= this.#next.bytes.length ? this.#next : newSlab();
    this.#next = { bytes: memory.bytes, words: memory.words, base: memory.base + length };
    return memory;
  }
}

/**
 * Memory for new pages.
 *
 * Readers keep parts of a page as long as they like, so only the garbage collector can free its memory. But a page waits
 * for its commit long enough to become old, and V8 needs a full collection for each 20 MB of those. A compaction and a
 * defragmentation rewrite hundreds of megabytes that no reader waits for. So they put these *bulk* pages into slabs that
 * are reused after their commit, and readers get copies.
 */
export class PageMemoryPool {
  readonly #slabBytes: number;
  /** Commits share a slab, so that small commits do not need one each. */
  readonly #ordinary: SlabCursor = new SlabCursor();
  #bulk: SlabCursor = new SlabCursor();
  readonly #reused: WeakSet<ArrayBufferLike> = new WeakSet();
  /** The reused slabs with pages of the next commit, and those without any. */
  #filled: PageMemory[] = [];
  #spare: PageMemory[] = [];

  constructor(slabBytes: number) {
    this.#slabBytes = slabBytes;
  }

  /** Returns `length` zeros. */
  take(length: number, isBulk: boolean): PageMemory {
    if (!isBulk || length > reusedSlabBytes)
      return this.#ordinary.take(length, () => pageMemory(Math.max(length, this.#slabBytes)));
    return this.#bulk.take(length, () => {
      const slab = this.#spare.pop() ?? pageMemory(reusedSlabBytes);
      slab.bytes.fill(0);
      this.#reused.add(slab.bytes.buffer);
      this.#filled.push(slab);
      return slab;
    });
  }

  /** Tells whether another page will overwrite this one after its commit. */
  isReused(page: Page): boolean {
    return this.#reused.has(page.memory);
  }

  /**
   * Ends the pages of one commit.
   *
   * @returns the function to call when they are in the file. After a commit without bulk pages, it frees all spare slabs.
   */
  seal(): () => void {
    const sealed = this.#filled;
    this.#filled = [];
    this.#bulk = new SlabCursor();
    return () => {
      this.#spare = sealed.length === 0 ? [] : [...this.#spare, ...sealed];
    };
  }
}
