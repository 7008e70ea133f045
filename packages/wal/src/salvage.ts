/** Reads what is left of a WAL that may be damaged. It changes nothing, and goes on after records that it cannot read. */
import { copyBytes, CorruptError, crc32cUpdate, type Disk, type LogIndex } from "@quorate/base";
import { decodeEntry, decodeHardState, type Entry, newEntry } from "@quorate/raft";
import { EntryTerms } from "./entry-terms.ts";
import { WalError } from "./errors.ts";
import { RecordType } from "./frame.ts";
import { listSegments } from "./segment-name.ts";
import { SegmentReader } from "./segment-reader.ts";
import { decodeSnapshotRecord, type LogPosition } from "./snapshot-record.ts";

/**
 * A summary of the records of a WAL. Unlike `Replay`, this accepts gaps between the entries. It keeps no entry, because a
 * WAL can be much larger than the memory. `entriesIn` reads them again.
 */
export class WalSalvage {
  metadata: Uint8Array | undefined;
  commit: LogIndex = 0;
  readonly terms: EntryTerms = new EntryTerms();
  readonly #hasChecksums: boolean;
  readonly #snapshots: LogPosition[] = [];
  /** The highest entry in each file. */
  readonly #files: Map<string, LogIndex> = new Map();
  /** Set from missing records until the next entry. */
  #commitAtGap: LogIndex | undefined;

  /** @param hasChecksums `terms` gets a checksum of each entry. */
  constructor(hasChecksums = false) {
    this.#hasChecksums = hasChecksums;
  }

  /** The snapshots that the commit index has reached, oldest first. */
  get snapshots(): LogPosition[] {
    return this.#snapshots.filter(({ index }) => index <= this.commit).sort((a, b) => a.index - b.index);
  }

  /** The last entry, or the last snapshot if no entry follows it. */
  get last(): LogPosition {
    const { term, index } = this.terms.last ?? { term: 0, index: 0 };
    const snapshot = this.snapshots.at(-1);
    return snapshot !== undefined && (snapshot.index > index || snapshot.term > term) ? snapshot : { term, index };
  }

  /** Adds a record of the file at `path`. @throws CorruptError */
  add(type: number, data: Uint8Array, path: string): void {
    if (type === RecordType.metadata) this.metadata ??= copyBytes(data);
    else if (type === RecordType.state) this.#onCommit(decodeHardState(data).commit);
    else if (type === RecordType.entry) this.#addEntry(decodeEntry(data), path);
    else if (type === RecordType.snapshot) {
      const { term, index } = decodeSnapshotRecord(data);
      this.#snapshots.push({ term, index });
    }
  }

  /** The uncommitted entries before a received snapshot may differ from those in it. */
  #onCommit(commit: LogIndex): void {
    const snapshot = this.#snapshots.at(-1);
    if (snapshot !== undefined && this.commit < snapshot.index && snapshot.index <= commit) {
      if (this.terms.termUpTo(snapshot.index) !== snapshot.term) this.terms.cutAfter(this.commit);
    }
    this.commit = commit;
  }

  #addEntry(entry: Entry, path: string): void {
    // A lost record of a new leader may have replaced the entries that were not committed.
    if (this.#commitAtGap !== undefined && this.terms.last?.term !== entry.term) this.terms.cutAfter(this.#commitAtGap);
    this.#commitAtGap = undefined;
    this.terms.add(entry, this.#hasChecksums ? crc32cUpdate(0, entry.data) : undefined);
    this.#files.set(path, Math.max(entry.index, this.#files.get(path) ?? 0));
  }

  /** Called where records are missing. */
  onGap(): void {
    this.#commitAtGap ??= this.commit;
  }

  /**
   * Reads those entries of `terms` that are in `(after, last]`, in their order.
   *
   * @throws DiskError. WalError if the files have changed.
   */
  *entriesIn(disk: Disk, after: LogIndex, last: LogIndex = Number.MAX_SAFE_INTEGER): Generator<Entry, void> {
    let next = this.terms.after(after);
    for (const [path, highest] of this.#files) {
      if (next === undefined || next.index > last) return;
      if (highest < next.index) continue;
      const found: Entry[] = [];
      const add = (type: number, data: Uint8Array): void => {
        if (type === RecordType.entry) found.push(decodeEntry(data));
      };
      for (const _ of readFile(disk, path, add)) {
        const entry = found.pop();
        if (entry?.index !== next.index || entry.term !== next.term) continue;
        yield newEntry(entry.type, entry.term, entry.index, copyBytes(entry.data));
        next = this.terms.after(entry.index);
        if (next === undefined || next.index > last) return;
      }
    }
    if (next !== undefined && next.index <= last)
      throw new WalError("gap", `the WAL has lost entry ${next.index} while it was read`);
  }
}

type RecordSink = (type: number, data: Uint8Array) => void;

/** Returns false if no valid record follows. */
function addNext(reader: SegmentReader, add: RecordSink): boolean {
  try {
    if (reader.next() !== "record") return false;
    add(reader.type, reader.buffer.subarray(reader.from, reader.to));
    return true;
  } catch (error) {
    if (error instanceof CorruptError) return false;
    throw error;
  }
}

/** Lends each record to `add`, which throws `CorruptError` for an invalid one. Pauses after each record and each gap. */
function* readFile(disk: Disk, path: string, add: RecordSink): Generator<"record" | "gap", void> {
  using file = disk.open(path, "read");
  const reader = new SegmentReader(file, path, 0, true);
  for (;;) {
    if (addNext(reader, add)) yield "record";
    else if (reader.skipDamage()) yield "gap";
    else return;
  }
}

function readFiles(disk: Disk, paths: readonly string[], hasChecksums: boolean): WalSalvage {
  const remains = new WalSalvage(hasChecksums);
  for (const path of paths) {
    for (const step of readFile(disk, path, (type, data) => remains.add(type, data, path)))
      if (step === "gap") remains.onGap();
  }
  return remains;
}

/**
 * Returns a summary of all records whose checksums are right.
 *
 * @param hasChecksums see `WalSalvage`.
 * @throws DiskError
 */
export function salvageWal(disk: Disk, directory: string, hasChecksums = false): WalSalvage {
  const paths = listSegments(disk, directory).map(({ name }) => `${directory}/${name}`);
  const remains = readFiles(disk, paths, hasChecksums);
  // A start takes a zeroed sector for a torn write. It cuts the WAL there, and keeps the file under this name.
  const uncut = `${paths.at(-1)}.broken`;
  if (paths.length === 0 || disk.info(uncut) === undefined) return remains;
  const before = readFiles(disk, [...paths.slice(0, -1), uncut], hasChecksums);
  return before.last.term >= remains.last.term && before.last.index > remains.last.index ? before : remains;
}
