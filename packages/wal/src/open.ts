/** Opens the segments of a WAL for writing: locks, reads and repairs them, and clears the unused space. */
import {
  type Disk,
  DiskError,
  type DiskFile,
  type FileLock,
  invariant,
  type LogIndex,
  parentDirectory,
} from "@quorate/base";
import type { HardState } from "@quorate/raft";
import { lockWal } from "./create.ts";
import type { EntryWindow, SkipRule } from "./entry-window.ts";
import { WalError } from "./errors.ts";
import { FrameBuffer, RecordType } from "./frame.ts";
import { reserveSegment } from "./next-segment.ts";
import {
  closeAll,
  type OpenSegment,
  type ReadObserver,
  Replay,
  type TornRecord,
  walk,
  type WalkResult,
} from "./replay.ts";
import { type SegmentName, segmentsFrom } from "./segment-name.ts";
import { isZero } from "./segment-reader.ts";
import type { LogPosition } from "./snapshot-record.ts";
import { markInUse, writeAgain } from "./usage-marker.ts";

const copyChunkBytes = 1024 * 1024;

/** What `Wal` needs to continue a WAL. */
export interface WalStart {
  /** Lock of the directory. */
  readonly lock: FileLock;
  readonly segments: readonly (SegmentName & { readonly file: DiskFile })[];
  /** Position of the next record in the last segment. */
  readonly position: number;
  readonly crc: number;
  readonly metadata: Uint8Array;
  readonly hardState: HardState;
  readonly lastIndex: LogIndex;
}

export interface OpenedSegments {
  readonly start: WalStart;
  readonly window: EntryWindow;
  readonly repaired: TornRecord | undefined;
}

export async function openSegments(
  disk: Disk,
  directory: string,
  from: LogPosition,
  segmentBytes: number,
  { onRead, skips }: { readonly onRead?: ReadObserver; readonly skips?: SkipRule },
): Promise<OpenedSegments> {
  // Report missing segments before locking anything.
  segmentsFrom(disk, directory, from.index);
  const segments: (SegmentName & OpenSegment)[] = [];
  const lock = await lockWal(disk, directory);
  try {
    const wasClosed = markInUse(disk, directory);
    for (const name of segmentsFrom(disk, directory, from.index)) {
      const path = `${directory}/${name.name}`;
      segments.push({ ...name, path, file: disk.open(path, "write") });
    }
    await lockTail(disk, segments[segments.length - 1] as OpenSegment);
    // A killed process may have renamed the files without an fsync. If a name is lost, all new entries in that segment
    // are lost too.
    await Promise.all([disk.syncDirectory(directory), disk.syncDirectory(parentDirectory(directory))]);
    const replay = new Replay(from, skips);
    const tail = segments[segments.length - 1] as OpenSegment;
    const onProgress: ReadObserver = (doneBytes, allBytes) => {
      // Most of the last segment may be unused.
      replay.window.followingBytes = allBytes - tail.file.size() - doneBytes;
      onRead?.(doneBytes, allBytes);
    };
    const walked = walk(segments, (reader) => replay.visit(reader), onProgress);
    if (!replay.foundStart) {
      const message = `${directory}: the WAL has no record of a snapshot at index ${from.index}, term ${from.term}`;
      throw new WalError("snapshot", message);
    }
    if (walked.torn !== undefined || hasDataAfter(tail.file, walked.end)) await keepBroken(disk, directory, tail);
    if (!wasClosed) {
      // A failed fsync covers two segments if the WAL had just changed to the next one.
      const previous = segments.at(-2);
      if (previous !== undefined) await writeAgain(previous.file, previous.file.size());
      await writeAgain(tail.file, walked.end);
    }
    const { position, crc } = await startTail(disk, tail, walked, replay, segmentBytes);
    const { metadata, hardState, lastIndex } = replay;
    invariant(metadata !== undefined, "the WAL has no metadata");
    const start = { lock, segments, position, crc, metadata, hardState, lastIndex };
    return { start, window: replay.window, repaired: walked.torn };
  } catch (error) {
    closeAll(segments);
    lock.release();
    throw error;
  }
}

/** Locks the last segment against a real etcd, which locks segments but not the directory. */
async function lockTail(disk: Disk, { path, file }: OpenSegment): Promise<void> {
  if ((await disk.lock(file)) !== undefined) return;
  throw new WalError("locked", `${path}: another process has locked the file`);
}

/** Zeros look like the end of the WAL. If a damaged disk has put them there, more records follow. */
function hasDataAfter(file: DiskFile, end: number): boolean {
  const chunk = new Uint8Array(Math.max(0, Math.min(copyChunkBytes, file.size() - end)));
  return !isZero(chunk, 0, file.readAt(chunk, end));
}

/** Copies a segment before its repair, so that users can examine it. A full disk must not prevent the start. */
async function keepBroken(disk: Disk, directory: string, segment: OpenSegment): Promise<void> {
  try {
    await copyBroken(disk, directory, segment);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== "ENOSPC") throw error;
    disk.remove(`${segment.path}.broken`);
  }
}

async function copyBroken(disk: Disk, directory: string, segment: OpenSegment): Promise<void> {
  const copy = disk.open(`${segment.path}.broken`, "create", 0o600);
  try {
    copy.truncate(0);
    const chunk = new Uint8Array(copyChunkBytes);
    const size = segment.file.size();
    for (let at = 0; at < size;) {
      const count = segment.file.readAt(chunk, at);
      const part = chunk.subarray(0, count);
      // Skip zeros, which are most of a segment.
      if (!isZero(part, 0, part.length)) copy.writeAt(part, at);
      at += count;
    }
    copy.truncate(size);
    await copy.sync();
  } finally {
    copy.close();
  }
  await disk.syncDirectory(directory);
}

/** Clears everything after the last valid record. Writes the beginning of the segment if a crash has lost it. */
async function startTail(
  disk: Disk,
  { path, file }: OpenSegment,
  walked: WalkResult,
  replay: Replay,
  segmentBytes: number,
): Promise<{ position: number; crc: number }> {
  const frames = new FrameBuffer(walked.crc);
  const end = walked.hasHeader ? walked.end : 0;
  file.truncate(end);
  await reserveSegment(disk, path, file, segmentBytes);
  if (!walked.hasHeader) {
    const { metadata, hardState } = replay;
    invariant(metadata !== undefined, "the previous segment has no metadata");
    frames.addCrc();
    frames.addData(RecordType.metadata, metadata);
    if (hardState.term !== 0) frames.addState(hardState);
    file.writeAt(frames.bytes(), 0);
  }
  await file.sync();
  return { position: end + frames.length, crc: frames.crc };
}
