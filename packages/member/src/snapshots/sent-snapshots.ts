import type { LogIndex, MemberId } from "@quorate/base";

/** After a snapshot was sent, its receiver needs the following entries for this time, or while it catches up. */
const neededMs = 30_000;

interface SentSnapshot {
  readonly to: MemberId;
  /** The receiver has the entries up to here. */
  index: LogIndex;
  /** Infinity while it is being sent. */
  neededUntilMs: number;
}

const isSending = ({ neededUntilMs }: SentSnapshot): boolean => neededUntilMs === Number.POSITIVE_INFINITY;

/** The snapshots that are being sent or were sent recently. The entries after them stay in memory while they fit. */
export class SentSnapshots {
  /** Oldest first. */
  #snapshots: SentSnapshot[] = [];

  /** Number of snapshots that are being sent. */
  get sending(): number {
    return this.#snapshots.filter(isSending).length;
  }

  begin(to: MemberId, index: LogIndex): void {
    // The receiver does not need the entries after its previous snapshot any more.
    this.#snapshots = this.#snapshots.filter((sent) => sent.to !== to || isSending(sent));
    this.#snapshots.push({ to, index, neededUntilMs: Number.POSITIVE_INFINITY });
  }

  /** Called when a snapshot was sent or has failed. */
  end(to: MemberId, ok: boolean, nowMs: number): void {
    const ended = this.#snapshots.find((sent) => sent.to === to && isSending(sent));
    if (ended !== undefined) ended.neededUntilMs = ok ? nowMs + neededMs : nowMs;
  }

  /** Called with the end of a member's log. @param isBehind it lacks entries that no other member needs. */
  onProgress(to: MemberId, match: LogIndex, isBehind: boolean, nowMs: number): void {
    for (const sent of this.#snapshots) {
      if (sent.to !== to || isSending(sent) || match <= sent.index) continue;
      sent.index = match;
      if (isBehind) sent.neededUntilMs = nowMs + neededMs;
    }
  }

  /** Returns the lowest index of these snapshots, or Infinity if there is none. */
  lowestIndex(nowMs: number): LogIndex {
    this.#snapshots = this.#snapshots.filter(({ neededUntilMs }) => neededUntilMs > nowMs);
    return Math.min(...this.#snapshots.map(({ index }) => index));
  }
}
