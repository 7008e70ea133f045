import { WordTable } from "./word-table.ts";

const tombstoneBit = 0x80000000;
const listedBit = 0x40000000;
const leasedBit = 0x20000000;
const subMask = 0x1fffffff;

const wordKey = 0;
const wordSub = 1;
const wordOlder = 2;
const wordMain = 3;
const wordCreate = 4;
const wordVersion = 5;
const wordHighA = 6;
const wordHighB = 7;
const stride = 8;

/** Records per chunk: 256 KiB. */
const chunkShift = 13;
const scale = 0x100000000;

/** Each block of revisions has as many smaller ones. See `RevisionTable`. */
const blockFactor = 16;

/**
 * The revisions of all keys. A record describes one change of one key. It has 32 bytes, so that it never crosses a cache
 * line:
 *
 * ```
 *  word 0  key or skip    6  main >> 32 (21 bits)    | createRevision >> 32, low 11 bits
 *       1  tombstone:1 listed:1 leased:1 sub:29
 *       2  older          7  version >> 32 (21 bits) | createRevision >> 32, high 10 bits
 *       3  main, low 32 bits   4  createRevision, low 32 bits   5  version, low 32 bits
 * ```
 *
 * The newest record of a key is its *slot*. Its ID identifies the key as long as the key is in the index. Its word `key`
 * is the position of the key in the arena. `older` links to the next older revision, or is 0. `listed` means that
 * compactions must visit the key. `leased` means that the row has a lease, which only the row names. A tombstone has createRevision 0 and version 0.
 *
 * The older records of a key can be millions. So each of them has a link `skip` to a much older one. For these links, the
 * main revisions are divided into blocks of 16, 256, 4096 and so on. A record links to the first record of the smallest
 * block that it shares with its predecessor. A search that follows `skip` where it can, and else `older`, visits at most
 * 16 records of each size of block for each larger size.
 */
export class RevisionTable {
  readonly #words: WordTable = new WordTable(stride, chunkShift, wordOlder);

  /** The number of records in use. */
  get size(): number {
    return this.#words.size;
  }

  /** The memory of the table in bytes. */
  get byteSize(): number {
    return this.#words.byteSize;
  }

  /** Adds the record of a put, not listed and without older revisions. Returns its ID. */
  add(main: number, sub: number, createRevision: number, version: number): number {
    const id = this.#words.allocate();
    const words = this.#chunk(id);
    const at = this.#at(id);
    words[at + wordKey] = 0;
    words[at + wordSub] = 0;
    words[at + wordOlder] = 0;
    this.set(id, main, sub, createRevision, version);
    return id;
  }

  release(id: number): void {
    this.#words.release(id);
  }

  /** Overwrites the revision of a record with that of a put. Its key, `listed` and `older` stay. */
  set(id: number, main: number, sub: number, createRevision: number, version: number): void {
    const words = this.#chunk(id);
    const at = this.#at(id);
    words[at + wordSub] = ((words[at + wordSub] as number) & listedBit) | sub;
    words[at + wordMain] = main;
    words[at + wordCreate] = createRevision;
    words[at + wordVersion] = version;
    words[at + wordHighA] = 0;
    words[at + wordHighB] = 0;
    if (main >= scale || version >= scale) this.#setHigh(words, at, main, createRevision, version);
  }

