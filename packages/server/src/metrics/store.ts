import type { Member } from "@quorate/member";
import type { MemberObserver } from "@quorate/datadir";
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
    const { backend, stateMachine } = member.storage;
    w.gauge(
      "etcd_mvcc_db_total_size_in_bytes",
      "Size of the database with its free pages. The quota limits it, except for growth during a snapshot.",
      backend.size(),
    );
    w.gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Size of the database without the free pages that a defragmentation releases.",
      backend.sizeInUse(),
    );
    w.gauge(
      "etcd_mvcc_db_open_read_transactions",
      "Readers and snapshots that hold a view of the database now.",
      backend.openReads(),
    );
    w.gauge(
      "etcd_debugging_mvcc_current_revision",
      "Newest revision that this member has applied.",
      stateMachine.store.revision,
    );
    w.gauge(
      "etcd_debugging_mvcc_compact_revision",
      "History before this revision is compacted. -1 before the first compaction.",
      stateMachine.store.compactRevision,
    );
    w.gauge("etcd_debugging_mvcc_keys_total", "Keys that exist at the newest revision.", stateMachine.store.keys);
    const { counts } = stateMachine.kv;
    w.counter("etcd_mvcc_range_total", "Range reads in this member's store, also inside transactions.", counts.range);
    w.counter("etcd_mvcc_put_total", "Puts in this member's store, also inside transactions.", counts.put);
    w.counter("etcd_mvcc_delete_total", "Deletes in this member's store, also inside transactions.", counts.delete);
    w.counter("etcd_mvcc_txn_total", "Requests that ran more than one operation in this member's store.", counts.txn);
    w.histogram(
      "etcd_disk_backend_commit_duration_seconds",
      "Time to commit a batch of changes to the database file.",
      [[{}, this.#backendCommit]],
    );
    this.#writeLog(w);
    w.histogram("etcd_disk_backend_defrag_duration_seconds", "Time to defragment the database.", [
      [{}, this.#defragment],
    ]);
    w.gauge(
      "etcd_disk_defrag_inflight",
      "1 while this member defragments its database, else 0.",
      zeroOrOne(member.storage.defragmentation.isRunning),
    );
  }

  #writeLog(w: MetricsWriter): void {
    w.histogram("etcd_disk_wal_fsync_duration_seconds", "Time for one fsync of the WAL. Writes wait for it.", [
      [{}, this.#walSync],
    ]);
    w.histogram("etcd_disk_wal_write_duration_seconds", "Time for one write to the WAL, without the fsync.", [
      [{}, this.#walWrite],
    ]);
    w.gauge("etcd_disk_wal_write_bytes_total", "Bytes appended to the WAL since this member started.", this.#walBytes);
    w.histogram("etcd_snap_fsync_duration_seconds", "Time to make a .snap file durable.", [
      [{}, this.#snapshotSyncs.snapshot],
    ]);
    w.histogram("etcd_snap_db_fsync_duration_seconds", "Time to make a received snapshot's database durable.", [
      [{}, this.#snapshotSyncs.database],
    ]);
  }
}
