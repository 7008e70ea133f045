/** Reads the usage from a file or from a cluster. Only a snapshot shows all stored rows, with etcd too. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { Backend } from "@quorate/backend";
import { concatBytes, type Disk, DiskError, emptyBytes, freeSpaceOf, silentLogger, utf8Encode } from "@quorate/base";
import { checkedSnapshot, type Client } from "@quorate/client";
import { isTombstoneKey, RowReader } from "@quorate/mvcc";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { newPartPath } from "@quorate/platform/part-files";
import { sizeText, type Usage } from "../finding.ts";
import { countUsage, type Rows, type UsageQuery } from "./count.ts";

export interface DatabaseUsage extends Usage {
  /** The size that the quota limits. It includes free space, the structure of the pages, leases and users. */
  readonly databaseBytes: number;
}

export interface UsageOptions extends UsageQuery {
  readonly disk?: Disk;
  readonly signal?: AbortSignal;
  readonly onReceived?: (doneBytes: number, allBytes: number) => void;
}

/** The usage cannot be counted. The message is for the user. */
export class NoUsageError extends Error {
  override readonly name = "NoUsageError";
}

/** After this much, signals and the other requests of a console get their turn. */
const bytesPerTurn = 2 * 2 ** 20;
const otherFolder = "Set TMPDIR to a writable folder with enough room.";

function rowsOf(backend: Backend, signal: AbortSignal | undefined): Rows {
  return async (visit) => {
    using tx = backend.read();
    const bucket = tx.bucket(utf8Encode("key"));
    if (bucket === undefined) throw new NoUsageError("the file is a database of another program than etcd");
    const reader = new RowReader();
    for (let next: Uint8Array | undefined = emptyBytes; next !== undefined; await setImmediate()) {
      signal?.throwIfAborted();
      const from: Uint8Array = next;
      let leftBytes = bytesPerTurn;
      next = undefined;
      tx.range(bucket, from, undefined, (revision, row) => {
        const bytes = revision.length + row.length;
        reader.read(row);
        // A restore with a higher revision leaves a row without a key.
        if (reader.keyEnd > reader.keyStart)
          visit(row.subarray(reader.keyStart, reader.keyEnd), bytes, isTombstoneKey(revision));
        leftBytes -= bytes;
        if (leftBytes < 0) next = concatBytes([revision, Uint8Array.of(0)]);
        return next === undefined;
      });
    }
  };
}

/**
 * Reads a snapshot file, or the database of a stopped member.
 *
 * @throws NoUsageError, CorruptError, DiskError, BackendLockedError
 */
export async function usageOfFile(path: string, options: UsageOptions): Promise<DatabaseUsage> {
  await using backend = await Backend.open(options.disk ?? new NodeDisk(), path, {
    clock: new NodeClock(),
    logger: silentLogger,
    pageCacheBytesMax: 4 * 2 ** 20,
    batchIntervalMs: 100,
    batchLimit: 10_000,
    readOnly: true,
    lockWaitMs: 0,
  });
  return { databaseBytes: backend.size(), ...(await countUsage(rowsOf(backend, options.signal), options)) };
}

/** A member may have its data on the same disk, so the copy takes at most half of the free space. */
function checkFreeSpace(disk: Disk, bytes: number): void {
  const [free] = freeSpaceOf(disk, [tmpdir()]);
  if (free === undefined || 2 * bytes <= free.bytes) return;
  throw new NoUsageError(
    `a temporary snapshot of ${sizeText(bytes)} would take over half of the free space in ${free.path}. ${otherFolder}`,
  );
}

/** Reads a temporary snapshot of one member. @throws NoUsageError, and the errors of the client. */
export async function usageOfCluster(
  client: Pick<Client, "snapshot" | "memberList">,
  options: UsageOptions,
): Promise<DatabaseUsage> {
  const { disk = new NodeDisk() } = options;
  // A snapshot has no failover. This call takes the client to a member that answers.
  await client.memberList(false, options);
  const path = await newPartPath(join(tmpdir(), "quorate-usage.db"));
  try {
    const file = disk.open(path, "createNew");
    try {
      let written = 0;
      for await (const { blob, remainingBytes } of checkedSnapshot(client.snapshot(options))) {
        if (written === 0) checkFreeSpace(disk, blob.length + remainingBytes);
        file.writeAt(blob, written);
        written += blob.length;
        options.onReceived?.(written, written + remainingBytes);
      }
      return await usageOfFile(path, options);
    } finally {
      file.close();
      disk.remove(path);
    }
  } catch (cause) {
    if (!(cause instanceof DiskError)) throw cause;
    throw new NoUsageError(`${tmpdir()} cannot hold a temporary snapshot (${cause.code}). ${otherFolder}`, { cause });
  }
}
