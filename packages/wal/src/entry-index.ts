/** Finds and reads entries of an open WAL, for members that need more of the log than the memory holds. */
import type { Disk, LogIndex } from "@quorate/base";
import { decodeEntry, type Entry } from "@quorate/raft";
import { WalCorruptError } from "./errors.ts";
import { RecordType } from "./frame.ts";
import { SegmentReader } from "./segment-reader.ts";

/** An extent ends with the entry that reaches this size. */
const extentBytes = 256 * 1024;
/** Limits the index to the last 16 GiB, also if no segment is ever purged. */
const extentsMax = 65_536;

/** The bytes `[from, to)` of a segment, which have the entries `first` to `last` in order. */
export interface Extent {
  readonly segment: string;
  readonly from: number;
  to: number;
  /** The checksum of the WAL at `from`. */
  readonly crc: number;
  readonly first: LogIndex;
  last: LogIndex;
  /** The size of all earlier extents. */
  readonly bytesBefore: number;
}

const bytesThrough = (extent: Extent | undefined): number =>
  extent === undefined ? 0 : extent.bytesBefore + extent.to - extent.from;

/** A sparse index of the entries that were appended since the WAL was opened. It forgets those that were replaced. */
export class EntryIndex {
  #extents: Extent[] = [];

  /** Records that the entry at `index` is in the bytes `[from, to)` of a segment. */
  add(index: LogIndex, segment: string, from: number, to: number, crc: number): void {
    const extents = this.#extents;
    let tail = extents.at(-1);
    if (tail?.segment === segment && tail.last === index - 1 && from - tail.from < extentBytes) {
      tail.last = index;
      tail.to = to;
      return;
    }
    for (; tail !== undefined && tail.first >= index; tail = extents.at(-1)) extents.pop();
    if (tail !== undefined) tail.last = Math.min(tail.last, index - 1);
    extents.push({ segment, from, to, crc, first: index, last: index, bytesBefore: bytesThrough(tail) });
    if (extents.length > extentsMax) extents.shift();
  }

  forget(segment: string): void {
    this.#extents = this.#extents.filter((extent) => extent.segment !== segment);
  }

  /** Returns the first extent that has the entry at `index` or a later one. */
  from(index: LogIndex): Extent | undefined {
    return this.#extents[1 + this.#extents.findLastIndex(({ last }) => last < index)];
  }

  /** Returns about how many bytes were appended before the entry at `index`. */
  bytesBefore(index: LogIndex): number {
    return this.from(index)?.bytesBefore ?? bytesThrough(this.#extents.at(-1));
  }
}

/**
 * Reads the entries `[lo, hi)` of an extent in the background, and verifies their checksums.
 *
 * @throws WalCorruptError. DiskError.
 */
export async function readExtent(
  disk: Disk,
  path: string,
  extent: Extent,
  lo: LogIndex,
  hi: LogIndex,
): Promise<Entry[]> {
  const bytes = new Uint8Array(extent.to - extent.from);
  using file = disk.open(path, "read");
  await (file.readInBackground?.(bytes, extent.from) ?? file.readAt(bytes, extent.from));
  const reader = new SegmentReader(file, path, extent.crc);
  reader.startAt(extent.from, bytes);
  const entries: Entry[] = [];
  while (lo + entries.length < hi) {
    if (reader.next() !== "record") throw new WalCorruptError(path, reader.offset, "a durable entry is missing");
    if (reader.type !== RecordType.entry) continue;
    const entry = decodeEntry(reader.buffer, reader.from, reader.to, "entry");
    if (entry.index >= lo) entries.push(entry);
  }
  return entries;
}
