// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { invariant, type LogIndex } from "@quorate/base";

/**
 * The unacknowledged append messages to one member, in a ring buffer. Their number and their total size have limits.
 */
export class Inflights {
  /** Number of messages. */
  count = 0;
  /** Size of the data in their entries. */
  bytes = 0;
  readonly #countMax: number;
  readonly #bytesMax: number;
  /** Last index and size of each message. Both arrays grow up to `countMax` slots. */
  #indexes: number[] = [];
  #sizes: number[] = [];
  #start = 0;

  /** @param bytesMax no more messages are allowed after this size is reached. The last one may exceed it. */
  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  /** Tells whether the sender must wait for an acknowledgement. */
  isFull(): boolean {
    return this.count === this.#countMax || this.bytes >= this.#bytesMax;
  }

  /** Adds a message whose last entry is `index`. Indexes must increase. */
  add(index: LogIndex, bytes: number): void {
    invariant(!this.isFull(), "a message was sent through a full window", () => ({ index, count: this.count }));
    if (this.count === this.#indexes.length) this.#grow();
    let slot = this.#start + this.count;
    if (slot >= this.#indexes.length) slot -= this.#indexes.length;
    this.#indexes[slot] = index;
    this.#sizes[slot] = bytes;
    this.count += 1;
    this.bytes += bytes;
  }

  /** Removes all messages whose last entry is at most `index`. */
  freeUpTo(index: LogIndex): void {
    const slots = this.#indexes.length;
    while (this.count > 0 && (this.#indexes[this.#start] as number) <= index) {
      this.bytes -= this.#sizes[this.#start] as number;
      this.count -= 1;
      this.#start = this.#start + 1 === slots ? 0 : this.#start + 1;
    }
  }

  reset(): void {
    this.count = 0;
    this.bytes = 0;
    this.#start = 0;
  }

  /** Doubles the full ring buffer. */
  #grow(): void {
    const slots = this.#indexes.length;
    const length = Math.min(Math.max(1, slots * 2), this.#countMax);
    const indexes = this.#indexes.slice(this.#start).concat(this.#indexes.slice(0, this.#start));
    const sizes = this.#sizes.slice(this.#start).concat(this.#sizes.slice(0, this.#start));
    while (indexes.length < length) {
      indexes.push(0);
      sizes.push(0);
    }
    this.#indexes = indexes;
    this.#sizes = sizes;
    this.#start = 0;
  }
}
