import { KvError } from "@quorate/api";
import { Backend } from "@quorate/backend";
import {
  type ClusterId,
  CorruptError,
  type DatabaseSink,
  type LogIndex,
  type MemberId,
  Coalescer,
  type Term,
} from "@quorate/base";
import { ChangeFeed } from "@quorate/mvcc";
import type { InitialState, Snapshot } from "@quorate/raft";
import { StateMachine } from "@quorate/state";
import type { SkippedEntries, Snapshotter, Wal } from "@quorate/wal";
import type { StorageOptions, RemoteMember, StoragePorts } from "../options.ts";
import { mayCommitLater } from "./commit-delay.ts";
import { restoreOrClose, type Scan, type State, type StorageEvents } from "./database.ts";
import { Defragmentation } from "./defragmentation.ts";
import type { IdentityFile } from "./identity-file.ts";
import type { LoggedState } from "./logged-state.ts";
import { type OpeningSteps, openStorage, type StorageParts } from "./opening.ts";
import { openExtensionState } from "./extension-bucket.ts";
import { checkReceivedDatabase, type DatabaseFiles, openReceivedDatabase } from "./received-database.ts";
import { ReplacedDatabases } from "./replaced-databases.ts";
import { StorageHashes } from "./storage-hash.ts";

/** The files of a member: log, Raft snapshots and database. */
export class Storage<Options extends StorageOptions = StorageOptions> {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly wal: Wal;
  readonly identity: IdentityFile;
  /** Raft begins after `skipped`, as if it had compacted those entries. */
  readonly initial: InitialState;
  /** The applied entries that the start has left in the WAL. */
  readonly skipped: SkippedEntries | undefined;
  /** The state at the start, with the entries that the database lacked. */
  readonly logged: LoggedState;
  /** The term of the entry at `initial.applied`. */
  readonly appliedTerm: Term;
  /** Members of the cluster that a new member joins. It answers them before its log contains the members. */
  readonly remotes: readonly RemoteMember[];
  /** Set once by the member. */
  events: StorageEvents = {};
  readonly defragmentation: Defragmentation;
  /** Announces each change of keys, also after the database was replaced. */
  readonly changes: ChangeFeed;
  /** The options with which the files were opened. The member runs with them. */
  readonly options: Options;
  readonly #ports: StoragePorts;
  readonly #snapshotter: Snapshotter;
  readonly #databasePath: string;
  readonly #replaced: ReplacedDatabases;
  readonly #hashes: StorageHashes;
  readonly #compactions: Coalescer<void>;
  #state: State;
  /** Index of the last Raft snapshot that the log names. A start needs it. */
  #namedSnapshot: LogIndex;
  /** The revisions of the databases that have arrived with snapshots, by the index of the snapshot. */
  readonly #received: Map<LogIndex, number> = new Map();
  /** The scan of the last received database. A key index is large, so older scans are not kept. */
  #lastScan: { readonly index: LogIndex; readonly scan: Scan | undefined } | undefined;
  /** Pending while a received database replaces the current one. */
  #replacing: Promise<void> | undefined;
  #onReplacementOver: () => void = () => undefined;
  #closed: Promise<void> | undefined;
  /** Nothing but keys and leases has changed since the last commit. */
  #hasOnlyKeys = false;
  /** The last check of a received database. */
  #checking: Promise<void> = Promise.resolve();

  private constructor(options: Options, parts: StorageParts) {
    this.memberId = parts.memberId;
    this.clusterId = parts.clusterId;
    this.wal = parts.wal;
    this.identity = parts.identity;
    this.initial = parts.initial;
    this.skipped = parts.skipped;
    this.logged = parts.logged;
    this.appliedTerm = parts.appliedTerm;
    this.remotes = parts.remotes;
    this.options = options;
    this.#ports = parts.ports;
    this.#snapshotter = parts.snapshotter;
    this.#namedSnapshot = parts.snapshot?.metadata.index ?? 0;
    this.#databasePath = parts.databasePath;
    this.#replaced = new ReplacedDatabases(parts.ports.clock, parts.ports.logger);
    this.#state = parts.state;
    this.changes = new ChangeFeed(parts.state.stateMachine.store);
    this.#connect(parts.state);
    this.defragmentation = new Defragmentation(this, parts.ports);
    this.#hashes = new StorageHashes(this, parts.ports.scheduler);
    this.#compactions = new Coalescer(parts.ports.scheduler);
  }

  /** Opens or creates all files. A start calls `openMember`, which has the steps. */
  static open<Options extends StorageOptions>(
    options: Options,
    ports: StoragePorts,
    steps: OpeningSteps,
  ): Promise<Storage<Options>> {
    return openStorage(options, ports, steps, (parts) => new Storage(options, parts));
  }

