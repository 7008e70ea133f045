import {
  AbortError,
  CorruptError,
  type DatabaseSink,
  DiskError,
  diskReserveBytes,
  emptyBytes,
  errorText,
  hexId,
  type LogIndex,
  LogLimit,
  type MemberId,
  type MemoryPool,
  type SnapshotFailure,
} from "@quorate/base";
import type { ConfState, Message, Snapshot } from "@quorate/raft";
import { clusterVersionText, compareMinor, encodeV2Store, newestClusterVersion, parseVersion } from "@quorate/state";
import { segmentBytesDefault } from "@quorate/wal";
import type { Applier } from "../applying/applier.ts";
import type { MemberContext } from "../context.ts";
import { firstWithoutV2Requests, isProvisional } from "../member-versions.ts";
import { JointGuard } from "../membership/3-proposal/joint-guard.ts";
import type { Requests } from "../requests/requests.ts";
import { SentSnapshots } from "./sent-snapshots.ts";
import { CatchUpTracker } from "./catch-up-tracker.ts";

/** Maximum number of snapshots that are sent at the same time. */
const sendsMax = 16;

/** After a snapshot could not be saved, the next attempt follows after this time. */
const saveRetryMs = 10_000;

/** A busy leader sends one chunk in a turn. A receiver refuses a larger frame. */
const sendChunkBytes = 1024 * 1024;

/** A start reads all entries after the last snapshot. So a member saves a new snapshot when they reach this size. */
const unsavedBytesMax = 128 * 1024 * 1024;

/** A log of this size is also compacted between two snapshots, in steps of this number of entries. */
const trimming = { bytesMin: 16 * 1024 * 1024, entriesMin: 250 } as const;

const purgeIntervalMs = 30_000;
/** Pause between two removals while there are more old files. */
const nextPurgeMs = 1_000;
const purgedSegmentsMax = 8;

/** Maximum number of entries in `ReceivedSnapshots`. */
const receivedMax = 16;

/**
 * Remembers the last proposal before the database of each snapshot arrived. The snapshot was made before. So it does
 * not contain later proposals, but may contain earlier ones, whose outcome is then unknown.
 */
class ReceivedSnapshots {
  readonly #lastProposed: Map<LogIndex, number> = new Map();

