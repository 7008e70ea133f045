/** Reads what is left of a WAL that may be damaged. It changes nothing, and goes on after records that it cannot read. */
import { CorruptError, type Disk, type LogIndex } from "@quorate/base";
import { decodeEntry, decodeHardState, type Entry } from "@quorate/raft";
import { RecordType } from "./frame.ts";
import { listSegments } from "./segment-name.ts";
import { SegmentReader } from "./segment-reader.ts";
import { decodeSnapshotRecord, type LogPosition } from "./snapshot-record.ts";

/** The records of a WAL. Unlike `Replay`, this accepts gaps between the entries. */
export class WalSalvage {
  metadata: Uint8Array | undefined;
  commit: LogIndex = 0;
  /** Sorted by index. */
  readonly entries: Entry[] = [];
  readonly #snapshots: LogPosition[] = [];
  /** Set from missing records until the next entry. */
  #commitAtGap: LogIndex | undefined;

  /** The snapshots that the commit index has reached, oldest first. */
  get snapshots(): LogPosition[] {
    return this.#snapshots.filter(({ index }) => index <= this.commit);
  }

  /** The last entry, or the last snapshot if no entry follows it. */
  get last(): LogPosition {
    const { term, index } = this.entries.at(-1) ?? { term: 0, index: 0 };
    const snapshot = this.snapshots.at(-1);
    return snapshot !== undefined && (snapshot.index > index || snapshot.term > term) ? snapshot : { term, index };
  }

  /** @throws CorruptError */
  add(type: number, data: Uint8Array): void {
    if (type === RecordType.metadata) this.metadata ??= data;
    else if (type === RecordType.state) this.#onCommit(decodeHardState(data).commit);
    else if (type === RecordType.entry) this.#addEntry(decodeEntry(data));
    else if (type === RecordType.snapshot) {
      const { term, index } = decodeSnapshotRecord(data);
      this.#snapshots.push({ term, index });
    }
  }

  /** The uncommitted entries before a received snapshot may differ from those in it. */
  #onCommit(commit: LogIndex): void {
    const snapshot = this.#snapshots.at(-1);
    if (snapshot !== undefined && this.commit < snapshot.index && snapshot.index <= commit) {
      if (this.entries.findLast(({ index }) => index <= snapshot.index)?.term !== snapshot.term)
        this.#cutAfter(this.commit);
    }
    this.commit = commit;
  }

  #addEntry(entry: Entry): void {
    // A lost record of a new leader may have replaced the entries that were not committed.
    if (this.#commitAtGap !== undefined && this.entries.at(-1)?.term !== entry.term) this.#cutAfter(this.#commitAtGap);
    this.#commitAtGap = undefined;
    this.#cutAfter(entry.index - 1);
    this.entries.push(entry);
  }

  /** Called where records are missing. */
  onGap(): void {
    this.#commitAtGap ??= this.commit;
  }

  #cutAfter(index: LogIndex): void {
    while ((this.entries.at(-1)?.index ?? -1) > index) this.entries.pop();
  }
}

/** Returns false if no valid record follows. */
function addNext(reader: SegmentReader, remains: WalSalvage): boolean {
  try {
    if (reader.next() !== "record") return false;
    remains.add(reader.type, reader.buffer.subarray(reader.from, reader.to));
    return true;
  } catch (error) {
    if (error instanceof CorruptError) return false;
    throw error;
  }
}

function readFiles(disk: Disk, paths: readonly string[]): WalSalvage {
  const remains = new WalSalvage();
  for (const path of paths) {
    const file = disk.open(path, "read");
    try {
      const reader = new SegmentReader(file, path, 0);
      for (;;) {
        if (addNext(reader, remains)) continue;
        if (!reader.skipDamage()) break;
        remains.onGap();
      }
    } finally {
      file.close();
    }
  }
  return remains;
}

/**
 * Returns all records whose checksums are right.
 *
 * @throws DiskError
 */
export function salvageWal(disk: Disk, directory: string): WalSalvage {
  const paths = listSegments(disk, directory).map(({ name }) => `${directory}/${name}`);
  const remains = readFiles(disk, paths);
  // A start takes a zeroed sector for a torn write. It cuts the WAL there, and keeps the file under this name.
  const uncut = `${paths.at(-1)}.broken`;
  if (paths.length === 0 || disk.info(uncut) === undefined) return remains;
  const before = readFiles(disk, [...paths.slice(0, -1), uncut]);
  return before.last.term >= remains.last.term && before.last.index > remains.last.index ? before : remains;
}