  /** The index of the last Raft snapshot that the log names. */
  get snapshotIndex(): LogIndex {
    return this.#namedSnapshot;
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  get backend(): Backend {
    return this.#state.backend;
  }

  get stateMachine(): StateMachine {
    return this.#state.stateMachine;
  }

  /** Connects the callbacks of a state to `events` and `changes`. */
  #connect(state: State): void {
    // A reader can have grown the file to the quota before a restart, or at the member that has sent it.
    if (state.backend.size() >= this.options.quotaBytes) state.backend.exemptFreePages();
    state.backend.isBusy = () => this.events.isInEntry?.() === true;
    this.commitSoon();
    state.backend.mayWait = (ageMs) =>
      mayCommitLater(this.options, {
        ageMs,
        hasOnlyKeys: this.#hasOnlyKeys,
        databaseBytes: state.backend.sizeForQuota(),
      });
    state.backend.onBeforeCommit = () => {
      this.events.onBeforeCommit?.();
      // The last deletes of a compaction come after its other commits.
      this.#hasOnlyKeys = !state.stateMachine.store.compacting;
      state.stateMachine.appliedState.write();
      state.stateMachine.extension.write(state.stateMachine.stamp);
    };
    state.backend.onCommitted = (ms) => {
      this.#ports.observer?.onBackendCommit?.(ms);
      this.events.onCommitted?.();
    };
    state.backend.onWritable = () => this.events.onCommitted?.();
    state.backend.onFailure = (error) => this.events.onFailure?.(error);
    state.compaction.onFailure = (error) => this.events.onFailure?.(error);
    const { kv, store } = state.stateMachine;
    kv.onChanges = (changes, revision) => this.changes.publish(store, changes, revision);
  }

  /** Makes a Raft snapshot durable, and then its record in the log. `append` can write more after this record. */
  async saveSnapshot(snapshot: Snapshot, append?: () => Promise<void>): Promise<void> {
    const { index } = snapshot.metadata;
    await this.#snapshotter.save(snapshot);
    await Promise.all([this.wal.saveSnapshot(snapshot.metadata), append?.()]);
    this.#namedSnapshot = index;
    this.wal.release(index);
    await this.#snapshotter.releaseDbs(index);
  }

