/**
 * Limits the memory for responses that wait: those that clients have not read yet, on any connection, and large ones
 * that are still being built, or received from another server.
 *
 * A small request can cause a large response, and an unread response occupies memory. So when the responses reach the
 * limit of their budget:
 *
 * - reads wait for memory (`AnswerReservation`), with fair queuing among the connections;
 * - clients that do not read lose their responses (`SlowReaders`).
 *
 * The response of a write cannot wait, so it has no reservation. Only such *unreserved* responses are dropped while the
 * budget is full, and only because of each other: large ones when they have twice the reserve of the pool, and small
 * ones at three times.
 *
 * Many watchers can wait for the same event. Such a part counts once in the budget, and in full for each connection.
 *
 * A connection that holds little neither waits nor loses its responses. It borrows from another such reserve.
 */
import {
  type AnswerReservation,
  type ResponseLimiter,
  type CallPeer,
  type Clock,
  invariant,
  type MemoryPool,
  SharedMemoryBudget,
} from "@quorate/base";
import { copiedBytesMax } from "../h2/output.ts";
import type { Http2Stream } from "../h2/stream.ts";
import { totalBytes } from "../parts.ts";

/** Larger responses are dropped first. */
export const smallAnswerBytes: number = 64 * 1024;

/** A call with a response of this size would need as much memory to wait, or to report an error. */
const tinyAnswerBytes = 512;
/** See `preferNewest`. */
const newestFirstMs = 1000;

/** One connection can borrow this part of what the others have left of the reserve. */
const borrowedPart = 1 / 4;
/**
 * The part of the budget for responses that are built at the same time, next to the exempt one. Half a response is of no
 * use to its client, so further ones wait for their turn.
 */
const buildingPart = 1 / 4;

class Reservation implements AnswerReservation {
  readonly #memory: GrpcResponseLimiter;
  readonly resume: () => void;
  readonly peer: CallPeer | undefined;
  bytes = 0;
  waits = false;
  hasWaited = false;
  /** What the response needs when it continues. It reserves nothing while it waits. */
  wantedBytes = 0;
  expectedBytes = 0;

  constructor(memory: GrpcResponseLimiter, resume: () => void, peer?: CallPeer) {
    this.peer = peer;
    this.#memory = memory;
    this.resume = resume;
  }

  grow(bytes: number, expectedBytes = 0): boolean {
    this.expectedBytes = expectedBytes;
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
  readonly peer: CallPeer;
}

export class GrpcResponseLimiter implements ResponseLimiter {
  /** Called at most once per second, for the log. */
  onDropped: ((dropped: DroppedAnswers) => void) | undefined = undefined;
  /** All responses, unread or being built, by connection. */
  readonly shares: SharedMemoryBudget;
  readonly #reserve: SharedMemoryBudget;
  readonly #clock: Clock;
  /** By connection, in the order in which they continue. */
  readonly #reservations: Map<CallPeer | undefined, Set<Reservation>> = new Map();
  readonly #unreserved: Map<object, number> = new Map();
  #unreservedBytes = 0;
  readonly #onBytesPassed: ((bytes: number) => void) | undefined;
  /**
   * For each large part that waits, the number of streams that send it. A `Map` would keep the parts that it has had until
   * the next full collection (see `IntegerMap`).
   */
  readonly #senders: WeakMap<Uint8Array, number> = new WeakMap();
  #savedBytes = 0;
  #newestFirstUntilMs = 0;
  /**
   * The one response that may exceed the limit until it is complete. Without it, all responses could wait for each
   * other.
   */
  #exempt: Reservation | undefined = undefined;
  #madeBytes = 0;
  #unreadBytes = 0;
  #waking = false;
  #dropped: DroppedAnswers | undefined = undefined;

  constructor(clock: Clock, pool: MemoryPool, onBytesPassed?: (bytes: number) => void) {
    this.#clock = clock;
    this.#onBytesPassed = onBytesPassed;
    this.shares = pool.responses;
    this.#reserve = new SharedMemoryBudget(pool.reserveBytes);
  }

  /** Number of bytes that clients have not read yet. */
  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  /** How many more bytes would be unread if the streams shared no parts. */
  get savedBytes(): number {
    return this.#savedBytes;
  }

  get isFull(): boolean {
    return this.shares.bytes >= this.shares.bytesMax;
  }

