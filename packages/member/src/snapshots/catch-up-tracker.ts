import type { Transfer } from "@quorate/api";
import type { BackendSnapshot } from "@quorate/backend";
import { hexId, type LogIndex, type MemberId, type SnapshotFailure } from "@quorate/base";
import type { Entry } from "@quorate/raft";
import type { MemberContext } from "../context.ts";
import type { JointGuard } from "../membership/3-proposal/joint-guard.ts";
import { TransferMeter, type TransferPosition } from "./transfer-meter.ts";
import { WalBacklog, whyReleased } from "./wal-backlog.ts";

const roundMs = 1000;
/** After this time without a connection or a message, a member is away, and its standstill says nothing about its link. */
const awayMs = 8000;

/** A snapshot that is being sent, or has arrived. */
interface Attempt {
  readonly index: LogIndex;
  readonly bytes: number;
  readonly backlog: WalBacklog;
  /** Only while it is being sent, because it keeps the page cache of its file in memory. */
  database: BackendSnapshot | undefined;
  movedMs: number;
}

/** A member that lags. */
interface Receiver {
  readonly meter: TransferMeter;
  match: LogIndex;
  seenMs: number;
  /** The position in the WAL from which its entries are counted. */
  startBytes: number;
  attempt: Attempt | undefined;
}

/**
 * Follows each member from the moment at which it lags until it has caught up, while this member leads.
 *
 * ```
 *   waiting ──▶ database ──▶ checking ──▶ entries from the WAL ──▶ entries from memory ──▶ caught up
 *      ▲─── failure, pause ───────────────────────┘
 * ```
 *
 * Only the receiver of a snapshot gets entries from the WAL. Older entries may be unreadable for a member of etcd.
 */
export class CatchUpTracker {
  readonly #context: MemberContext;
  readonly #jointGuard: JointGuard;
  readonly #receivers: Map<MemberId, Receiver> = new Map();
  #round = { atMs: 0, commit: 0 };

  constructor(context: MemberContext, jointGuard: JointGuard) {
    this.#context = context;
    this.#jointGuard = jointGuard;
  }