  /** A create revision is never above the main revision. So it has high bits only if the main revision has some. */
  #setHigh(words: Uint32Array, at: number, main: number, createRevision: number, version: number): void {
    const create = Math.floor(createRevision / scale);
    words[at + wordHighA] = Math.floor(main / scale) | ((create & 0x7ff) << 21);
    words[at + wordHighB] = Math.floor(version / scale) | ((create >>> 11) << 21);
  }

  /** Overwrites the revision of a record with that of a tombstone. */
  setTombstone(id: number, main: number, sub: number): void {
    this.set(id, main, sub, 0, 0);
    const words = this.#chunk(id);
    const at = this.#at(id) + wordSub;
    words[at] = (words[at] as number) | tombstoneBit;
  }

  /** Copies the revision of the slot `id` into a new older record, so that the slot can be overwritten. */
  push(id: number): void {
    const copy = this.#words.allocate();
    const from = this.#chunk(id);
    const to = this.#chunk(copy);
    const source = this.#at(id);
    const target = this.#at(copy);
    for (let word = wordSub; word < stride; word++) to[target + word] = from[source + word] as number;
    to[target + wordKey] = this.#skipFrom(this.main(copy), to[target + wordOlder] as number);
    to[target + wordSub] = (to[target + wordSub] as number) & ~listedBit;
    from[source + wordOlder] = copy;
  }

  /** Returns the link `skip` of a new record, whose predecessor is `older`. */
  #skipFrom(main: number, older: number): number {
    if (older === 0) return 0;
    const olderMain = this.main(older);
    let block = blockFactor;
    while (Math.floor(main / block) !== Math.floor(olderMain / block)) block *= blockFactor;
    const at = Math.floor(main / block);
    let first = older;
    for (let next = this.skip(first); next !== 0; next = this.skip(first)) {
      if (Math.floor(this.main(next) / block) !== at) break;
      first = next;
    }
    return first;
  }

  main(id: number): number {
    const words = this.#chunk(id);
    const at = this.#at(id);
    const high = words[at + wordHighA] as number;
    const low = words[at + wordMain] as number;
    return high === 0 ? low : (high & 0x1fffff) * scale + low;
  }

  createRevision(id: number): number {
    const words = this.#chunk(id);
    const at = this.#at(id);
    const highA = words[at + wordHighA] as number;
    const highB = words[at + wordHighB] as number;
    const low = words[at + wordCreate] as number;
    return highA === 0 ? low : ((highA >>> 21) | ((highB >>> 21) << 11)) * scale + low;
  }

  version(id: number): number {
    const words = this.#chunk(id);
    const at = this.#at(id);
    const high = words[at + wordHighB] as number;
    const low = words[at + wordVersion] as number;
    return high === 0 ? low : (high & 0x1fffff) * scale + low;
  }

  sub(id: number): number {
    return (this.#chunk(id)[this.#at(id) + wordSub] as number) & subMask;
  }

  isTombstone(id: number): boolean {
    return (this.#chunk(id)[this.#at(id) + wordSub] as number) >= tombstoneBit;
  }

  isLeased(id: number): boolean {
    return ((this.#chunk(id)[this.#at(id) + wordSub] as number) & leasedBit) !== 0;
  }

  /** `set` clears this mark. */
  markLeased(id: number): void {
    const words = this.#chunk(id);
    const at = this.#at(id) + wordSub;
    words[at] = (words[at] as number) | leasedBit;
  }

  older(id: number): number {
    return this.#chunk(id)[this.#at(id) + wordOlder] as number;
  }

  setOlder(id: number, older: number): void {
    this.#chunk(id)[this.#at(id) + wordOlder] = older;
  }

  /** Returns a much older revision of the same key, or 0. Only for records that are no slots. */
  skip(id: number): number {
    return this.#chunk(id)[this.#at(id) + wordKey] as number;
  }

  setSkip(id: number, older: number): void {
    this.#chunk(id)[this.#at(id) + wordKey] = older;
  }

  /** Returns the position of a slot's key in the arena. */
  keyRef(id: number): number {
    return this.#chunk(id)[this.#at(id) + wordKey] as number;
  }

  setKeyRef(id: number, ref: number): void {
    this.#chunk(id)[this.#at(id) + wordKey] = ref;
  }

  /** Whether compactions must visit the slot. */
  isListed(id: number): boolean {
    return ((this.#chunk(id)[this.#at(id) + wordSub] as number) & listedBit) !== 0;
  }

  setListed(id: number, listed: boolean): void {
    const words = this.#chunk(id);
    const at = this.#at(id) + wordSub;
    words[at] = listed ? (words[at] as number) | listedBit : (words[at] as number) & ~listedBit;
  }

  #chunk(id: number): Uint32Array {
    return this.#words.chunks[id >>> chunkShift] as Uint32Array;
  }

  #at(id: number): number {
    return (id & ((1 << chunkShift) - 1)) * stride;
  }
}