  /** Tells whether a read waits because the budget is full. */
  get isHoldingBack(): boolean {
    if (!this.isFull) return false;
    for (const ofPeer of this.#reservations.values()) for (const { waits } of ofPeer) if (waits) return true;
    return false;
  }

  /** Counts bytes that start to wait in a stream. `change` is negative when they were sent or dropped. */
  onUnread(change: number, peer?: CallPeer): void {
    this.#count(change, peer);
    this.#unreadBytes += change;
    if (change < 0) this.wakeLater();
  }

  /** Counts a part that begins (1) or ends (-1) to wait in a stream. */
  onLargePart(part: Uint8Array, change: 1 | -1, peer: CallPeer): void {
    const before = this.#senders.get(part) ?? 0;
    const senders = before + change;
    if (senders === 0) this.#senders.delete(part);
    else this.#senders.set(part, senders);
    const bytes = change * part.length;
    this.onUnread(bytes, peer);
    if (senders === 0) this.#onBytesPassed?.(part.length);
    if (before === 0 || senders === 0) return;
    this.#savedBytes += bytes;
    this.#unreadBytes -= bytes;
    this.shares.add(-bytes);
  }

  holds(message: readonly Uint8Array[]): boolean {
    return message.every((part) => part.length <= copiedBytesMax || this.#senders.has(part));
  }

  /** Returns a fraction of the size of waiting parts: each counts divided by the number of streams that send it. */
  ownShareOf(parts: readonly Uint8Array[]): number {
    const ownBytes = parts.reduce((sum, part) => sum + part.length / (this.#senders.get(part) ?? 1), 0);
    return ownBytes === 0 ? 1 : ownBytes / totalBytes(parts);
  }

  /** Reads may use a part of the room for unreserved responses, so that they need not wait for a large range. */
  needsReservation(bytes: number): boolean {
    return bytes > tinyAnswerBytes && this.#unreservedBytes + bytes > this.#reserve.bytesMax / 2;
  }

  /** Tells whether an unreserved response that cannot be sent immediately must be dropped. If not, send it now. */
  mustDrop(bytes: number, peer?: CallPeer): boolean {
    if (bytes <= tinyAnswerBytes || !this.isFull) return false;
    const reserves = bytes > smallAnswerBytes ? 2 : 3;
    return this.#unreservedBytes >= reserves * this.#reserve.bytesMax && !this.#borrows(bytes, peer);
  }

  /** Counts a response until its stream closes. A huge one counts only as the reserve, so that it displaces no others. */
  addUnreserved(stream: object, bytes: number): void {
    const counted = Math.min(bytes, this.#reserve.bytesMax);
    this.#unreserved.set(stream, counted);
    this.#unreservedBytes += counted;
  }

  onStreamClosed(stream: object): void {
    if (this.#unreservedBytes === 0) return;
    this.#unreservedBytes -= this.#unreserved.get(stream) ?? 0;
    this.#unreserved.delete(stream);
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
    const left = this.#reserve.bytesMax - this.#reserve.bytes + borrowed;
    if (peer === undefined || needed > left * borrowedPart) return false;
    this.#reserve.add(needed - borrowed, peer);
    return true;
  }

  /** @param resume continues a response that had to wait. */
  open(resume: () => void, peer?: CallPeer): Reservation {
    const reservation = new Reservation(this, resume, peer);
    this.#reservations.getOrInsertComputed(peer, () => new Set()).add(reservation);
    return reservation;
  }

  /**
   * Reserves memory for a response that the server receives, to pass it on.
   *
   * @param resume called once, in a later turn, if the response must wait. Then its memory is reserved.
   */
  reserve(bytes: number, resume: () => void): Reservation {
    const reservation = this.open(resume);
    reservation.wantedBytes = bytes;
    reservation.waits = !this.#mayGrow(reservation);
    if (!reservation.waits) this.#addWanted(reservation);
    else if (this.isFull) this.shares.reportFull();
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
    if (reservation.waits && this.isFull) this.shares.reportFull();
    return !reservation.waits;
  }

  wait(reservation: Reservation): void {
    this.#countMade(-reservation.bytes, reservation);
    reservation.wantedBytes = reservation.bytes;
    reservation.bytes = 0;
    if (this.#exempt !== reservation) return;
    this.#exempt = undefined;
    this.wakeLater();
  }

  close(reservation: Reservation): void {
    const { peer } = reservation;
    const ofPeer = this.#reservations.get(peer);
    if (ofPeer?.delete(reservation) !== true) return;
    // A connection that has had its turn goes to the end of the queue.
    if (reservation.hasWaited || ofPeer.size === 0) this.#reservations.delete(peer);
    if (ofPeer.size > 0) this.#reservations.set(peer, ofPeer);
    reservation.waits = false;
    if (this.#exempt === reservation) this.#exempt = undefined;
    this.#countMade(-reservation.bytes, reservation);
    this.wakeLater();
  }

  #mayGrow(reservation: Reservation): boolean {
    if (this.#hasRoom(reservation)) return true;
    // The first slices of a crowd of large lists would take the whole reserve, and then wait.
    const isSmall = reservation.expectedBytes <= this.#reserve.bytesMax * borrowedPart;
    return isSmall && this.#borrows(reservation.wantedBytes, reservation.peer);
  }

  #hasRoom(reservation: Reservation): boolean {
    if (reservation === this.#exempt) return true;
    this.shares.makeRoom(1);
    const { bytes, bytesMax } = this.shares;
    const buildingBytes = this.#madeBytes - (this.#exempt?.bytes ?? 0);
    if (bytes < bytesMax && buildingBytes < bytesMax * buildingPart) return true;
    if (reservation.wantedBytes > 0 || this.#unreadBytes >= bytesMax * (1 - buildingPart)) return false;
    this.#exempt ??= reservation;
    return this.#exempt === reservation;
  }

  /** Lets waiting responses continue if there is room. Call this regularly, because other budgets can free it too. */
  wakeLater(): void {
    if (this.#waking || this.#reservations.size === 0) return;
    this.#waking = true;
    this.#clock.nextTurn(() => this.#wake());
  }

  #wake(): void {
    this.#waking = false;
    const isNewestFirst = this.#clock.nowMs() < this.#newestFirstUntilMs;
    const connections = [...this.#reservations.values()];
    for (const ofPeer of isNewestFirst ? connections.reverse() : connections) {
      for (const reservation of isNewestFirst ? [...ofPeer].reverse() : ofPeer) {
        if (!reservation.waits) continue;
        if (this.#mayGrow(reservation)) this.#resume(reservation);
        else if (this.#unreadBytes >= this.shares.bytesMax) break;
      }
    }
  }

  #resume(reservation: Reservation): void {
    reservation.waits = false;
    reservation.hasWaited = true;
    this.#addWanted(reservation);
    reservation.resume();
  }

  /**
   * Reverses the queue for a moment (adaptive LIFO), after a client has not read its response. A crowd of such clients
   * would otherwise delay a new one by some seconds each.
   */
  preferNewest(): void {
    this.#newestFirstUntilMs = this.#clock.nowMs() + newestFirstMs;
  }

  /** Counts a response that `peer` does not get completely. All responses of a closed connection count as one. */
  onDrop(peer: CallPeer, bytes: number): void {
    this.preferNewest();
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
   * @param leaving the parts that have left their streams, but are not written yet.
   * @throws InvariantError if a counter is wrong.
   */
  verify(streams: readonly Http2Stream[], leaving: readonly Uint8Array[]): void {
    const parts = streams.flatMap(({ pending }) => pending).concat(leaving);
    const large = new Set(parts.filter(({ length }) => length > copiedBytesMax));
    const unread = totalBytes([...large, ...parts.filter((part) => !large.has(part))]);
    const unreserved = streams.reduce((sum, stream) => sum + (this.#unreserved.get(stream) ?? 0), 0);
    let made = 0;
    for (const ofPeer of this.#reservations.values()) for (const { bytes } of ofPeer) made += bytes;
    const details = (): Record<string, number> => ({
      unread,
      countedUnread: this.#unreadBytes,
      made,
      countedMade: this.#madeBytes,
    });
    invariant(unread === this.#unreadBytes, "wrong counter of unread responses", details);
    invariant(unreserved === this.#unreservedBytes, "wrong counter of unreserved responses", details);
    invariant(made === this.#madeBytes, "wrong counter of responses under construction", details);
    invariant(unread + made === this.shares.bytes, "wrong counter of responses by connection", details);
    const heldBytes = this.shares.bytes + this.#savedBytes;
    invariant(this.#reserve.bytes <= heldBytes, "connections have borrowed more than they hold", details);
  }
}
