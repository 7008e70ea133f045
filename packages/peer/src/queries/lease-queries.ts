import { rpcFailureText } from "@quorate/base";
import { Dialer, type DialSettings, type HttpAnswer } from "../dialing/dialer.ts";
import type { PeerBinaryAnswer } from "../host.ts";
import { askAt } from "./ask.ts";
import { raceUrls } from "./url-race.ts";

/** After this time, another member may already be the leader. The next dial gets longer. */
const dialTimeoutMs = 1000;

/** A leader of etcd takes no batches, so each connection renews one lease per round trip. */
const connectionsMax = 32;

/** The response can contain all keys of a lease. */
const answerBytesMax = 16 * 1024 * 1024;

/** A follower refuses a renewal, and a waiting machine lacks its path. Only batches are unknown to a leader of etcd. */
const isFromLeader = (path: string, { status, body }: HttpAnswer): boolean =>
  status === 200 || (status === 404 && (path === "/leases/batch" || body.startsWith("lease not found")));

/**
 * Sends requests about leases to the leader. It reuses connections, because clients renew their leases all the time.
 */
export class LeaseQueries {
  readonly #dialer: Dialer;
  readonly #last: { winner?: string } = {};

  constructor(dial: DialSettings) {
    this.#dialer = new Dialer({ ...dial, dialTimeoutMs, connectionsMax });
  }

  /** Prefers the leader's response to that of another server at one of `urls`. Rejects if there is none. */
  async ask(urls: readonly string[], path: string, body: Uint8Array, timeoutMs: number): Promise<PeerBinaryAnswer> {
    const headers = { "Content-Type": "application/protobuf" };
    const question = { method: "POST", path, headers, body, answerBytesMax };
    const result = await raceUrls(urls, {
      last: this.#last,
      timeoutMs,
      send: (url, leftMs) => askAt(url, question, { timeoutMs: leftMs, kept: this.#dialer }),
      isDoubtful: (answer) => !isFromLeader(path, answer),
    });
    if (result.kind !== "answer") throw new Error(`${urls.join()}: ${rpcFailureText(result)}`);
    const answer = result.value;
    return { status: answer.status, body: answer.status === 200 ? answer.bytes : answer.body };
  }
}
