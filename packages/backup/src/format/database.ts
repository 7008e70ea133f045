/** A snapshot in a local file. */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { leasepb } from "@quorate/api";
import { Backend } from "@quorate/backend";
import { emptyBytes, type LeaseId, silentLogger, textOfBytes, utf8Encode } from "@quorate/base";
import { isInRequestRange, type RequestRange } from "@quorate/keys";
import {
  decodeKeyValue,
  isTombstoneKey,
  mainOf,
  revisionBound,
  revisionKey,
  storedCompactRevision,
  putExportMark,
} from "@quorate/mvcc";
import { NodeClock, NodeDisk } from "@quorate/platform";
import type { Chunks } from "../stores/store.ts";
import type { LongTask } from "../work.ts";
import { type RowChange, decodeChanges, encodeChanges, type Recorded } from "./events.ts";
import { type Marks, plainMarks } from "./marks.ts";
import { digestOf, noMark, type Tail } from "./names.ts";
import type { AuthState } from "./setup.ts";

/** The time to live of a lease that had ended before the agent could ask for it. */
export const unknownLeaseSeconds = 60;

export const keyBucket: Uint8Array = utf8Encode("key");
const leaseBucket = utf8Encode("lease");
export const metaBucket: Uint8Array = utf8Encode("meta");
const extensionBucket = utf8Encode("quorate");

/** Replaces the content of a file, without an fsync. */
export async function writeDatabase(path: string, chunks: Chunks): Promise<void> {
  using file = new NodeDisk().open(path, "create", 0o600);
  let size = 0;
  for await (const chunk of chunks) {
    file.writeAt(chunk, size);
    size += chunk.length;
  }
  file.truncate(size);
}

/** Reads a file, and reports this as the progress of `step`. */
export async function* readDatabase(path: string, step: string, work: LongTask): AsyncGenerator<Uint8Array, void> {
  const size = new NodeDisk().info(path)?.size ?? 0;
  const stream = createReadStream(path, { highWaterMark: 512 * 1024, signal: work.signal });
  for await (const chunk of stream) {
    work.onProgress(step, stream.bytesRead, size, "bytes");
    yield chunk as Buffer;
  }
}

/** Returns the SHA-256 and the size of a file. */
export async function hashDatabase(path: string, work: LongTask): Promise<{ sha256: Uint8Array; bytes: number }> {
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const chunk of readDatabase(path, "Computing the checksum:", work)) {
    hash.update(chunk);
    bytes += chunk.length;
  }
  return { sha256: hash.digest(), bytes };
}

/** Appends the SHA-256 with which a snapshot file ends, and makes the file durable. */
export async function sealDatabase(path: string, work: LongTask): Promise<void> {
  using file = new NodeDisk().open(path, "write");
  const [{ sha256 }] = await Promise.all([hashDatabase(path, work), file.sync()]);
  file.writeAt(sha256, file.size());
  await file.sync();
}

export async function withDatabase<Result>(
  path: string,
  mode: "read" | "write",
  use: (database: Backend) => Result | Promise<Result>,
): Promise<Result> {
  const database = await Backend.open(new NodeDisk(), path, {
    clock: new NodeClock(),
    logger: silentLogger,
    pageCacheBytesMax: 8 * 1024 * 1024,
    batchIntervalMs: 1000,
    batchLimit: 10_000,
    growBytes: 0,
    noSync: true,
    readOnly: mode === "read",
  });
  try {
    return await use(database);
  } finally {
    await database.close();
  }
}

export const compactedAt = ({ batch }: Backend): number =>
  Math.max(1, storedCompactRevision({ get: (name) => batch.get(metaBucket, name) }));

const counterIn = (stored: Uint8Array | undefined): number =>
  stored === undefined ? 0 : Number(Buffer.from(stored).readBigUInt64BE());

export function authStateOf({ batch }: Backend): AuthState {
  const stored = (name: string): Uint8Array | undefined => batch.get(utf8Encode("auth"), utf8Encode(name));
  return { authRevision: Math.max(1, counterIn(stored("authRevision"))), enabled: stored("authEnabled")?.[0] === 1 };
}

