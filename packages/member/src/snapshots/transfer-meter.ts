import type { Transfer, TransferObstacle } from "@quorate/api";
import type { SnapshotFailure } from "@quorate/base";

/** Rates are measured over this time. Buffers make a transfer move in bursts, so a decision needs the shorter time. */
const windowMs = { max: 30_000, decision: 10_000 } as const;
/** A smaller growth of the backlog is within the precision of the counters. */
const growthBytesMin = 1024 * 1024;
/** A member that stores nothing for this time is blocked. */
const blockedMs = 15_000;
/** The buffers of a connection may take this much more in one attempt than in another. */
const bufferedBytes = 16 * 1024 * 1024;
/** The pause after a failure doubles. Each snapshot commits the database, and no entries are applied meanwhile. */
const pauseMs = { first: 1000, max: 30_000 } as const;

/** Where a transfer stands. The total grows with each write. */
export interface TransferPosition {
  /** `waiting`: the member needs a snapshot. `checking`: it has the whole database, and has not answered yet. */
  readonly phase: "waiting" | "database" | "checking" | "entries";
  readonly sentBytes: number;
  readonly totalBytes: number;
  /** The last entry that the member has stored. */
  readonly match: number;
}

type Sample = TransferPosition & { readonly atMs: number };

const leftBytes = ({ sentBytes, totalBytes }: TransferPosition): number => totalBytes - sentBytes;

/** Judges from positions and failures whether the catch-up of one member will end, and when. */
export class TransferMeter {
  /** The recent moves in the current phase, the oldest first. */
  #samples: Sample[] = [];
  #failures = 0;
  #lastFailure: (SnapshotFailure & { readonly atMs: number }) | undefined;
  /** The most that a failed attempt has sent. */
  #furthestBytes = 0;

  onPosition(position: TransferPosition, atMs: number): void {
    const last = this.#samples.at(-1);
    if (last?.phase !== position.phase) this.#samples = [];
    else if (last.sentBytes === position.sentBytes && last.match === position.match) return;
    this.#samples = [...this.#samples.filter((one) => atMs - one.atMs <= windowMs.max), { ...position, atMs }];
  }

  /** Forgets the rate, for a new attempt or while the member is away. */
  restart(): void {
    this.#samples = [];
  }

  onFailure(failure: SnapshotFailure, sentBytes: number, atMs: number): void {
    this.#failures += 1;
    this.#lastFailure = { ...failure, atMs };
    this.#furthestBytes = Math.max(this.#furthestBytes, sentBytes);
    this.restart();
  }

  /** Tells whether the next snapshot must wait. A new connection suggests a repair, so it shortens the pause. */
  isPaused(nowMs: number, connectedAtMs: number): boolean {
    if (this.#lastFailure === undefined) return false;
    const { atMs } = this.#lastFailure;
    const doublings = connectedAtMs > atMs ? 0 : this.#failures - 1;
    return nowMs - atMs < Math.min(pauseMs.first * 2 ** doublings, pauseMs.max);
  }

  /** @param hasDatabase the member has accepted a snapshot since the last failure. */
  report(position: TransferPosition, hasDatabase: boolean, nowMs: number): Transfer {
    const now = { ...position, atMs: nowMs };
    const [first = now] = this.#samples;
    const last = this.#samples.at(-1) ?? now;
    const gainedBytes = leftBytes(first) - leftBytes(last);
    const isRepeating = this.#failures > 1 && !hasDatabase && position.sentBytes <= this.#furthestBytes + bufferedBytes;
    let obstacle: TransferObstacle = "";
    if (last.atMs - first.atMs >= windowMs.decision && -gainedBytes >= growthBytesMin) obstacle = "outrun";
    // While a database travels, the transport notices a standstill, and reports a failure.
    const shouldMove = position.phase === "entries" || (position.phase === "waiting" && this.#failures === 0);
    if (shouldMove && nowMs - last.atMs >= blockedMs) obstacle = "blocked";
    if (isRepeating && obstacle !== "outrun") obstacle = this.#lastFailure?.kind ?? "failing";
    const isEnding = obstacle === "" && gainedBytes > 0;
    return {
      sentBytes: position.sentBytes,
      totalBytes: position.totalBytes,
      leftMs: isEnding ? Math.ceil((leftBytes(position) * (last.atMs - first.atMs)) / gainedBytes) : 0,
      failures: this.#failures,
      lastFailure: this.#lastFailure?.text ?? "",
      obstacle,
    };
  }
}
