/** Reads the segments in order, and collects the state with which Raft starts. */
import { CorruptError, type Disk, type DiskFile, type LogIndex, noMember } from "@quorate/base";
import { decodeEntry, decodeHardState, type Entry, type HardState, hardStateSize } from "@quorate/raft";
import { EntryWindow, type SkipRule } from "./entry-window.ts";
import { WalCorruptError, WalError } from "./errors.ts";
import { RecordType } from "./frame.ts";
import { type SegmentName, checkSequence, listSegments } from "./segment-name.ts";
import { SegmentReader } from "./segment-reader.ts";
import { decodeSnapshotRecord, type LogPosition, type SnapshotRecord } from "./snapshot-record.ts";

/** The position of an incomplete record, and what is wrong with it. */
export interface TornRecord {
  readonly file: string;
  readonly offset: number;
  readonly problem: string;
}

/** The hard state of a new WAL. */
export const emptyHardState: HardState = { term: 0, vote: noMember, commit: 0 };

/** An open segment. */
export interface OpenSegment {
  readonly path: string;
  readonly file: DiskFile;
}

/** The result of `walk`. */
export interface WalkResult {
  readonly torn: TornRecord | undefined;
  /** The checksum at the end. */
  readonly crc: number;
  /** End of the last valid record in the last segment, in bytes. */
  readonly end: number;
  /** Whether the last segment begins with its checksum and the metadata. */
  readonly hasHeader: boolean;
}

/** Receives the progress of reading a WAL in bytes, about once per megabyte. */
export type ReadObserver = (doneBytes: number, allBytes: number) => void;

const progressBytes = 1024 * 1024;

/**
 * Calls `visit` for each record of the segments. Only the last segment may end with a torn record.
 *
 * @param lends see `SegmentReader`.
 */
export function walk(
  segments: readonly OpenSegment[],
  visit: (reader: SegmentReader) => void,
  onRead: ReadObserver = () => undefined,
  lends = false,
): WalkResult {
  const allBytes = segments.reduce((sum, { file }) => sum + file.size(), 0);
  let earlierBytes = 0;
  let reportedBytes = 0;
  let torn: TornRecord | undefined;
  let crc = 0;
  let end = 0;
  let hasHeader = false;
  segments.forEach(({ path, file }, number) => {
    const reader = new SegmentReader(file, path, crc, lends);
    let records = 0;
    let outcome = reader.next();
    while (outcome === "record") {
      if (records === 0) expectType(reader, path, RecordType.crc);
      if (records === 1) expectType(reader, path, RecordType.metadata);
      visitRecord(reader, path, visit);
      records += 1;
      const doneBytes = earlierBytes + reader.offset;
      if (doneBytes - reportedBytes >= progressBytes) {
        reportedBytes = doneBytes;
        onRead(doneBytes, allBytes);
      }
      outcome = reader.next();
    }
    hasHeader = records > 1;
    const last = number === segments.length - 1;
    if (!last && outcome === "torn") throw new WalCorruptError(path, reader.offset, reader.problem);
    if (!(last && number > 0) && !hasHeader) throw new WalCorruptError(path, reader.offset, "there is no metadata");
    if (outcome === "torn") torn = { file: path, offset: reader.offset, problem: reader.problem };
    crc = reader.crc;
    end = reader.offset;
    earlierBytes += file.size();
  });
  return { torn, crc, end, hasHeader };
}

function expectType(reader: SegmentReader, path: string, type: number): void {
  if (reader.type === type) return;
  throw new WalCorruptError(path, reader.offset, `expected a record of type ${type}, but found type ${reader.type}`);
}

/** Adds the file and the position to errors of the decoders. */
function visitRecord(reader: SegmentReader, path: string, visit: (reader: SegmentReader) => void): void {
  try {
    visit(reader);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    throw new WalCorruptError(path, reader.offset, error.message, { cause: error });
  }
}

/** Collects the entries and the hard state with which Raft starts. */
export class Replay {
  readonly #from: LogPosition;
  metadata: Uint8Array | undefined;
  hardState: HardState = emptyHardState;
  /** Entries after the start that no later record has replaced. */
  readonly window: EntryWindow;
  /** Index of the last entry or snapshot. */
  lastIndex: LogIndex;
  /** Whether the WAL has a snapshot record for the start. */
  foundStart = false;
  /** Term of the log at the start, according to the records so far. −1 if they do not reach the start. */
  #termAtStart = -1;
  /** The newest snapshot after the start that is not committed yet. */
  #uncommittedSnapshot: SnapshotRecord | undefined;

  constructor(from: LogPosition, skips?: SkipRule) {
    this.#from = from;
    this.window = new EntryWindow(from.index, skips);
    this.lastIndex = from.index;
  }

