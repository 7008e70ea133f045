import type { Http2Stream } from "../h2/stream.ts";
import { smallAnswerBytes } from "./answer-memory.ts";

/** Minimum number of bytes that a client must read between `checksMax` checks. There is one check each second. */
const readBytesMin = 64 * 1024;
const checksMax = 2;
/** The same for a whole connection. Its progress is only visible when a write of up to 256 KiB is complete. */
const clientChecksMax = 6;
/**
 * If the limit is exceeded for more checks than this, one slow connection is closed: the one with the most unread
 * responses.
 */
const fullChecksMax = 15;
/** A client is slow if it would need more checks than this for its responses. */
const readingChecksMax = 600;
/** The speed of a client is measured for at most this number of checks. */
const speedChecksMax = 30;

/** A connection, as far as this file needs it. */
export interface ReadingClient {
  readonly streams: { values(): Iterable<Http2Stream> };
  /** Bytes of all its responses that are not sent yet. */
  readonly waitingBytes: number;
  /** Number of bytes that the kernel has accepted so far. */
  readonly sentBytes: number;
}

/** Unsent bytes of a stream, and the number of checks in which the client has read too little. */
interface WatchedStream {
  pendingBytes: number;
  /** `ReadingClient.sentBytes` at the same check. */
  readonly sentBytes: number;
  checks: number;
}

/** A queued stream has an open window. It only waits for its share of the connection, so the progress of that counts. */
function hasProgressed({ pendingBytes, queued }: Http2Stream, sentBytes: number, last: WatchedStream): boolean {
  return last.pendingBytes - pendingBytes >= readBytesMin || (queued && sentBytes - last.sentBytes >= readBytesMin);
}

interface WatchedClient {
  readonly sentBytes: number;
  /** Number of successive checks without progress. */
  readonly checks: number;
  /** Where the measurement of its speed began. */
  readonly first: { readonly sentBytes: number; readonly waitingBytes: number; readonly check: number };
}

/**
 * While unread responses need more than `bytesMax`, finds the clients that keep them in memory:
 *
 * - streams whose client reads almost nothing for two seconds;
 * - connections whose client reads almost nothing for six seconds;
 * - after 15 s above the limit, each second one connection whose client is slow.
 */
export class SlowReaders {
  readonly #bytesMax: number;
  #streams: Map<Http2Stream, WatchedStream> = new Map();
  #clients: Map<ReadingClient, WatchedClient> = new Map();
  /** The number of successive checks that found the limit exceeded. */
  #fullChecks = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the streams whose clients do not read. Call this once per second.
   *
   * @param unreadBytes the unread responses of all streams.
   * @param clients all connections of the server.
   */
  streams(unreadBytes: number, clients: Iterable<ReadingClient>): Http2Stream[] {
    const before = this.#streams;
    this.#streams = new Map();
    const stalled: Http2Stream[] = [];
    if (unreadBytes < this.#bytesMax) return stalled;
    for (const { streams, sentBytes } of clients) {
      for (const stream of streams.values()) {
        const { pendingBytes } = stream;
        if (pendingBytes <= smallAnswerBytes) continue;
        const last = before.get(stream);
        if (last === undefined || hasProgressed(stream, sentBytes, last)) {
          this.#streams.set(stream, { pendingBytes, sentBytes, checks: 0 });
          continue;
        }
        last.checks += 1;
        if (last.checks < checksMax) this.#streams.set(stream, last);
        else stalled.push(stream);
      }
    }
    return stalled;
  }

  /** Returns the connections to close. Each of their responses may be small. Call this once per second. */
  clients<Client extends ReadingClient>(clients: Iterable<Client>): Client[] {
    const before = this.#clients;
    this.#clients = new Map();
    const large: Client[] = [];
    let waiting = 0;
    for (const client of clients) {
      waiting += client.waitingBytes;
      if (client.waitingBytes > smallAnswerBytes) large.push(client);
    }
    this.#fullChecks = waiting < this.#bytesMax ? 0 : this.#fullChecks + 1;
    if (this.#fullChecks === 0) return [];
    const slowest = this.#fullChecks > fullChecksMax ? this.#slowest(large, before) : undefined;
    return large.filter((client) => {
      const watched = this.#watch(client, before.get(client));
      this.#clients.set(client, watched);
      return client === slowest || watched.checks >= clientChecksMax;
    });
  }

  #watch({ sentBytes, waitingBytes }: ReadingClient, last: WatchedClient | undefined): WatchedClient {
    // A client that gets much more data than before has not had the time to read it.
    const isMeasured =
      last !== undefined &&
      this.#fullChecks - last.first.check < speedChecksMax &&
      waitingBytes <= 2 * last.first.waitingBytes;
    const first = isMeasured ? last.first : { sentBytes, waitingBytes, check: this.#fullChecks };
    const isReading = last === undefined || sentBytes - last.sentBytes >= readBytesMin;
    return isReading ? { sentBytes, checks: 0, first } : { ...last, checks: last.checks + 1 };
  }

  /**
   * A client that reads just enough must not keep the memory for ever. Returns the slow client with the most unread
   * responses, if slow clients have much of the memory.
   */
  #slowest<Client extends ReadingClient>(
    large: readonly Client[],
    before: ReadonlyMap<ReadingClient, WatchedClient>,
  ): Client | undefined {
    const slow = large.filter((client) => this.#isSlow(client, before.get(client)?.first));
    const slowBytes = slow.reduce((sum, { waitingBytes }) => sum + waitingBytes, 0);
    slow.sort((a, b) => b.waitingBytes - a.waitingBytes);
    return slowBytes >= this.#bytesMax / 2 ? slow[0] : undefined;
  }

  #isSlow(client: ReadingClient, first: WatchedClient["first"] | undefined): boolean {
    if (first === undefined || client.waitingBytes > 2 * first.waitingBytes) return false;
    const checks = this.#fullChecks - first.check;
    return (
      checks >= clientChecksMax &&
      (client.sentBytes - first.sentBytes) / checks < client.waitingBytes / readingChecksMax
    );
  }
}