  #receiver(id: MemberId, match: LogIndex = 0): Receiver {
    const startBytes = this.#context.storage.wal.bytesBefore(match + 1);
    const receiver = this.#receivers.get(id) ?? {
      meter: new TransferMeter(),
      match,
      seenMs: 0,
      startBytes,
      attempt: undefined,
    };
    this.#receivers.set(id, receiver);
    return receiver;
  }

  /** Tells whether the next snapshot for a member must wait, because the last one has failed. */
  isPaused(to: MemberId): boolean {
    const { clock, link } = this.#context;
    return this.#receivers.get(to)?.meter.isPaused(clock.nowMs(), link.activeSince(to)) === true;
  }

  onSending(to: MemberId, index: LogIndex, database: BackendSnapshot): void {
    const { clock, storage } = this.#context;
    const receiver = this.#receiver(to);
    const backlog = new WalBacklog(this.#context);
    receiver.attempt = { index, bytes: database.size, backlog, database, movedMs: clock.nowMs() };
    receiver.startBytes = storage.wal.bytesBefore(index + 1);
    receiver.meter.restart();
  }

  onArrived(to: MemberId): void {
    const attempt = this.#receivers.get(to)?.attempt;
    if (attempt !== undefined) attempt.database = undefined;
  }

  onFailed(to: MemberId, failure: SnapshotFailure): void {
    const receiver = this.#receiver(to);
    receiver.meter.onFailure(failure, this.#positionOf(receiver).sentBytes, this.#context.clock.nowMs());
    receiver.attempt = undefined;
  }

  /** Raft's source of entries that have left the memory. */
  storedEntries(to: MemberId, first: LogIndex): readonly Entry[] | "reading" | undefined {
    const attempt = this.#receivers.get(to)?.attempt;
    if (attempt === undefined || first <= attempt.index) return undefined;
    const read = attempt.backlog.take(first);
    if (read === "reading") return read;
    if (!("failure" in read) && this.#jointGuard.allows({ to, entries: read })) return read;
    const text = "failure" in read ? read.failure : "it cannot apply a joint change that followed the snapshot";
    this.#context.logger.log("warn", "a member needs another snapshot", { "remote-peer-id": hexId(to), reason: text });
    this.onFailed(to, { kind: "failing", text });
    return undefined;
  }

  /** The first entry that the WAL must keep. */
  get retainedIndex(): LogIndex {
    const needed = [...this.#receivers.values()].flatMap(({ attempt, match }) =>
      attempt === undefined || attempt.backlog.releasedBecause !== undefined ? [] : Math.max(attempt.index, match) + 1,
    );
    return Math.min(...needed);
  }

  /** @returns whether segments of the WAL have just been released. */
  onTick(): boolean {
    const { clock, localId, node } = this.#context;
    if (clock.nowMs() - this.#round.atMs < roundMs) return false;
    const { commit } = this.#round;
    this.#round = { atMs: clock.nowMs(), commit: node.commit };
    const needed = Math.max(commit, node.firstIndex - 1);
    const lagging = node.status().progress.filter(({ id, match }) => id !== localId && match < needed);
    for (const known of this.#receivers.keys())
      if (!lagging.some(({ id }) => id === known)) this.#receivers.delete(known);
    return lagging.map(({ id, match }) => this.#follow(id, match)).includes(true);
  }

  #follow(id: MemberId, match: LogIndex): boolean {
    const { clock, identity, link, storage } = this.#context;
    const nowMs = clock.nowMs();
    const receiver = this.#receiver(id, match);
    const { attempt, meter } = receiver;
    if (attempt !== undefined && (attempt.database !== undefined || match > receiver.match)) attempt.movedMs = nowMs;
    receiver.match = match;
    // With a wrong MTU, the streams may keep breaking while heartbeats pass, or stay open while no handshake passes.
    receiver.seenMs = link.activeSince(id) > 0 ? nowMs : Math.max(receiver.seenMs, identity.peer(id).heardMs);
    if (nowMs - receiver.seenMs < awayMs) meter.onPosition(this.#positionOf(receiver), nowMs);
    else meter.restart();
    if (attempt === undefined) return false;
    const wasRetained = attempt.backlog.releasedBecause === undefined;
    attempt.backlog.releasedBecause ??= whyReleased({
      backlogBytes: this.#backlogBytes(receiver),
      snapshotBytes: attempt.bytes,
      stillMs: nowMs - attempt.movedMs,
      freeBytes: storage.wal.freeBytes,
    });
    return wasRetained && attempt.backlog.releasedBecause !== undefined;
  }

  #backlogBytes({ attempt, match }: Receiver): number {
    const { wal } = this.#context.storage;
    return wal.bytesBefore(wal.lastIndex + 1) - wal.bytesBefore(Math.max(attempt?.index ?? 0, match) + 1);
  }

  #positionOf(receiver: Receiver): TransferPosition {
    const { node, storage } = this.#context;
    const { attempt, match, startBytes } = receiver;
    if (attempt === undefined && match < node.firstIndex - 1)
      return { phase: "waiting", sentBytes: 0, totalBytes: storage.backend.size(), match };
    const backlogBytes = this.#backlogBytes(receiver);
    const writtenBytes = Math.max(backlogBytes, storage.wal.bytesBefore(storage.wal.lastIndex + 1) - startBytes);
    const totalBytes = (attempt?.bytes ?? 0) + writtenBytes;
    const database = attempt?.database;
    if (database === undefined) return { phase: "entries", sentBytes: totalBytes - backlogBytes, totalBytes, match };
    return {
      phase: database.position < database.size ? "database" : "checking",
      sentBytes: database.position,
      totalBytes,
      match,
    };
  }

  /** Returns how far a member is, or undefined if it does not lag. */
  reportOn(id: MemberId): Transfer | undefined {
    const receiver = this.#receivers.get(id);
    const hasDatabase = receiver?.attempt !== undefined && receiver.attempt.database === undefined;
    return receiver?.meter.report(this.#positionOf(receiver), hasDatabase, this.#context.clock.nowMs());
  }

  /** Returns the sent and the total bytes of the database that is on its way to a member. */
  progressOf(to: MemberId): { readonly done: number; readonly total: number } | undefined {
    const database = this.#receivers.get(to)?.attempt?.database;
    return database && { done: database.position, total: database.size };
  }
}
