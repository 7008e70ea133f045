/**
 * Limits the memory for responses that wait: those that clients have not read yet, on any connection, and large ones
 * that are still being built, or received from another server.
 *
 * A small request can cause a large response, and an unread response occupies memory. So when unread responses reach
 * `bytesMax`:
 *
 * - a response that is built in slices waits before its next slice (`AnswerReservation`);
 * - streams and connections whose clients do not read are closed (`SlowReaders`);
 * - at twice the limit, large responses are dropped, and the client gets an error. At three times the limit, small ones
 *   are dropped too.
 *
 * A connection that holds little neither waits nor loses its responses. It borrows from a reserve of another `bytesMax`.
 * Of the others, the one that holds least continues first.
 *
 * Responses that can be sent at once are never dropped. They are lost only if the connection is closed.
 */
import {
  type AnswerReservation,
  type Answers,
  type CallPeer,
  type Clock,
  invariant,
  SharedAccount,
} from "@quorate/base";
import type { Http2Stream } from "../h2/stream.ts";
import type { Peer } from "./peer.ts";

/** Larger responses are dropped first. */
export const smallAnswerBytes: number = 64 * 1024;

/** One connection can borrow this part of what the others have left of the reserve. */
const borrowedPart = 1 / 4;

class Reservation implements AnswerReservation {
  readonly #memory: AnswerMemory;
  readonly resume: () => void;
  readonly peer: CallPeer | undefined;
  bytes = 0;
  waits = false;
  /** What the response needs when it continues. It reserves nothing while it waits. */
  wantedBytes = 0;

  constructor(memory: AnswerMemory, resume: () => void, peer?: CallPeer) {
    this.peer = peer;
    this.#memory = memory;
    this.resume = resume;
  }

  grow(bytes: number): boolean {
    return this.#memory.grow(this, bytes);
  }

  wait(): void {
    this.#memory.wait(this);
  }

  close(): void {
    this.#memory.close(this);
  }
}

/** Responses that were dropped since the last report. */
export interface DroppedAnswers {
  readonly answers: number;
  readonly bytes: number;
  /** The client of one of them. */
  readonly peer: Peer;
}

