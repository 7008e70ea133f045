import { KvError } from "@quorate/api";
import type { Backend, Bucket } from "@quorate/backend";
import { crc32cUpdate, type Lane, type Scheduler, Coalescer, type Steps, utf8Decode } from "@quorate/base";
import type { HashJob, KvHash, MvccStore } from "@quorate/mvcc";
import { extensionBucketName } from "@quorate/state";

/** Maximum number of different hashes that wait. */
const waitingMax = 16;
/** Limits for one step. */
const rowsPerStep = 1000;
const bytesPerStep = 256 * 1024;

/** Rows of the bucket `meta` that differ between members. */
const ownRows: ReadonlySet<string> = new Set(["consistent_index", "term", "storageVersion"]);

/**
 * Computes the hash of etcd's call `Hash`: CRC-32C over the names of all buckets and their keys and values.
 *
 * Takes very many steps.
 *
 * @returns the same hash on all members with the same rows and the same compactions.
 */
function* hashDatabase(backend: Backend): Steps<number> {
  using view = backend.read();
  const buckets: Bucket[] = [];
  view.forEachBucket((_name, bucket) => buckets.push(bucket));
  let hash = 0;
  let rows = 0;
  let bytes = 0;
  for (const bucket of buckets) {
    // Skip the extension bucket, which members of etcd lack.
    if (utf8Decode(bucket.name) === extensionBucketName) continue;
    hash = crc32cUpdate(hash, bucket.name);
    const isMeta = utf8Decode(bucket.name) === "meta";
    const cursor = view.cursor(bucket);
    for (let found = cursor.first(); found; found = cursor.next()) {
      const { key, value } = cursor;
      if (!isMeta || !ownRows.has(utf8Decode(key))) hash = crc32cUpdate(crc32cUpdate(hash, key), value);
      rows += 1;
      bytes += key.length + value.length;
      if (rows < rowsPerStep && bytes < bytesPerStep) continue;
      rows = 0;
      bytes = 0;
      yield;
    }
  }
  return hash;
}

function* hashRows(job: HashJob): Steps<KvHash> {
  try {
    for (;;) {
      const result = job.step(rowsPerStep);
      if (result !== undefined) return result;
      yield;
    }
  } finally {
    job.close();
  }
}

/** The storage whose database is hashed. A received snapshot can replace the database. */
export interface HashedStorage {
  readonly stateMachine: { readonly store: MvccStore };
  /** Makes everything durable, and returns the database. Rejects with `KvError` if the member stops. */
  commit(): Promise<Backend>;
}

/** Hashes the database on request. A hash reads everything, so there is one at a time, and equal requests share it. */
export class StorageHashes {
  readonly #storage: HashedStorage;
  readonly #lane: Lane;
  readonly #databases: Coalescer<number>;
  readonly #rows: Coalescer<KvHash>;

  constructor(storage: HashedStorage, scheduler: Scheduler) {
    this.#storage = storage;
    this.#lane = scheduler.clients;
    this.#databases = new Coalescer(scheduler);
    this.#rows = new Coalescer(scheduler);
  }

  /** Hashes the whole database. Rejects with `KvError` if the member stops. */
  ofDatabase(): Promise<number> {
    return this.#databases.ask("", () => this.#hashDatabase());
  }

  async #hashDatabase(): Promise<number> {
    const backend = await this.#storage.commit();
    return await this.#lane.run(hashDatabase(backend));
  }

  /** Hashes all rows up to `revision`. 0 means the newest revision. Rejects with `KvError`. */
  ofRows(revision: number): Promise<KvHash> {
    // The key is a string, because clients could choose numbers that make a `Map` slow.
    const key = `#${revision}`;
    if (this.#rows.isFull(key, waitingMax)) return Promise.reject(new KvError("tooManyRequests"));
    return this.#rows.ask(key, () => this.#hashRows(revision));
  }

  async #hashRows(revision: number): Promise<KvHash> {
    const job = this.#storage.stateMachine.store.hashByRev(revision);
    if ("kind" in job) throw new KvError(job.kind === "future" ? "futureRev" : "compacted");
    return await this.#lane.run(hashRows(job));
  }
}