export function putAuthState({ batch }: Backend, { authRevision, enabled }: AuthState): void {
  const bucket = batch.createBucket(utf8Encode("auth"));
  const counter = Buffer.alloc(8);
  counter.writeBigUInt64BE(BigInt(authRevision));
  batch.put(bucket, utf8Encode("authRevision"), counter);
  batch.put(bucket, utf8Encode("authEnabled"), Uint8Array.of(Number(enabled)));
}

/** Records that `addRevision` has taken the database beyond its applied index. */
export function markExport({ batch }: Backend, snapshotRevision: number, revision: number): void {
  const index = counterIn(batch.get(metaBucket, utf8Encode("consistent_index")));
  const bucket = batch.createBucket(extensionBucket);
  putExportMark({ put: (key, value) => batch.put(bucket, key, value) }, { index, snapshotRevision, revision });
}

/** Returns the rows that a compaction has left of a revision, as `encodeChanges` does. Undefined if there are none. */
export function changesAt({ batch }: Backend, revision: number): Buffer | undefined {
  const changes: RowChange[] = [];
  batch.range(keyBucket, revisionBound(revision), revisionBound(revision + 1), (key, row) => {
    changes.push({ isDeletion: isTombstoneKey(key), row });
  });
  return changes.length === 0 ? undefined : encodeChanges(changes);
}

/** Returns the mark of the rows that a compaction has left of a revision, or `noMark` if there are none. */
export function markAt(database: Backend, revision: number, marks: Marks = plainMarks): string {
  const changes = changesAt(database, revision);
  return changes === undefined ? noMark : marks.of(revision, changes);
}

/** Returns the revision of a database, which etcd does not send with a snapshot. */
export function databaseTail(database: Backend, marks: Marks = plainMarks): Omit<Tail, "lastMs"> {
  const cursor = database.batch.cursor(keyBucket);
  const last = cursor.last() ? mainOf(cursor.key) : 1;
  // A compaction may have removed the newest rows, if they were deletions.
  const compacted = compactedAt(database);
  return last <= compacted ? { last: compacted, mark: noMark } : { last, mark: markAt(database, last, marks) };
}

function addLease({ batch }: Backend, id: LeaseId, seconds: number): void {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  if (seconds === 0 && batch.get(leaseBucket, key) !== undefined) return;
  batch.put(leaseBucket, key, leasepb.encodeLease({ id, ttl: seconds || unknownLeaseSeconds }));
}

/** Writes the rows that a member has written for a revision. Without its lease, a key would never expire. */
export function addRevision(database: Backend, recorded: Recorded, leases: ReadonlyMap<LeaseId, number>): void {
  for (const [sub, { isDeletion, row }] of decodeChanges(recorded.changes).entries()) {
    database.batch.put(keyBucket, revisionKey(recorded.revision, sub, isDeletion), row);
    const { lease } = decodeKeyValue(row);
    if (lease !== 0n) addLease(database, lease, leases.get(lease) ?? 0);
  }
}

/** Returns what `keep` makes of the newest row of each existing key, by `textOfBytes` of the key. */
export function liveKeys<Kept>(
  { batch }: Backend,
  ranges: readonly RequestRange[],
  keep: (row: Uint8Array) => Kept,
): Map<string, Kept> {
  const live = new Map<string, Kept>();
  batch.range(keyBucket, emptyBytes, undefined, (revision, row) => {
    const { key } = decodeKeyValue(row);
    if (!ranges.some((range) => isInRequestRange(range, key))) return;
    if (isTombstoneKey(revision)) live.delete(textOfBytes(key));
    else live.set(textOfBytes(key), keep(row));
  });
  return live;
}

/** Returns the digests of the rows after a revision. */
export function rowsAfter({ batch }: Backend, revision: number): Set<string> {
  const digests = new Set<string>();
  batch.range(keyBucket, revisionBound(revision + 1), undefined, (_key, row) => void digests.add(digestOf(row)));
  return digests;
}
