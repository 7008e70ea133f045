// The descriptions are derived from etcd and Prometheus's Go libraries, Apache License 2.0. See NOTICE.
import type { Member, MemberObserver } from "@quorate/member";
import type { ApplyMetrics } from "./applies.ts";
import { exponentialBounds, zeroOrOne, Histogram, type MetricsWriter } from "./exposition.ts";

const bounds = exponentialBounds(0.001, 2, 14);
const defragmentBounds = exponentialBounds(0.1, 2, 13);

/** Measures the WAL and the database: durations and sizes. */
export class StoreMetrics {
  readonly #walSync: Histogram = new Histogram(bounds);
  readonly #backendCommit: Histogram = new Histogram(bounds);
  readonly #walWrite: Histogram = new Histogram(bounds);
  #walBytes = 0;
  readonly #snapshotSyncs: Readonly<Record<"snapshot" | "database", Histogram>> = {
    snapshot: new Histogram(bounds),
    database: new Histogram(bounds),
  };
  readonly #defragment: Histogram = new Histogram(defragmentBounds);
  readonly observer: MemberObserver;

  constructor(applies: ApplyMetrics) {
    this.observer = {
      onWalSync: (ms) => this.#walSync.observe(ms / 1000),
      onWalWrite: (bytes, ms) => {
        this.#walBytes += bytes;
        this.#walWrite.observe(ms / 1000);
      },
      onSnapshotSync: (what, ms) => this.#snapshotSyncs[what].observe(ms / 1000),
      onBackendCommit: (ms) => this.#backendCommit.observe(ms / 1000),
      onDefragmented: (ms) => this.#defragment.observe(ms / 1000),
      onApplied: applies.onApplied.bind(applies),
    };
  }

  write(w: MetricsWriter, member: Member): void {
    const { backend, machine } = member.storage;
    w.gauge(
      "etcd_mvcc_db_total_size_in_bytes",
      "Total size of the underlying database physically allocated in bytes.",
      backend.size(),
    );
    w.gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Total size of the underlying database logically in use in bytes.",
      backend.sizeInUse(),
    );
    w.gauge(
      "etcd_mvcc_db_open_read_transactions",
      "The number of currently open read transactions",
      backend.openReads(),
    );
    w.gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", machine.store.revision);
    w.gauge(
      "etcd_debugging_mvcc_compact_revision",
      "The revision of the last compaction in store.",
      Math.max(0, machine.store.compactRevision),
    );
    w.gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", machine.store.keys);
    const { counts } = machine.kv;
    w.counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.", counts.range);
    w.counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", counts.put);
    w.counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", counts.delete);
    w.counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.", counts.txn);
    w.histogram("etcd_disk_backend_commit_duration_seconds", "The latency distributions of commit called by backend.", [
      [{}, this.#backendCommit],
    ]);
    this.#writeLog(w);
    w.histogram("etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.", [
      [{}, this.#defragment],
    ]);
    w.gauge(
      "etcd_disk_defrag_inflight",
      "Whether or not defrag is active on the member. 1 means active, 0 means not.",
      zeroOrOne(member.storage.defragmentation.isRunning),
    );
  }

  #writeLog(w: MetricsWriter): void {
    w.histogram("etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.", [
      [{}, this.#walSync],
    ]);
    w.histogram("etcd_disk_wal_write_duration_seconds", "The latency distributions of write called by WAL.", [
      [{}, this.#walWrite],
    ]);
    w.gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.", this.#walBytes);
    w.histogram("etcd_snap_fsync_duration_seconds", "The latency distributions of fsync called by snap.", [
      [{}, this.#snapshotSyncs.snapshot],
    ]);
    w.histogram("etcd_snap_db_fsync_duration_seconds", "The latency distributions of fsyncing .snap.db file", [
      [{}, this.#snapshotSyncs.database],
    ]);
  }
}
