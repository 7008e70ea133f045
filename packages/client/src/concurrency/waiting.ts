/** Reads and watches that outlast failures of members. */
import { FilterType } from "@quorate/api";
import type { Client } from "../client.ts";
import { isTemporary } from "../errors.ts";
import { realTime, sleep } from "../time.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import type { WatchEvent, WatchRequest } from "../watch/watcher.ts";

/** Pause after a failed read. */
const retryMs = 100;

/** Repeats a read until it succeeds or fails for good. So a client keeps its position in the queue during an outage. */
export async function retryRead<T>(read: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  for (;;) {
    try {
      return await read();
    } catch (error) {
      if (signal?.aborted === true || !isTemporary(error)) throw error;
    }
    await sleep(realTime, retryMs * (1 - Math.random() / 2), signal);
  }
}

/** Waits until one of the keys that existed at `revision` is deleted. May return earlier, like `untilEvent`. */
export async function untilDeleted(
  client: Client,
  keys: readonly Uint8Array[],
  revision: number,
  signal: AbortSignal,
): Promise<void> {
  const [key, ...others] = [...keys].sort((a, b) => Buffer.compare(a, b));
  if (key === undefined) return;
  const last = others.at(-1);
  const range = last === undefined ? { key } : { key, rangeEnd: Buffer.concat([last, Uint8Array.of(0)]) };
  const request = { ...range, startRevision: revision + 1, filters: [FilterType.NOPUT] };
  await untilEvent(client, request, signal, ({ kv }) => keys.some((one) => Buffer.compare(one, kv.key) === 0));
}

/**
 * Returns the first wanted event of a watch. Returns undefined if its history was compacted, or if a backup may have been
 * restored, which needs a new stream. So the caller must read again.
 */
export async function untilEvent(
  client: Client,
  request: WatchRequest,
  signal: AbortSignal,
  isWanted: (event: WatchEvent) => boolean = () => true,
): Promise<WatchEvent | undefined> {
  try {
    let starts = 0;
    for await (const { header, events, isStart } of client.watch(request, { signal, announcesStarts: true })) {
      const event = events.find(isWanted);
      if (event !== undefined) return event;
      const mayBeRestored = isStart === true && (++starts > 1 || header.revision + 1 < (request.startRevision ?? 0));
      if (!mayBeRestored) continue;
      // The pause is for a member that only lags.
      await sleep(realTime, retryMs, signal);
      break;
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
  return undefined;
}