  /** Returns the file for the database of a snapshot that is being received. */
  receiveDatabase(index: LogIndex): DatabaseSink {
    let revision = 0;
    let scan: Scan | undefined;
    // One at a time, because anybody can send databases that take long to check.
    const check = (path: string): Promise<void> => {
      const checked = this.#checking.then(async () => {
        ({ revision, scan } = await checkReceivedDatabase(path, index, this.options, this.#ports));
      });
      this.#checking = checked.catch(() => undefined);
      return checked;
    };
    return this.#snapshotter.receiveDb(index, check, () => {
      this.#received.set(index, revision);
      this.#lastScan = { index, scan };
    });
  }

  #takeScan(index: LogIndex): Scan | undefined {
    if (this.#lastScan?.index !== index) return undefined;
    const { scan } = this.#lastScan;
    this.#lastScan = undefined;
    return scan;
  }

  /** Returns the revision of the database that was received for the snapshot at `index` and is not in use yet. */
  waitingRevision(index: LogIndex): number | undefined {
    return this.#received.get(index);
  }

  /** Like `waitingRevision`, but undefined once the installation of the database has begun. */
  receivedRevision(index: LogIndex): number | undefined {
    return this.#snapshotter.findDb(index) === undefined ? undefined : this.#received.get(index);
  }

  /** Removes the database of a snapshot that Raft does not use. */
  removeReceived(index: LogIndex): Promise<void> {
    this.#received.delete(index);
    this.#takeScan(index);
    return this.#snapshotter.removeDb(index);
  }

  /**
   * Opens the database that was received with `snapshot`, under the name of the current one. The current database
   * accepts no more writes, but serves reads until `replaceState`.
   *
   * @param checkStopped called between the steps. An exception from it ends the work.
   */
  async openReceived(snapshot: Snapshot, checkStopped: () => void): Promise<State> {
    this.#replacing = new Promise<void>((resolve) => {
      this.#onReplacementOver = resolve;
    });
    try {
      // A defragmentation that ends now would rename its file over the new database.
      await this.backend.endWrites();
      checkStopped();
      const { index } = snapshot.metadata;
      const state = await openReceivedDatabase(this.#files, snapshot, checkStopped, this.#takeScan(index));
      if (state === undefined) {
        throw new CorruptError(this.#snapshotter.directory, `the database of the snapshot at ${index} is missing`);
      }
      return await restoreOrClose(state, this.#ports, checkStopped);
    } catch (error) {
      this.#endReplacement();
      throw error;
    }
  }

  /** Replaces the current state. Reads that have started continue on the old one. */
  replaceState(next: State, { index, term }: Snapshot["metadata"]): void {
    const old = this.#state;
    this.#state = next;
    // Another snapshot may wait for its installation.
    for (const waiting of this.#received.keys())
      if (waiting <= next.stateMachine.appliedState.index) this.#received.delete(waiting);
    const earlier = old.stateMachine.extension.lineage.spans;
    openExtensionState(next, this.clusterId, { snapshotIndex: index, snapshotTerm: term, entries: [], earlier });
    this.#connect(next);
    next.compaction.start();
    old.compaction.stop();
    old.backend.onBeforeCommit = undefined;
    this.#replaced.add({ backend: old.backend, store: old.stateMachine.store });
    this.changes.replaceStore(next.stateMachine.store);
    this.#endReplacement();
  }

  #endReplacement(): void {
    this.#replacing = undefined;
    this.#onReplacementOver();
  }

  get #files(): DatabaseFiles {
    return {
      options: this.options,
      ports: this.#ports,
      snapshotter: this.#snapshotter,
      databasePath: this.#databasePath,
      events: () => this.events,
    };
  }

  /**
   * Removes unneeded snapshots and some unneeded segments of the log.
   *
   * @param segmentsMax Freeing several segments at once blocks the disk for longer.
   * @param retained the first entry that another member still needs from the WAL.
   * @returns whether more segments may be unneeded.
   */
  async purge(segmentsMax: number, retained?: LogIndex): Promise<boolean> {
    const segments = await this.wal.purge(this.options.walFilesMax, segmentsMax, retained);
    const { snapshotFilesMax } = this.options;
    // Until a received database is in use, a start may need it.
    const databasesMax = this.#received.size === 0 ? snapshotFilesMax : 0;
    await this.#snapshotter.purge(snapshotFilesMax, databasesMax, this.#namedSnapshot);
    return segments.length === segmentsMax;
  }

  /**
   * Makes everything that was applied so far durable. Waits if another database is being installed.
   *
   * @returns the committed database. Rejects with `KvError` if the member stops.
   */
  async commit(): Promise<Backend> {
    for (;;) {
      if (this.isClosed) throw new KvError("stopped");
      const { backend } = this;
      try {
        await backend.commit();
      } catch (error) {
        if (this.isClosed) throw new KvError("stopped", { cause: error });
        if (this.#replacing === undefined && backend === this.backend) throw error;
        await this.#replacing;
        continue;
      }
      if (this.isClosed) throw new KvError("stopped");
      return backend;
    }
  }

  /** Call this after a change of more than keys and leases. See `commit-delay.ts`. */
  commitSoon(): void {
    this.#hasOnlyKeys = false;
  }

  /** Starts to delete the rows of a compaction. */
  startCompaction(): void {
    this.#state.compaction.start();
  }

  /** Resolves when no compaction runs and its deletes are durable. Rejects with `KvError` if the member stops. */
  whenCompacted(): Promise<void> {
    return this.#compactions.ask("", () => this.#whenCompacted());
  }

  async #whenCompacted(): Promise<void> {
    for (;;) {
      const state = this.#state;
      await state.compaction.idle();
      await this.#replacing;
      if (state !== this.#state) continue;
      try {
        await state.backend.commit();
      } catch (error) {
        throw new KvError("stopped", { cause: error });
      }
      return;
    }
  }

  /** Hashes the whole database in short turns. Rejects with `KvError` if the member stops. */
  hash(): Promise<number> {
    return this.#hashes.ofDatabase();
  }

  /** Hashes all rows up to `revision` in short turns. 0 means the newest revision. Rejects with `KvError`. */
  async hashKv(
    revision: number,
  ): Promise<{ hash: number; compactRevision: number; hashRevision: number; hasNoKeys: boolean }> {
    const { hash, compactRevision, revision: hashRevision, hasNoKeys = false } = await this.#hashes.ofRows(revision);
    return { hash, compactRevision, hashRevision, hasNoKeys };
  }

  /** Checks the internal counters and caches. For tests and simulation. */
  verify(): void {
    this.backend.verify();
    this.stateMachine.store.index.arena.verify();
    this.#replaced.verify();
  }

  /** Prevents further commits after an error, because the state in memory may be wrong. */
  discardUncommitted(error: unknown): void {
    this.backend.onBeforeCommit = () => {
      throw error;
    };
  }

  /** Commits the applied entries and closes all files. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#state.compaction.stop();
    try {
      this.identity.renew();
      await this.identity.settled();
      await this.#replaced.close();
      await this.backend.close(new KvError("stopped"));
    } finally {
      await this.wal.close();
    }
  }
}
