import { CorruptError } from "@quorate/base";
import { Page, type PageMemory, pageMemory } from "./page.ts";
import type { PageStore } from "./store.ts";

/** A run of this size is still in the processor's cache when its checksums are computed. */
const runBytesMax = 256 * 1024;

/** Reads many pages into memory that it reuses. While they follow each other in the file, each read is twice as long. */
export class PageRuns {
  readonly #store: PageStore;
  #memory: PageMemory = pageMemory(0);
  /** The pages [first, end) are in the memory. */
  #first = 0;
  #end = 0;
  /** The number of pages that were returned since the last read. */
  #used = 0;

  constructor(store: PageStore) {
    this.#store = store;
  }

  /** Like `Store.readPage`. The next call may overwrite the returned page. */
  read(id: number): Page {
    const page = this.#store.checkedPage(id, (pages) => this.#view(id, pages));
    this.#used += page.overflow + 1;
    return page;
  }

  #view(id: number, pages: number): Page {
    const { pageSize } = this.#store;
    if (id < this.#first || id + pages > this.#end) this.#fill(id, pages);
    return new Page(this.#memory.bytes, this.#memory.words, (id - this.#first) * pageSize, pages * pageSize);
  }

  #fill(id: number, pages: number): void {
    const { highWaterMark, pageSize, path } = this.#store;
    const bytes = pageSize * Math.max(pages, Math.min(2 * this.#used, runBytesMax / pageSize, highWaterMark - id));
    if (bytes > this.#memory.bytes.length) this.#memory = pageMemory(bytes);
    const bytesRead = this.#store.readAt(this.#memory.bytes.subarray(0, bytes), id * pageSize);
    this.#first = id;
    this.#end = id + Math.floor(bytesRead / pageSize);
    this.#used = 0;
    if (id + pages > this.#end) throw new CorruptError(path, `page ${id}: the file ends inside it`);
  }
}
