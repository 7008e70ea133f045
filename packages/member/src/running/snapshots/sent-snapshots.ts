import type { BackendSnapshot } from "@quorate/backend";
import type { LogIndex, MemberId } from "@quorate/base";

/** After a snapshot was sent, its receiver needs the following entries for this time, or while it catches up. */
const neededMs = 30_000;
/**
 * After a failure, the same receiver gets the next snapshot after this time. For each one, the database is committed, and
 * no entries are applied meanwhile. A receiver could refuse hundreds per second.
 */
const retryMs = 1000;

export interface SendProgress {
  readonly done: number;
  readonly total: number;
}

interface SentSnapshot {
  /** Only while it is being sent, because it keeps the page cache of its file in memory. */
  database?: BackendSnapshot | undefined;
  readonly to: MemberId;
  /** The receiver has the entries up to here. */
  index: LogIndex;
  /** Infinity while it is being sent. */
  neededUntilMs: number;
}

const isSending = ({ neededUntilMs }: SentSnapshot): boolean => neededUntilMs === Number.POSITIVE_INFINITY;

/** The snapshots that are being sent or were sent recently. Their receivers need the entries after them. */
export class SentSnapshots {
  /** Oldest first. */
  #snapshots: SentSnapshot[] = [];
  /** When the last snapshot for a member has failed. */
  readonly #failedMs: Map<MemberId, number> = new Map();

  /** Number of snapshots that are being sent. */
  get sending(): number {
    return this.#snapshots.filter(isSending).length;
  }

  begin(to: MemberId, index: LogIndex): void {
    // The receiver does not need the entries after its previous snapshot any more.
    this.#snapshots = this.#snapshots.filter((sent) => sent.to !== to || isSending(sent));
    this.#snapshots.push({ to, index, neededUntilMs: Number.POSITIVE_INFINITY });
  }

  /** Called when the database for a member is ready to be read. */
  onOpened(to: MemberId, database: BackendSnapshot): void {
    for (const sent of this.#snapshots) if (sent.to === to && isSending(sent)) sent.database = database;
  }

  progressOf(to: MemberId): SendProgress | undefined {
    const database = this.#snapshots.find((sent) => sent.to === to && isSending(sent))?.database;
    return database && { done: database.position, total: database.size };
  }

  /** Called when a snapshot was sent or has failed. */
  end(to: MemberId, ok: boolean, nowMs: number): void {
    const ended = this.#snapshots.find((sent) => sent.to === to && isSending(sent));
    if (ended !== undefined) {
      ended.neededUntilMs = ok ? nowMs + neededMs : nowMs;
      ended.database = undefined;
    }
    if (!ok) this.#failedMs.set(to, nowMs);
  }

  /** Called with the end of a member's log. @param isBehind it lacks entries that no other member needs. */
  onProgress(to: MemberId, match: LogIndex, isBehind: boolean, nowMs: number): void {
    for (const sent of this.#snapshots) {
      if (sent.to !== to || isSending(sent) || match <= sent.index) continue;
      sent.index = match;
      if (isBehind) sent.neededUntilMs = nowMs + neededMs;
    }
  }

  /** Tells whether to wait before the next snapshot for a member. */
  hasJustFailed(to: MemberId, nowMs: number): boolean {
    for (const [id, failedMs] of this.#failedMs) if (nowMs - failedMs >= retryMs) this.#failedMs.delete(id);
    return this.#failedMs.has(to);
  }

  /** Returns the lowest index of these snapshots, or Infinity if there is none. */
  lowestIndex(nowMs: number): LogIndex {
    this.#snapshots = this.#snapshots.filter(({ neededUntilMs }) => neededUntilMs > nowMs);
    return Math.min(...this.#snapshots.map(({ index }) => index));
  }
}
