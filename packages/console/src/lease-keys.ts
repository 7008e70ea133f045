import type { LeaseId } from "@quorate/base";
import { isQueueKey } from "@quorate/client/queue-rules";

const keysMax = 10;

/** What the page shows of the keys of a lease. All names are base64. */
export class LeaseKeys {
  count = 0;
  readonly first: string[] = [];
  /** The locks that the lease holds or waits for. */
  readonly lockNames: Set<string> = new Set();
  readonly #lease: LeaseId;

  constructor(lease: LeaseId) {
    this.#lease = lease;
  }

  /** Takes the keys in order. */
  add(key: Uint8Array): this {
    if (++this.count <= keysMax) this.first.push(key.toBase64());
    if (isQueueKey({ key, lease: this.#lease })) this.lockNames.add(key.subarray(0, key.lastIndexOf(0x2f)).toBase64());
    return this;
  }
}
