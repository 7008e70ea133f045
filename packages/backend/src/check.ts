import { CorruptError, compareBytes, type Disk, type DiskFile } from "@quorate/base";
import { freelistFlag, type Meta, pageHeaderSize, readU32, readU64 } from "./format.ts";
import { decodeBucket, type Page } from "./page.ts";
import { readMeta } from "./meta.ts";
import { PageStore } from "./store.ts";

/** A fault in a database file. */
export interface DatabaseProblem {
  /** Undefined if the problem does not belong to one page. */
  readonly page: number | undefined;
  readonly message: string;
}

/**
 * Checks a whole database file: the meta pages, the shape of each tree, and the order of all keys. Each page must be
 * either used once or free. Takes no lock, so no process may write to the file meanwhile.
 *
 * The check is stricter than bbolt's. bbolt accepts branches with one child and leaves at different depths. It also
 * accepts branch keys below the first key of their child, although its next commit would damage such a tree.
 *
 * @throws DiskError if the file cannot be read.
 */
export function* checkDatabase(disk: Disk, path: string): Generator<DatabaseProblem, void, undefined> {
  using file = disk.open(path, "read");
  let meta: Meta;
  try {
    meta = readMeta(file);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    yield { page: undefined, message: error.message };
    return;
  }
  yield* new Checker(file, meta).run();
}

const reachedBit = 1;
const freeBit = 2;

class Checker {
  readonly #store: PageStore;
  readonly #file: DiskFile;
  readonly #meta: Meta;
  /** One byte for each page, with the two bits above. */
  readonly #seen: Uint8Array;

  constructor(file: DiskFile, meta: Meta) {
    this.#file = file;
    this.#meta = meta;
    this.#store = new PageStore(file, meta, { pageCacheBytesMax: 0, growBytes: 0 });
    this.#seen = new Uint8Array(meta.highWaterMark);
  }

  *run(): Generator<DatabaseProblem, void, undefined> {
    yield* this.#readFreelist();
    yield* this.#tree(this.#meta.root);
    for (let page = 2; page < this.#meta.highWaterMark; page++) {
      const seen = this.#seen[page] as number;
      if (seen === (reachedBit | freeBit)) yield { page, message: `page ${page}: reachable freed` };
      // Without a stored freelist, every unused page is free.
      if (seen === 0 && this.#meta.freelist !== undefined) yield { page, message: `page ${page}: unreachable unfreed` };
    }
  }

  *#readFreelist(): Generator<DatabaseProblem, void, undefined> {
    const first = this.#meta.freelist;
    if (first === undefined) return;
    const { pageSize, highWaterMark } = this.#meta;
    const head = new Uint8Array(pageSize);
    if (first < 2 || first >= highWaterMark || this.#file.readAt(head, first * pageSize) < pageSize) {
      yield { page: first, message: `page ${first}: the freelist is out of bounds` };
      return;
    }
    const pages = readU32(head, 12) + 1;
    const wrong = readU64(head, 0) !== first || (readU32(head, 8) & 0xffff) !== freelistFlag;
    if (wrong || first + pages > highWaterMark) {
      yield { page: first, message: `page ${first}: not a freelist` };
      return;
    }
    for (let page = first; page < first + pages; page++) this.#seen[page] = reachedBit;
    const whole = new Uint8Array(pages * pageSize);
    this.#file.readAt(whole, first * pageSize);
    yield* this.#freeIds(first, whole);
  }