export class AnswerMemory implements Answers {
  /** Called at most once per second, for the log. */
  onDropped: ((dropped: DroppedAnswers) => void) | undefined = undefined;
  /** All responses, unread or being built, by connection. */
  readonly shares: SharedAccount;
  readonly #reserve: SharedAccount;
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #reservations: Set<Reservation> = new Set();
  /**
   * The one response that may exceed the limit until it is complete. Without it, all responses could wait for each
   * other.
   */
  #exempt: Reservation | undefined = undefined;
  #madeBytes = 0;
  #unreadBytes = 0;
  #waking = false;
  #dropped: DroppedAnswers | undefined = undefined;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
    this.shares = new SharedAccount(bytesMax);
    this.#reserve = new SharedAccount(bytesMax);
  }

  /** Number of bytes that clients have not read yet. */
  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  /** Number of bytes of the responses that are still being built. */
  get madeBytes(): number {
    return this.#madeBytes;
  }

  /** Counts bytes that start to wait in a stream. `change` is negative when they were sent or dropped. */
  onUnread(change: number, peer?: CallPeer): void {
    this.#count(change, peer);
    this.#unreadBytes += change;
    if (change < 0) this.#wakeLater();
  }

  /** Tells whether a response of `bytes` that cannot be sent immediately must be dropped. If not, send it now. */
  mustDrop(bytes: number, peer?: CallPeer): boolean {
    return this.#unreadBytes >= (bytes > smallAnswerBytes ? 2 : 3) * this.#bytesMax && !this.#borrows(bytes, peer);
  }

  #count(change: number, peer: CallPeer | undefined): void {
    this.shares.add(change, peer);
    if (this.#reserve.bytes === 0) return;
    this.#reserve.add(Math.min(0, this.shares.heldBy(peer) - this.#reserve.heldBy(peer)), peer);
  }

  #countMade(change: number, { peer }: Reservation): void {
    this.#madeBytes += change;
    this.#count(change, peer);
  }

  /** Lets the reserve cover all that a connection holds, and `bytes` that it adds now. @returns false if that is too much. */
  #borrows(bytes: number, peer: CallPeer | undefined): boolean {
    const needed = this.shares.heldBy(peer) + bytes;
    const borrowed = this.#reserve.heldBy(peer);
    if (peer === undefined || needed > (this.#bytesMax - this.#reserve.bytes + borrowed) * borrowedPart) return false;
    this.#reserve.add(needed - borrowed, peer);
    return true;
  }

  /** @param resume continues a response that had to wait. */
  open(resume: () => void, peer?: CallPeer): AnswerReservation {
    const reservation = new Reservation(this, resume, peer);
    this.#reservations.add(reservation);
    return reservation;
  }

  /**
   * Reserves memory for a response that the server receives, to pass it on.
   *
   * @param resume called once, in a later turn, if the response must wait. Then its memory is reserved.
   */
  reserve(bytes: number, resume: () => void): Reservation {
    const reservation = new Reservation(this, resume);
    this.#reservations.add(reservation);
    reservation.wantedBytes = bytes;
    reservation.waits = !this.#mayGrow(reservation);
    if (!reservation.waits) this.#addWanted(reservation);
    return reservation;
  }

  #addWanted(reservation: Reservation): void {
    reservation.bytes += reservation.wantedBytes;
    this.#countMade(reservation.wantedBytes, reservation);
    reservation.wantedBytes = 0;
  }

  grow(reservation: Reservation, bytes: number): boolean {
    reservation.bytes += bytes;
    this.#countMade(bytes, reservation);
    reservation.waits = !this.#mayGrow(reservation);
    if (reservation.waits) this.shares.onFull?.();
    return !reservation.waits;
  }

  wait(reservation: Reservation): void {
    this.#countMade(-reservation.bytes, reservation);
    reservation.wantedBytes = reservation.bytes;
    reservation.bytes = 0;
  }

  close(reservation: Reservation): void {
    if (!this.#reservations.delete(reservation)) return;
    reservation.waits = false;
    if (this.#exempt === reservation) this.#exempt = undefined;
    this.#countMade(-reservation.bytes, reservation);
    this.#wakeLater();
  }

  #mayGrow(reservation: Reservation): boolean {
    return this.#hasRoom(reservation) || this.#borrows(reservation.wantedBytes, reservation.peer);
  }

  #hasRoom(reservation: Reservation): boolean {
    if (this.#unreadBytes >= this.#bytesMax) return false;
    if (this.#unreadBytes + this.#madeBytes < this.#bytesMax) return true;
    if (reservation.wantedBytes > 0) return false;
    this.#exempt ??= reservation;
    return this.#exempt === reservation;
  }

  #wakeLater(): void {
    if (this.#waking || this.#reservations.size === 0) return;
    this.#waking = true;
    this.#clock.nextTurn(() => this.#wake());
  }

  /** Among equal holders, the newest response comes first. The clients of old ones often do not read, or have given up. */
  #wake(): void {
    this.#waking = false;
    if (this.#unreadBytes >= this.#bytesMax) return;
    const waiting = [...this.#reservations].filter(({ waits }) => waits).reverse();
    waiting.sort((a, b) => this.shares.heldBy(a.peer) - this.shares.heldBy(b.peer));
    for (const reservation of waiting) {
      if (!reservation.waits || !this.#mayGrow(reservation)) continue;
      reservation.waits = false;
      this.#addWanted(reservation);
      reservation.resume();
    }
  }

  /** Counts a response that `peer` does not get completely. All responses of a closed connection count as one. */
  onDrop(peer: Peer, bytes: number): void {
    const before = this.#dropped;
    this.#dropped = { answers: (before?.answers ?? 0) + 1, bytes: (before?.bytes ?? 0) + bytes, peer };
  }

  report(): void {
    if (this.#dropped !== undefined) this.onDropped?.(this.#dropped);
    this.#dropped = undefined;
  }

  /**
   * Checks the counters, for tests.
   *
   * @param streams all streams of the server.
   * @throws InvariantError if a counter is wrong.
   */
  verify(streams: Iterable<Http2Stream>): void {
    let unread = 0;
    for (const { pendingBytes } of streams) unread += pendingBytes;
    let made = 0;
    for (const { bytes } of this.#reservations) made += bytes;
    const details = (): Record<string, number> => ({
      unread,
      countedUnread: this.#unreadBytes,
      made,
      countedMade: this.#madeBytes,
    });
    invariant(unread === this.#unreadBytes, "wrong counter of unread responses", details);
    invariant(made === this.#madeBytes, "wrong counter of responses under construction", details);
    invariant(unread + made === this.shares.bytes, "wrong counter of responses by connection", details);
    invariant(this.#reserve.bytes <= this.shares.bytes, "connections have borrowed more than they hold", details);
  }
}
