import { failCall, requiresLeader } from "@quorate/calls";
import { createHash, type Hash } from "node:crypto";
import { encodeSnapshotResponse, KvError, MaintenanceMethods, startWriter } from "@quorate/api";
import type { BackendSnapshot } from "@quorate/backend";
import { LogLimit, type StreamCall, type Timer } from "@quorate/base";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";

/** Size of the blobs that etcd sends. */
const blobBytes = 32 * 1024;
/** Bytes per read from the database file. */
const readBytes = 8 * blobBytes;

/** Maximum number of snapshots that clients read at a time. Each needs about 400 KiB of memory. */
const snapshotsMax = 64;
/**
 * A client must read this number of bytes in each interval. While it reads, the pages of its snapshot cannot be used
 * again, so the database grows with each write. The interval is long, because clients of Go tell only after megabytes
 * how much they have read.
 */
const readBytesMin = 5 * 1024 * 1024;
const checkIntervalMs = 150_000;
const tooSlow =
  "the client read less than 5 MiB of the snapshot in 150 s, and the database grows meanwhile; store the snapshot on a faster disk, or use a faster connection";

/** Tag of the field `blob` of `SnapshotResponse`. */
const blobTag = 0x1a;

/** Encodes what stands before the bytes of a blob, so that they need no copy. */
function blobHeader(length: number): Uint8Array {
  const writer = startWriter();
  writer.uvarint(length);
  writer.uvarint(blobTag);
  return writer.finish();
}

/**
 * Sends one copy of the database to a client: blobs of 32 KiB, then the SHA-256 of all of them.
 *
 * It reads no faster than the client takes the blobs, and at most one chunk of the file in each turn.
 */
class DatabaseStream {
  readonly #context: CallContext;
  readonly #stream: StreamCall;
  readonly #database: BackendSnapshot;
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #hash: Hash = createHash("sha256");
  readonly #version: string;
  readonly #onClosed: () => void;
  #chunk: Uint8Array = new Uint8Array(0);
  #sent = 0;
  #sentAtCheck = 0;
  /** The client must read before more can be sent. */
  #isUnread = false;
  #timer: Timer;
  #isReading = false;
  #isOver = false;

  constructor(context: CallContext, stream: StreamCall, onClosed: () => void) {
    const { storage, stateMachine } = context.member;
    this.#context = context;
    this.#stream = stream;
    this.#onClosed = onClosed;
    this.#database = storage.backend.snapshot();
    this.#chunks = this.#database.chunks(readBytes)[Symbol.asyncIterator]();
    this.#version = stateMachine.appliedState.knownStorageVersion;
    this.#timer = this.#checkLater();
  }

  #checkLater(): Timer {
    return this.#context.clock.startTimer(checkIntervalMs, () => {
      if (this.#isUnread && this.#sent - this.#sentAtCheck < readBytesMin) {
        this.#fail(new KvError("timeout", { explanation: tooSlow }));
        return;
      }
      this.#sentAtCheck = this.#sent;
      this.#timer = this.#checkLater();
    });
  }

  get size(): number {
    return this.#database.size;
  }

  /** Sends until the client is busy or the chunk is used up, and continues by itself. */
  readonly send = (): void => {
    if (this.#isOver || this.#isReading) return;
    this.#isUnread = false;
    try {
      while (this.#chunk.length > 0) {
        // `onDrain` calls this method again.
        if (!this.#sendBlob()) {
          this.#isUnread = true;
          return;
        }
      }
      if (this.#sent < this.size) this.#read().catch((error: unknown) => this.#fail(error));
      else this.#sendHash();
    } catch (error) {
      this.#fail(error);
    }
  };

  async #read(): Promise<void> {
    this.#isReading = true;
    this.#chunk = (await this.#chunks.next()).value as Uint8Array;
    this.#hash.update(this.#chunk);
    this.#isReading = false;
    this.#context.scheduler.clients.continue(this.send);
  }

  #fail(error: unknown): void {
    if (this.#isOver) return;
    this.close();
    failCall(this.#context, this.#stream, error);
  }

  /** @returns false when the client takes no more for now. */
  #sendBlob(): boolean {
    const blob = this.#chunk.subarray(0, blobBytes);
    this.#chunk = this.#chunk.subarray(blob.length);
    this.#sent += blob.length;
    return this.#write(blob);
  }

  #write(blob: Uint8Array): boolean {
    const head = encodeSnapshotResponse({ remainingBytes: this.size - this.#sent });
    return this.#stream.write([
      head,
      blobHeader(blob.length),
      blob,
      encodeSnapshotResponse({ version: this.#version }),
    ]);
  }

  #sendHash(): void {
    this.#write(this.#hash.digest());
    this.#stream.end();
    this.close();
    this.#context.logger.log("info", "successfully sent database snapshot to client", { "total-bytes": this.size });
  }

  /** Releases the pages of the copy. Idempotent. */
  close(): void {
    this.#isOver = true;
    this.#timer.cancel();
    this.#database.close();
    this.#onClosed();
  }
}

/** Registers `etcdserverpb.Maintenance/Snapshot`. Writes continue while the database is sent. */
export function registerSnapshot(routes: ServiceRoutes, shared: CallContext): void {
  const context = { ...shared, logger: new LogLimit(shared.logger, shared.clock) };
  const reading: Set<StreamCall> = new Set();
  routes.stream(MaintenanceMethods.snapshot, (stream) => {
    let database: DatabaseStream | undefined;
    let isOver = false;
    const guard = context.access.guard(
      stream,
      (auth, who) => auth.checkAdmin(who),
      (error) => fail(error),
    );
    const forget = (): void => {
      guard.release();
      reading.delete(stream);
    };
    const close = (): void => {
      isOver = true;
      forget();
      database?.close();
    };
    const begin = async (): Promise<void> => {
      if (reading.size >= snapshotsMax) throw new KvError("tooManyRequests");
      reading.add(stream);
      // The copy must contain everything that was acknowledged before this call. But etcdctl has no option for a rescue
      // without a quorum, so only a client that requires a leader is refused then.
      await (requiresLeader(stream) ? context.member.whenLinearizable() : context.users.catchUp());
      await context.member.storage.commit();
      if (isOver || !guard.holds()) return;
      database = new DatabaseStream(context, stream, forget);
      context.logger.log("info", "sending database snapshot to client", { "total-bytes": database.size });
      stream.onDrain(database.send);
      context.scheduler.clients.start(database.send);
    };
    const fail = (error: unknown): void => {
      close();
      failCall(context, stream, error);
    };
    return { take: () => void begin().catch(fail), close };
  });
}