  visit(reader: SegmentReader): void {
    const { buffer, from, to } = reader;
    switch (reader.type) {
      case RecordType.metadata:
        this.#onMetadata(buffer.subarray(from, to));
        return;
      case RecordType.entry:
        this.#onEntry(decodeEntry(buffer, from, to, "entry"));
        return;
      case RecordType.state:
        this.#onState(readState(buffer, from, to, this.hardState));
        return;
      case RecordType.snapshot:
        this.#onSnapshot(decodeSnapshotRecord(buffer, from, to, "snapshot record"));
        return;
      case RecordType.crc:
        return;
      default:
        throw new CorruptError("record", `type ${reader.type} is unknown`);
    }
  }

  #onMetadata(metadata: Uint8Array): void {
    const known = this.metadata;
    this.metadata = metadata;
    if (known === undefined) return;
    const same = known.length === metadata.length && known.every((byte, i) => byte === metadata[i]);
    if (!same) throw new CorruptError("metadata", "it differs from that of an earlier segment");
  }

  #onEntry(entry: Entry): void {
    if (entry.index === 0 || entry.term === 0) throw new CorruptError("entry", "it has no index or no term");
    this.lastIndex = entry.index;
    const slot = entry.index - this.#from.index - 1;
    const { window } = this;
    if (slot < 0) {
      // An entry replaces all entries after it, including those that were already read.
      window.cutAfter(this.#from.index);
      this.#termAtStart = slot === -1 ? entry.term : -1;
      return;
    }
    if (entry.index > window.lastIndex + 1)
      throw new CorruptError("entry", `index ${entry.index} does not follow ${window.lastIndex}`);
    window.cutAfter(entry.index - 1);
    window.push(entry, this.hardState.commit);
  }

  #onState(state: HardState): void {
    this.hardState = state;
    this.#applySnapshot();
  }

  /** Applies a snapshot when the commit index reaches it. Before that, the log is not changed by the snapshot. */
  #applySnapshot(): void {
    const record = this.#uncommittedSnapshot;
    if (record === undefined || record.index > this.hardState.commit) return;
    this.#uncommittedSnapshot = undefined;
    if (this.window.termAt(record.index) !== record.term) this.window.cutAfter(this.#from.index);
  }

  /**
   * If the log has the entry of a snapshot, the snapshot does not change the log. Otherwise it replaces the log. The
   * snapshot at the start is committed, so this happens at once. A later one replaces the log when it is committed.
   */
  #onSnapshot(record: SnapshotRecord): void {
    if (record.index > this.lastIndex) this.lastIndex = record.index;
    const slot = record.index - this.#from.index - 1;
    if (slot >= 0) {
      this.#uncommittedSnapshot = record;
      this.#applySnapshot();
    }
    if (slot !== -1) return;
    if (record.term !== this.#from.term) {
      const message = `the snapshot at index ${record.index} has term ${record.term} in the WAL, not ${this.#from.term}`;
      throw new WalError("snapshot", message);
    }
    if (this.#termAtStart !== record.term) this.window.cutAfter(this.#from.index);
    this.#termAtStart = record.term;
    this.foundStart = true;
  }
}

/** Decodes a hard state, and checks it carefully, because the type of a record has no checksum. */
function readState(buffer: Uint8Array, from: number, to: number, previous: HardState): HardState {
  const state = decodeHardState(buffer, from, to, "hard state");
  if (to - from > hardStateSize(state)) throw new CorruptError("hard state", "it has more than three fields");
  if (state.term < previous.term)
    throw new CorruptError("hard state", `its term is lower than the previous term ${previous.term}`);
  return state;
}

/** Opens segments for reading. */
export function openForReading(disk: Disk, directory: string, names: readonly SegmentName[]): OpenSegment[] {
  const segments: OpenSegment[] = [];
  try {
    for (const { name } of names) {
      const path = `${directory}/${name}`;
      segments.push({ path, file: disk.open(path, "read") });
    }
  } catch (error) {
    closeAll(segments);
    throw error;
  }
  return segments;
}

export function closeAll(segments: readonly OpenSegment[]): void {
  for (const { file } of segments) file.close();
}

/**
 * Returns the snapshots with which Raft can start, sorted by index. They have a record in the WAL, and their index is
 * at most the commit index. Reads all segments without locks.
 *
 * @throws WalCorruptError, WalError
 */
export function validSnapshots(disk: Disk, directory: string, onRead?: ReadObserver): SnapshotRecord[] {
  const names = listSegments(disk, directory);
  checkSequence(directory, names);
  const segments = openForReading(disk, directory, names);
  const records: SnapshotRecord[] = [];
  let state = emptyHardState;
  try {
    const visit = ({ type, buffer, from, to }: SegmentReader): void => {
      if (type === RecordType.snapshot) records.push(decodeSnapshotRecord(buffer, from, to, "snapshot record"));
      else if (type === RecordType.state) state = readState(buffer, from, to, state);
    };
    walk(segments, visit, onRead, true);
  } finally {
    closeAll(segments);
  }
  return records.filter((record) => record.index <= state.commit).sort((a, b) => a.index - b.index);
}
