/** Reads a WAL without changing it, for tools. */
import type { Disk, LogIndex } from "@quorate/base";
import type { Entry, HardState } from "@quorate/raft";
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
export function readWal(disk: Disk, directory: string, from: LogPosition): WalContent {
  const segments = openForReading(disk, directory, segmentsFrom(disk, directory, from.index));
  try {
    const replay = new Replay(from);
    const { torn } = walk(segments, (reader) => replay.visit(reader));
    const { metadata = new Uint8Array(0), hardState, entries, lastIndex, foundStart } = replay;
    return { metadata, hardState, entries, lastIndex, foundStart, torn };
  } finally {
    closeAll(segments);
  }
}

/** Returns the metadata, and reads only the beginning of the oldest segment. @throws WalCorruptError, WalError, DiskError */
export function readMetadata(disk: Disk, directory: string): Uint8Array {
  const segments = openForReading(disk, directory, listSegments(disk, directory).slice(0, 1));
  try {
    for (const { file, path } of segments) {
      const reader = new SegmentReader(file, path, 0);
      while (reader.next() === "record")
        if (reader.type === RecordType.metadata) return reader.buffer.subarray(reader.from, reader.to);
    }
    throw new WalError("missing", `${directory}: there is no metadata`);
  } finally {
    closeAll(segments);
  }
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
