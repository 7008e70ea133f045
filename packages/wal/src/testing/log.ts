/** Small WALs for tests. */
import type { Disk, MemberId } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import { type ConfState, type Entry, EntryType, type HardState, newEntry } from "@quorate/raft";
import type { Wal } from "../wal.ts";

export const directory = "/member/wal";
export const metadata: Uint8Array = Uint8Array.from({ length: 21 }, (_, i) => i + 1);
export const vote: MemberId = 0x27611de2fe295e49n as MemberId;

export const confState: ConfState = {
  voters: [vote],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/** Returns an entry with `size` bytes of data. They are not zero and depend on its index and term. */
export function entryAt(index: number, term: number, size: number): Entry {
  return newEntry(EntryType.normal, term, index, dataOf(index, term, size));
}

function dataOf(index: number, term: number, size: number): Uint8Array {
  const data = new Uint8Array(size);
  for (let i = 0; i < size; i++) data[i] = 1 + ((index * 31 + term * 7 + i) % 255);
  return data;
}

export const stateAt = (term: number, commit: number): HardState => ({ term, vote, commit });

/** Returns the fields of an entry without its cached encoding. */
export const bare = (entry: Entry): unknown[] => [
  entry.type,
  entry.term,
  entry.index,
  Buffer.from(entry.data).toString("hex"),
];

export function emptyDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.makeDirectory("/member");
  return disk;
}

/** Lists the files of the WAL, except the marker that it is in use. */
export const namesIn = (disk: Disk): string[] => disk.list(directory).filter((name) => name !== "in-use.tmp");

/** Options of a WAL with small segments. */
export const small = { segmentBytes: 4096 } as const;

/** Waits until the background work of the memory disk has ended. It needs only microtasks. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 50; i++) await Promise.resolve();
}

/** Appends and fsyncs the entries `from` to `to` one by one, with 300 bytes each. Lets new segments be prepared. */
export async function fill(wal: Wal, from: number, to: number, term = 1): Promise<void> {
  for (let index = from; index <= to; index++) {
    wal.append(stateAt(term, index - 1), [entryAt(index, term, 300)]);
    await wal.sync();
    await settle();
  }
}
