// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { emptyBytes, type LogIndex, type MemberId } from "@quorate/base";
import type { Tracker } from "./tracker.ts";
import type { Entry } from "./types.ts";

/** A read that can be served at `index` after a quorum has confirmed that this member is still the leader. */
export interface ReadRequest {
  readonly from: MemberId;
  /** The only entry of the request, which the response returns unchanged. */
  readonly entries: readonly Entry[];
  readonly index: LogIndex;
}

/** A read that can be served after `index` is applied. `context` is the one of the request. */
export interface ReadState {
  readonly index: LogIndex;
  readonly context: Uint8Array;
}

/** Maximum number of waiting reads at a leader. More are dropped, and their senders repeat them. */
export const pendingReadsMax = 65_536;

/**
 * The reads that wait until a quorum confirms the leader (§6.4).
 *
 * In each term, reads are numbered from 1. A heartbeat contains the number of the newest read as 8 bytes,
 * little-endian. Its response contains the same number, and confirms this read and all earlier ones. So one round of
 * heartbeats can confirm any number of reads. A late response cannot confirm a later read.
 *
 * ```
 *   confirmed        newest
 *   1 2 3 4 5 │ 6 7 8
 *              waiting
 * ```
 */
export class ReadOnly {
  #waiting: ReadRequest[] = [];
  #confirmed = 0;
  readonly #acks: Map<MemberId, number> = new Map();

  /** Removes all reads at the beginning of a term. */
  reset(): void {
    this.#waiting = [];
    this.#confirmed = 0;
    this.#acks.clear();
  }

  get #newest(): number {
    return this.#confirmed + this.#waiting.length;
  }

  /** Confirms and returns all reads. Called when the leader becomes the only voter. */
  takeAll(): readonly ReadRequest[] {
    const all = this.#waiting;
    this.#confirmed += all.length;
    this.#waiting = [];
    return all;
  }

  isFull(): boolean {
    return this.#waiting.length >= pendingReadsMax;
  }

  /** Adds a read. The leader itself confirms it at once. */
  add(request: ReadRequest, self: MemberId): void {
    this.#waiting.push(request);
    this.#acks.set(self, this.#newest);
  }

  /** Returns the context of a heartbeat: the number of the newest read, or nothing if no read is waiting. */
  heartbeatContext(): Uint8Array {
    return this.#waiting.length === 0 ? emptyBytes : encodeReadContext(this.#newest);
  }

  /**
   * Handles the response to a heartbeat.
   *
   * @returns the newly confirmed reads, in their order.
   */
  onAck(from: MemberId, context: Uint8Array, tracker: Tracker): readonly ReadRequest[] {
    const position = decodeReadContext(context);
    // Ignore unknown numbers.
    if (position === 0 || position > this.#newest) return [];
    this.#acks.set(from, Math.max(position, this.#acks.get(from) ?? 0));
    // Without voters, the quorum position is infinite.
    const confirmed = Math.min(tracker.quorumPosition(this.#acks), this.#newest);
    if (confirmed <= this.#confirmed) return [];
    const count = confirmed - this.#confirmed;
    this.#confirmed = confirmed;
    return this.#waiting.splice(0, count);
  }
}

/** Encodes the number of a read for a heartbeat. */
export function encodeReadContext(position: number): Uint8Array {
  const context = new Uint8Array(8);
  let rest = position;
  for (let i = 0; rest > 0; i++) {
    context[i] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return context;
}

/** Decodes the number in the response to a heartbeat. Returns 0 if there is none. */
export function decodeReadContext(context: Uint8Array): number {
  if (context.length !== 8) return 0;
  let position = 0;
  for (let i = 7; i >= 0; i--) position = position * 256 + (context[i] as number);
  return position;
}