  add(index: LogIndex, lastProposed: number): void {
    if (this.#lastProposed.has(index)) return;
    for (const oldest of this.#lastProposed.keys()) {
      if (this.#lastProposed.size < receivedMax) break;
      this.#lastProposed.delete(oldest);
    }
    this.#lastProposed.set(index, lastProposed);
  }

  /**
   * Returns the ordinal of the last proposal before the snapshot at `index` arrived. Removes it and older ones.
   */
  take(index: LogIndex): number {
    const lastProposed = this.#lastProposed.get(index) ?? Number.MAX_SAFE_INTEGER;
    for (const known of [...this.#lastProposed.keys()]) if (known <= index) this.#lastProposed.delete(known);
    return lastProposed;
  }
}

/**
 * Saves snapshots to compact the log, sends them to members that lag behind, and receives them. `snapshot-install.ts`
 * installs received ones.
 */
export class Snapshots {
  readonly jointGuard: JointGuard;
  readonly catchUps: CatchUpTracker;
  readonly #context: MemberContext;
  readonly #sinks: Set<DatabaseSink> = new Set();
  readonly #applier: Applier;
  readonly #proposals: Pick<Requests["proposals"], "lastProposed">;
  readonly #pool: MemoryPool;
  #lastIndex: LogIndex;
  /** The memory of the log after the last snapshot, minus what was trimmed since. */
  #lastLogBytes = 0;
  #saving: Promise<void> | undefined;
  #saveFromMs = 0;
  readonly #sent: SentSnapshots = new SentSnapshots();
  /** After a failure, Raft soon sends the next snapshot. */
  readonly #sendLog: LogLimit;
  #nextPurgeMs: number;
  #purging: Promise<void> | undefined;
  /** Number of WAL segments that the next removal may free. It grows while there are more. */
  #purgedSegments = 1;
  /** The bytes that the WAL had taken at the last look at its disk. */
  #lookedAtBytes = 0;
  /** The disk lacks its reserve, so the next snapshot and the purge after it do not wait. */
  #mustShortenWal = false;
  #stopped = false;
  /** The newest cluster version that the log after the last snapshot may name. */
  #loggedVersion: string;
  readonly #received: ReceivedSnapshots = new ReceivedSnapshots();

  constructor(
    context: MemberContext,
    applier: Applier,
    proposals: Pick<Requests["proposals"], "lastProposed">,
    pool: MemoryPool,
  ) {
    this.#context = context;
    this.#applier = applier;
    this.#proposals = proposals;
    this.#pool = pool;
    this.jointGuard = new JointGuard(context);
    this.catchUps = new CatchUpTracker(context, this.jointGuard);
    this.#sendLog = new LogLimit(context.logger, context.clock);
    this.#lastIndex = context.storage.snapshotIndex;
    this.#lastLogBytes = -(context.storage.skipped?.bytes ?? 0);
    const { downgrade, membership } = context.storage.stateMachine;
    // The process may have ended between a downgrade and the snapshot after it.
    this.#loggedVersion = downgrade.isEnabled ? clusterVersionText(newestClusterVersion) : membership.clusterVersion;
    this.#nextPurgeMs = context.clock.nowMs() + purgeIntervalMs;
  }

  /** Returns a snapshot for a follower. `send` adds the database later. */
  forFollower(to: MemberId): Snapshot | undefined {
    if (this.#sent.sending >= sendsMax || this.#applier.applied === 0) return undefined;
    if (this.catchUps.isPaused(to) || !this.jointGuard.allowsSnapshot(to)) return undefined;
    return { data: emptyBytes, metadata: this.#metadata() };
  }

  /** Returns the metadata of the current state. */
  #metadata(): Snapshot["metadata"] {
    const { appliedState, membership } = this.#context.storage.stateMachine;
    const confState: ConfState = appliedState.confState ?? membership.confState();
    return { index: this.#applier.applied, term: this.#applier.appliedTerm, confState };
  }

  /** Called after each turn that applied entries. Saves a snapshot if it is time. */
  onApplied(index: LogIndex): void {
    const { options, clock, logger } = this.#context;
    this.#maybeTrim(index);
    const isDue =
      index - this.#lastIndex > options.snapshotCount ||
      this.#hasLargeEntries() ||
      this.#mustShortenWal ||
      this.hasJointEntries ||
      this.#isLogOutdated();
    if (this.#saving !== undefined || !isDue) return;
    if (clock.nowMs() < this.#saveFromMs) return;
    this.#saving = this.#save(index).then(
      () => {
        this.#saving = undefined;
      },
      (error: unknown) => {
        this.#saving = undefined;
        this.#saveFromMs = clock.nowMs() + saveRetryMs;
        logger.log("error", "failed to save a snapshot", { error: String(error) });
        this.#onError(error);
        throw error;
      },
    );
    // The error was logged, and the next attempt follows later. A broken disk stops the member at its next write.
    this.#saving.catch(() => undefined);
  }

  /** Frees the memory of large entries that no member needs. A restart reads them from the files. */
  #maybeTrim(applied: LogIndex): void {
    const { node, options } = this.#context;
    const { firstIndex, logBytes } = node;
    const unneeded = applied - options.snapshotCatchUpEntries;
    if (logBytes < trimming.bytesMin || unneeded < firstIndex + trimming.entriesMin) return;
    const index = Math.min(unneeded, ...node.status().progress.map(({ match }) => match));
    if (index < firstIndex + trimming.entriesMin) return;
    node.compact(index);
    this.#lastLogBytes -= logBytes - node.logBytes;
  }

  /** Whether a start would read a joint entry, although a snapshot could prevent this. */
  get hasJointEntries(): boolean {
    return this.jointGuard.wantedSnapshot > this.#lastIndex;
  }

  /** Removes the joint entries from memory, so that a member that cannot read them gets a snapshot. */
  dropJointEntries(): void {
    const { wantedSnapshot } = this.jointGuard;
    const { node } = this.#context;
    if (!this.hasJointEntries && wantedSnapshot >= node.firstIndex) node.compact(wantedSnapshot);
  }

  /** The entries in memory are a cache for members that lag behind, so they give way to a crowd of clients. */
  get #logBytesMax(): number {
    return this.#pool.cacheBytesMax(this.#context.options.memory.log);
  }

  /** Whether the log needs more memory than a leader causes. Entries that are not committed cannot be removed. */
  get isLogFull(): boolean {
    return this.#context.node.logBytes > 2 * this.#context.options.memory.log;
  }

  /** Ten thousand large entries would exhaust the memory, and delay the next start. */
  #hasLargeEntries(): boolean {
    return this.#context.node.logBytes - this.#lastLogBytes > Math.min(this.#logBytesMax / 2, unsavedBytesMax);
  }

  /**
   * Tells whether the log after the last snapshot names a newer cluster version than the present one, or may have requests
   * in the v2 form although the cluster has become too new for them. Other versions of etcd cannot read such a log.
   */
  #isLogOutdated(): boolean {
    const { clusterVersion } = this.#context.membership;
    if (clusterVersion === this.#loggedVersion) return false;
    const version = parseVersion(clusterVersion);
    const logged = parseVersion(this.#loggedVersion);
    if (version !== undefined && logged !== undefined && compareMinor(version, logged) < 0) return true;
    if (this.#leavesV2Requests()) return true;
    this.#loggedVersion = clusterVersion;
    return false;
  }

  /** Tells whether the cluster has just reached the first version whose members write no requests in the v2 form. */
  #leavesV2Requests(): boolean {
    const version = parseVersion(this.#context.membership.clusterVersion);
    const logged = parseVersion(this.#loggedVersion);
    if (version === undefined || logged === undefined || isProvisional(logged)) return false;
    return compareMinor(logged, firstWithoutV2Requests) < 0 && compareMinor(version, firstWithoutV2Requests) >= 0;
  }

  /** Returns how many entries before a new snapshot stay in memory for members that lag behind. */
  #catchUpEntries(): number {
    // A member that joins later must not receive requests in the v2 form from the log.
    if (this.#leavesV2Requests()) return 0;
    const { snapshotCatchUpEntries, snapshotCount } = this.#context.options;
    // Large entries cause an early snapshot. A member that lags must not need the database sooner because of it.
    return snapshotCatchUpEntries + (this.#hasLargeEntries() ? snapshotCount : 0);
  }

  async #save(index: LogIndex): Promise<void> {
    const { storage, logger, options } = this.#context;
    const metadata = this.#metadata();
    const { clusterVersion } = storage.stateMachine.membership;
    const catchUpEntries = this.#catchUpEntries();
    const data = encodeV2Store(storage.stateMachine.membership);
    logger.log("info", "triggering snapshot", {
      "local-member-id": hexId(storage.memberId),
      "local-member-applied-index": index,
      "local-member-snapshot-index": this.#lastIndex,
      "local-member-snapshot-count": options.snapshotCount,
    });
    // The database must contain all entries that the log will remove.
    await storage.backend.commit();
    await storage.saveSnapshot({ data, metadata });
    this.#lastIndex = index;
    this.#loggedVersion = clusterVersion;
    logger.log("info", "saved snapshot", { "snapshot-index": index });
    this.#compact(index, catchUpEntries);
    this.#lastLogBytes = this.#context.node.logBytes;
    if (this.#mustShortenWal) {
      this.#mustShortenWal = false;
      this.#purgedSegments = purgedSegmentsMax;
      this.#nextPurgeMs = 0;
    }
  }

  /**
   * Removes entries up to the saved snapshot at `index` from memory. Keeps the last ones for members that lag behind, and
   * those that the receivers of snapshots need. But both have a size limit. Above it, a receiver gets its entries from the WAL.
   */
  #compact(index: LogIndex, catchUpEntries: number): void {
    const { node, clock, logger } = this.#context;
    const unneeded = Math.max(index - catchUpEntries, node.excessIndex(this.#logBytesMax / 2));
    for (const { id, match } of node.status().progress)
      this.#sent.onProgress(id, match, match < unneeded, clock.nowMs());
    const needed = this.#sent.lowestIndex(clock.nowMs());
    const compactIndex = Math.min(index, unneeded, Math.max(needed, node.excessIndex(this.#logBytesMax)));
    if (compactIndex <= 1 || compactIndex < node.firstIndex) return;
    node.compact(compactIndex);
    logger.log("info", "compacted Raft logs", { "compact-index": compactIndex });
  }

  /** Sends a snapshot message with a database of the same index. */
  send(message: Message): void {
    this.#sent.begin(message.to, message.snapshot?.metadata.index ?? 0);
    this.#prepare(message).catch((error: unknown) => {
      this.#sendLog.log("warn", "failed to prepare a snapshot for a member", {
        "remote-peer-id": hexId(message.to),
        error: String(error),
      });
      this.onSent(message.to, false, { kind: "failing", text: errorText(error) });
      this.#onError(error);
    });
  }

  async #prepare(message: Message): Promise<void> {
    const { storage, link, identity } = this.#context;
    // No entries are applied meanwhile, so the committed database has exactly this index.
    await this.#applier.pauseAfterEntry();
    try {
      const { backend } = storage;
      await backend.commit();
      if (backend !== storage.backend) throw new AbortError("the state was replaced by a snapshot of another leader");
      if (!this.jointGuard.allowsSnapshot(message.to)) throw new AbortError("the configuration has become joint");
      const database = backend.snapshot();
      this.catchUps.onSending(message.to, this.#applier.applied, database);
      const chunks = (): AsyncIterable<Uint8Array> => database.chunks(sendChunkBytes);
      const snapshot: Snapshot = {
        data: encodeV2Store(storage.stateMachine.membership),
        metadata: this.#metadata(),
      };
      // Members of etcd have no handshake, and read only the plain upload.
      const isFramed = identity.peer(message.to).handshake !== undefined;
      const close = (): void => database.close();
      link.sendSnapshot({ ...message, snapshot }, { size: database.size, isFramed, chunks, close });
    } finally {
      this.#applier.resume();
      this.#context.schedule();
    }
  }

  /** Called when a snapshot was sent or has failed. */
  onSent(to: MemberId, ok: boolean, failure: SnapshotFailure = { kind: "failing", text: "it is not connected" }): void {
    this.#sent.end(to, ok, this.#context.clock.nowMs());
    if (ok) this.catchUps.onArrived(to);
    else this.catchUps.onFailed(to, failure);
    this.#context.node.reportSnapshot(to, ok);
  }

  /** Returns the file for the database of a snapshot that is being received. */
  receive(index: LogIndex): DatabaseSink {
    this.#received.add(index, this.#proposals.lastProposed);
    const sink = this.#context.storage.receiveDatabase(index);
    this.#sinks.add(sink);
    return {
      write: (...chunks) => sink.write(...chunks),
      commit: () => sink.commit().finally(() => this.#sinks.delete(sink)),
      abort: () => {
        this.#sinks.delete(sink);
        sink.abort();
      },
    };
  }

  /** Whether a database is being received or checked. */
  get isReceiving(): boolean {
    return this.#sinks.size > 0;
  }

  /** Removes the received database of the snapshot at `index`. */
  removeUnused(index: LogIndex): void {
    this.#context.storage.removeReceived(index).catch((error: unknown) => {
      this.#context.logger.log("warn", "failed to remove an unused database", { error: String(error) });
      this.#onError(error);
    });
  }

  /** Resolves when no snapshot is being saved. */
  async whenSaved(): Promise<void> {
    await this.#saving?.catch(() => undefined);
  }

  /**
   * Called after the received snapshot at `index` was installed. Returns the ordinal of the last proposal that it
   * may contain.
   */
  onInstalled(index: LogIndex): number {
    this.#lastIndex = index;
    this.#lastLogBytes = 0;
    return this.#received.take(index);
  }

  /**
   * Starts a purge and checks the free space once for each new segment. Otherwise the WAL could outgrow the reserve between
   * two periodic purges. A long WAL also delays a start, which checks all segments.
   */
  #watchGrowth(): void {
    const { options, storage } = this.#context;
    const bytes = storage.wal.bytesBefore(storage.wal.lastIndex + 1);
    if (bytes - this.#lookedAtBytes < (options.walSegmentBytes ?? segmentBytesDefault)) return;
    this.#lookedAtBytes = bytes;
    this.#nextPurgeMs = 0;
    this.#mustShortenWal = storage.wal.freeBytes < diskReserveBytes;
  }

  /** Removes old files from time to time. */
  onTick(): void {
    const { clock, logger, storage } = this.#context;
    // Another snapshot was being saved when the joint entry was applied.
    if (this.hasJointEntries && this.#context.node.pendingSnapshotIndex === 0 && !this.#applier.isInEntry)
      this.onApplied(this.#applier.applied);
    this.#watchGrowth();
    if (this.catchUps.onTick()) this.#nextPurgeMs = 0;
    if (this.#purging !== undefined || clock.nowMs() < this.#nextPurgeMs) return;
    this.#nextPurgeMs = clock.nowMs() + purgeIntervalMs;
    this.#purging = storage.purge(this.#purgedSegments, this.catchUps.retainedIndex).then(
      (more) => {
        this.#purging = undefined;
        // Clients can write faster than one segment per second.
        this.#purgedSegments = more ? Math.min(2 * this.#purgedSegments, purgedSegmentsMax) : 1;
        if (more) this.#nextPurgeMs = clock.nowMs() + nextPurgeMs;
      },
      (error: unknown) => {
        this.#purging = undefined;
        logger.log("warn", "failed to purge files", { error: String(error) });
        this.#onError(error);
      },
    );
  }

  /** Stops the member after errors that are bugs. After errors of the disk, the operation is repeated later. */
  #onError(error: unknown): void {
    if (this.#stopped || error instanceof AbortError) return;
    if (!(error instanceof DiskError) && !(error instanceof CorruptError)) this.#context.fail(error);
  }

  /** Starts no more work. Resolves when no snapshot is being saved and no file is being removed. */
  async settled(): Promise<void> {
    this.#stopped = true;
    await this.whenSaved();
    await this.#purging;
  }
}