  *#freeIds(first: number, list: Uint8Array): Generator<DatabaseProblem, void, undefined> {
    let count = readU32(list, 8) >>> 16;
    let at = pageHeaderSize;
    if (count === 0xffff) {
      count = readU64(list, at);
      at += 8;
    }
    if (at + count * 8 > list.length) {
      yield { page: first, message: `page ${first}: the freelist is too small for its ${count} IDs` };
      return;
    }
    for (let i = 0; i < count; i++, at += 8) {
      const page = readU64(list, at);
      if (page < 2 || page >= this.#meta.highWaterMark) {
        yield { page: first, message: `page ${page}: out of bounds: ${this.#meta.highWaterMark}` };
        continue;
      }
      if (((this.#seen[page] as number) & freeBit) !== 0) yield { page, message: `page ${page}: already freed` };
      this.#seen[page] = (this.#seen[page] as number) | freeBit;
    }
  }

  /** Checks a bucket that has its own pages, and its nested buckets. */
  *#tree(root: number): Generator<DatabaseProblem, void, undefined> {
    const depths: { leaf: number | undefined } = { leaf: undefined };
    yield* this.#node(root, undefined, undefined, 0, depths);
  }

  /** Checks the page `id` and its descendants. All keys must be in [low, high). */
  *#node(
    id: number,
    low: Uint8Array | undefined,
    high: Uint8Array | undefined,
    depth: number,
    depths: { leaf: number | undefined },
  ): Generator<DatabaseProblem, void, undefined> {
    let page: Page;
    try {
      page = this.#store.readPage(id);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      yield { page: id, message: error.message };
      return;
    }
    let again = false;
    for (let part = id; part <= id + page.overflow; part++) {
      if (((this.#seen[part] as number) & reachedBit) !== 0) {
        again = true;
        yield { page: part, message: `page ${part}: multiple references` };
      }
      this.#seen[part] = (this.#seen[part] as number) | reachedBit;
    }
    // Following a second reference would repeat all messages, or never end.
    if (again) return;
    yield* this.#keys(page, low, high);
    if (page.leaf) {
      if (depths.leaf === undefined) depths.leaf = depth;
      if (depths.leaf !== depth)
        yield { page: id, message: `page ${id}: leaves have different depths: ${depths.leaf} and ${depth}` };
      if (page.count === 0 && depth > 0) yield { page: id, message: `page ${id}: empty leaf` };
      yield* this.#nested(page);
      return;
    }
    if (page.count < 2) yield { page: id, message: `page ${id}: a branch has ${page.count} child` };
    for (let i = 0; i < page.count; i++) {
      const next = i + 1 < page.count ? page.key(i + 1) : high;
      yield* this.#node(page.child(i), page.key(i), next, depth + 1, depths);
    }
  }

  *#keys(
    page: Page,
    low: Uint8Array | undefined,
    high: Uint8Array | undefined,
  ): Generator<DatabaseProblem, void, undefined> {
    const where = `page(${page.id})`;
    let previous: Uint8Array | undefined;
    for (let i = 0; i < page.count; i++) {
      const key = page.key(i);
      const name = `key[${i}]=(hex)${key.toHex()} on ${where}`;
      if (i === 0 && low !== undefined) {
        const order = compareBytes(key, low);
        const wrong = order < 0 ? ">=" : order > 0 ? "equal to" : undefined;
        if (wrong !== undefined) {
          const message = `the first ${name} needs to be ${wrong} the key in the ancestor (${low.toHex()})`;
          yield { page: page.id, message };
        }
      }
      if (previous !== undefined && compareBytes(key, previous) <= 0) {
        yield { page: page.id, message: `${name} needs to be > than previous element (${previous.toHex()})` };
      }
      if (high !== undefined && compareBytes(key, high) >= 0) {
        yield {
          page: page.id,
          message: `${name} needs to be < than key of the next element in ancestor (${high.toHex()})`,
        };
      }
      previous = key;
    }
  }

  *#nested(page: Page): Generator<DatabaseProblem, void, undefined> {
    for (let i = 0; i < page.count; i++) {
      if (!page.isBucket(i)) continue;
      try {
        const { root } = decodeBucket(page.value(i), this.#file.path, this.#meta.highWaterMark);
        if (typeof root === "number") yield* this.#tree(root);
        else yield* this.#inline(root, page.id, i);
      } catch (error) {
        if (!(error instanceof CorruptError)) throw error;
        yield { page: page.id, message: `page ${page.id}: element ${i}: ${error.message}` };
      }
    }
  }

  *#inline(inline: Page, id: number, element: number): Generator<DatabaseProblem, void, undefined> {
    for (const { message } of this.#keys(inline, undefined, undefined)) {
      yield { page: id, message: `page ${id}: inline bucket ${element}: ${message}` };
    }
    for (let i = 0; i < inline.count; i++) {
      if (inline.isBucket(i)) yield { page: id, message: `page ${id}: inline bucket ${element} contains a bucket` };
    }
  }
}
