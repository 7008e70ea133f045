/**
 * Takes memory back from clients that do not read their responses.
 *
 * A client may pause or read slowly for any time, as long as no other one needs the memory. If the pool is short, the
 * clients that *stall* may keep a part of it together. The largest lose their responses until the others fit.
 */
import type { CallPeer } from "@quorate/base";
import type { Http2Stream } from "../h2/stream.ts";
import { smallAnswerBytes } from "./response-limiter.ts";

/** A client stalls if it reads less than this during some checks. There is one check each second. */
const readBytesMin = 64 * 1024;
const streamChecksMax = 2;
/**
 * The same for a whole connection. Its progress is only visible when a write of up to 256 KiB is complete. A streaming
 * call gets as much time, because hundreds of watchers can share one link, and its end interrupts all its watches.
 */
const clientChecksMax = 6;
/** A client that reads just enough also stalls: if it would need more checks than this for its responses. */
const readingChecksMax = 600;
/** The speed of a client is measured for at least `clientChecksMax`, and at most this number of checks. */
const speedChecksMax = 30;

/** A connection, as far as this file needs it. */
export interface ReadingClient {
  readonly peer: CallPeer;
  /** Absent if the connection has only one response. */
  readonly streams?: { values(): Iterable<Http2Stream> };
  /** Bytes of all its responses that are not sent yet. */
  readonly waitingBytes: number;
  /** Number of bytes that the kernel has accepted so far. */
  readonly sentBytes: number;
  /** Returns the fraction of the unsent bytes of a stream, or of all streams, that other streams do not share. */
  ownShareOf?(stream?: Http2Stream): number;
  /** Resets a stream. Without one, it closes the connection. */
  dropUnread(stream?: Http2Stream): void;
}

/** A response that its client does not read. Without a stream, it stands for all responses of the connection. */
export interface StalledResponse {
  readonly client: ReadingClient;
  readonly stream?: Http2Stream;
  readonly bytes: number;
}

/** The counters at the last check that has found progress. */
interface Progress {
  readonly check: number;
  readonly waitingBytes: number;
  /** Those of the connection. */
  readonly sentBytes: number;
}

interface StreamProgress extends Progress {
  /** `waitingBytes` does not show the progress of a stream, because a watch fills it again. */
  readonly takenBytes: number;
}

interface WatchedClient {
  readonly last: Progress;
  /** Where the measurement of its speed began. */
  readonly first: Progress;
}

/** A queued stream has an open window. It only waits for its share of the connection, so the progress of that counts. */
function hasProgressed({ queued }: Http2Stream, now: StreamProgress, last: StreamProgress): boolean {
  return now.takenBytes - last.takenBytes >= readBytesMin || (queued && now.sentBytes - last.sentBytes >= readBytesMin);
}

function watchClient(now: Progress, before: WatchedClient | undefined): WatchedClient {
  if (before === undefined) return { last: now, first: now };
  const { last, first } = before;
  // A client that gets much more data than before has not had the time to read it.
  const isMeasured = now.check - first.check < speedChecksMax && now.waitingBytes <= 2 * first.waitingBytes;
  return { last: now.sentBytes - last.sentBytes >= readBytesMin ? now : last, first: isMeasured ? first : now };
}

function isStalling(now: Progress, { last, first }: WatchedClient): boolean {
  if (now.check - last.check >= clientChecksMax) return true;
  const checks = now.check - first.check;
  return checks >= clientChecksMax && (now.sentBytes - first.sentBytes) / checks < now.waitingBytes / readingChecksMax;
}

/** Returns the largest responses, so that the others have at most `keptBytes`. */
function largestOf(stalled: readonly StalledResponse[], keptBytes: number): StalledResponse[] {
  let excess = stalled.reduce((sum, { bytes }) => sum + bytes, 0) - keptBytes;
  const largest: StalledResponse[] = [];
  for (const one of stalled.toSorted((a, b) => b.bytes - a.bytes)) {
    if (excess <= 0) break;
    largest.push(one);
    excess -= one.bytes;
  }
  return largest;
}

export class SlowReaders {
  #streams: Map<Http2Stream, StreamProgress> = new Map();
  #clients: Map<ReadingClient, WatchedClient> = new Map();
  #stalled: StalledResponse[] = [];
  #check = 0;

  /**
   * Finds the clients that stall. Call this once per second.
   *
   * @returns the bytes that wait for all clients, without the largest response. That one may have any size.
   */
  check(clients: Iterable<ReadingClient>): number {
    const [streamsBefore, clientsBefore] = [this.#streams, this.#clients];
    this.#streams = new Map();
    this.#clients = new Map();
    this.#stalled = [];
    const check = ++this.#check;
    let allBytes = 0;
    let largestBytes = 0;
    for (const client of clients) {
      const { streams, waitingBytes } = client;
      allBytes += waitingBytes;
      if (waitingBytes <= smallAnswerBytes) continue;
      const now = { check, waitingBytes, sentBytes: client.sentBytes };
      if (streams === undefined) largestBytes = Math.max(largestBytes, waitingBytes);
      let restBytes = waitingBytes;
      for (const stream of streams?.values() ?? []) {
        const bytes = stream.pendingOffset + stream.pendingBytes;
        if (bytes <= smallAnswerBytes) continue;
        largestBytes = Math.max(largestBytes, bytes);
        if (!this.#isStreamStalling(stream, now, streamsBefore.get(stream))) continue;
        this.#stalled.push({ client, stream, bytes });
        restBytes -= bytes;
      }
      const watched = watchClient(now, clientsBefore.get(client));
      this.#clients.set(client, watched);
      if (restBytes > smallAnswerBytes && isStalling(now, watched)) this.#stalled.push({ client, bytes: restBytes });
    }
    return allBytes - largestBytes;
  }

  #isStreamStalling(stream: Http2Stream, client: Progress, before: StreamProgress | undefined): boolean {
    const now = { ...client, takenBytes: stream.takenBytes };
    const last = before === undefined || hasProgressed(stream, now, before) ? now : before;
    this.#streams.set(stream, last);
    return now.check - last.check >= (stream.isStream ? clientChecksMax : streamChecksMax);
  }

  /** Returns what must be dropped after the last check, so that the clients that stall keep at most `keptBytes`. */
  toDrop(keptBytes: number): StalledResponse[] {
    if (keptBytes === Number.POSITIVE_INFINITY) return [];
    const own = this.#stalled.map((one) => ({
      ...one,
      bytes: Math.ceil(one.bytes * (one.client.ownShareOf?.(one.stream) ?? 1)),
    }));
    return largestOf(own, keptBytes);
  }
}
