import type { Clock } from "@quorate/base";

/** An upload whose speed can be measured. */
export interface MeasuredUpload {
  /** Refuses the upload. */
  abort(cause: Error): void;
  readonly receivedBytes: number;
  /** The address of the sender. */
  readonly from: string;
}

/**
 * Limits the number of snapshots that are received at a time. Node's threads write them, and also fsync the WAL.
 *
 * A new upload replaces the slowest one of the address with the most uploads. The new upload counts too. So neither uploads
 * that never end nor many short ones from one address keep out the snapshot of the leader.
 */
export class UploadSlots {
  readonly #clock: Clock;
  readonly #max: number;
  /** When each upload began. */
  readonly #startedMs: Map<MeasuredUpload, number> = new Map();

  constructor(clock: Clock, max: number) {
    this.#clock = clock;
    this.#max = max;
  }

  add(upload: MeasuredUpload): void {
    if (this.#startedMs.size >= this.#max) this.#abortSlowest(upload.from);
    this.#startedMs.set(upload, this.#clock.nowMs());
  }

  remove(upload: MeasuredUpload): void {
    this.#startedMs.delete(upload);
  }

  /** @param next address of the new upload. */
  #abortSlowest(next: string): void {
    const nowMs = this.#clock.nowMs();
    const counts = new Map([[next, 1]]);
    for (const { from } of this.#startedMs.keys()) counts.set(from, (counts.get(from) ?? 0) + 1);
    const most = Math.max(...counts.values());
    let slowest: MeasuredUpload | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const [upload, startedMs] of this.#startedMs) {
      if (counts.get(upload.from) !== most) continue;
      const speed = upload.receivedBytes / (nowMs - startedMs + 1);
      if (speed >= least) continue;
      slowest = upload;
      least = speed;
    }
    if (slowest === undefined) return;
    this.remove(slowest);
    slowest.abort(new Error("too many snapshots are being received"));
  }
}
