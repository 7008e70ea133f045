import { Dialer, type DialSettings } from "../dialing/dialer.ts";
import type { PeerBinaryAnswer } from "../host.ts";

/** After this time, another member may already be the leader. The next dial gets longer. */
const dialTimeoutMs = 1000;

/** A leader of etcd takes no batches, so each connection renews one lease per round trip. */
const connectionsMax = 32;

/** The response can contain all keys of a lease. */
const answerBytesMax = 16 * 1024 * 1024;

/**
 * Sends requests about leases to the leader. It reuses connections, because clients renew their leases all the time.
 */
export class LeaseQueries {
  readonly #dialer: Dialer;

  constructor(dial: DialSettings) {
    this.#dialer = new Dialer({ ...dial, dialTimeoutMs, connectionsMax });
  }

  /** Returns the first response from any of `urls`. Rejects with the last error if there is none. */
  async ask(urls: readonly string[], path: string, body: Uint8Array, timeoutMs: number): Promise<PeerBinaryAnswer> {
    const headers = { "Content-Type": "application/protobuf" };
    let last: unknown = new Error("the leader has no peer URL");
    for (const url of urls) {
      try {
        const options = { headers, body, timeoutMs, answerBytesMax, repeatable: true };
        const answer = await this.#dialer.exchange(url, "POST", path, options);
        return { status: answer.status, body: answer.status === 200 ? answer.bytes : answer.body };
      } catch (error) {
        last = error;
      }
    }
    throw last;
  }
}
