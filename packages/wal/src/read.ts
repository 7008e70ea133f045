/** Reads a WAL without changing it, for tools. */
import type { Disk, LogIndex } from "@quorate/base";
import type { Entry, HardState } from "@quorate/raft";
import type { SkippedEntries, SkipRule } from "./entry-window.ts";
import { WalError } from "./errors.ts";
import { RecordType } from "./frame.ts";
import { closeAll, openForReading, Replay, type TornRecord, walk } from "./replay.ts";
import { checkSequence, listSegments, segmentsFrom } from "./segment-name.ts";
import { SegmentReader } from "./segment-reader.ts";
import type { LogPosition } from "./snapshot-record.ts";

/** The content of a WAL after a position. */
export interface WalContent {
  readonly metadata: Uint8Array;
  readonly hardState: HardState;
  readonly entries: Entry[];
  readonly skipped: SkippedEntries | undefined;
  readonly lastIndex: LogIndex;
  /** Whether the WAL has a snapshot record for the requested position. */
  readonly foundStart: boolean;
  /** An incomplete record at the end, which `Wal.open` would remove. */
  readonly torn: TornRecord | undefined;
}

/**
 * Reads the same content as `Wal.open`, but without locks and repairs. Stops at a torn record.
 *
 * @throws WalCorruptError, WalError, DiskError
 */
export function readWal(disk: Disk, directory: string, from: LogPosition, skips?: SkipRule): WalContent {
  const segments = openForReading(disk, directory, segmentsFrom(disk, directory, from.index));
  try {
    const replay = new Replay(from, skips);
    const { torn } = walk(segments, (reader) => replay.visit(reader));
    const { metadata = new Uint8Array(0), hardState, window, lastIndex, foundStart } = replay;
    const { entries, skipped } = window;
    return { metadata, hardState, entries, skipped, lastIndex, foundStart, torn };
  } finally {
    closeAll(segments);
  }
}

/**
 * Returns the records of all segments, oldest first, up to a torn one. It reads only as far as the caller iterates.
 * The data of a record is valid until the next one is read.
 *
 * @throws WalCorruptError, DiskError
 */
export function* recordsIn(disk: Disk, directory: string): Generator<Pick<WalRecord, "type" | "data">, void> {
  let crc = 0;
  for (const { name } of listSegments(disk, directory)) {
    using file = disk.open(`${directory}/${name}`, "read");
    const reader = new SegmentReader(file, `${directory}/${name}`, crc, true);
    let outcome = reader.next();
    for (; outcome === "record"; outcome = reader.next())
      yield { type: reader.type as RecordType, data: reader.buffer.subarray(reader.from, reader.to) };
    if (outcome === "torn") return;
    crc = reader.crc;
  }
}

/** Returns the metadata, and reads only the beginning of the oldest segment. @throws WalCorruptError, WalError, DiskError */
export function readMetadata(disk: Disk, directory: string): Uint8Array {
  for (const { type, data } of recordsIn(disk, directory)) if (type === RecordType.metadata) return data;
  throw new WalError("missing", `${directory}: there is no metadata`);
}

/** One record of the file. */
export interface WalRecord {
  readonly file: string;
  /** Position of its frame in bytes. */
  readonly offset: number;
  readonly type: RecordType;
  /** The checksum over all data up to the end of this record. */
  readonly crc: number;
  readonly data: Uint8Array;
}

/**
 * Calls `visit` for each record of all segments, oldest first.
 *
 * @returns an incomplete record at the end, or undefined if there is none.
 * @throws WalCorruptError, WalError, DiskError
 */
export function readRecords(disk: Disk, directory: string, visit: (record: WalRecord) => void): TornRecord | undefined {
  const names = listSegments(disk, directory);
  checkSequence(directory, names);
  const segments = openForReading(disk, directory, names);
  try {
    return walk(segments, (reader) => {
      visit({
        file: reader.path,
        offset: reader.offset,
        type: reader.type as RecordType,
        crc: reader.crc,
        data: reader.buffer.subarray(reader.from, reader.to),
      });
    }).torn;
  } finally {
    closeAll(segments);
  }
}
