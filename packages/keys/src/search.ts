/** Searches the old revisions of a cluster with a watch that starts in the past. */
import { type Client, CompactedError, type WatchBatch, type WatchEvent, type WatchRequest } from "@quorate/client";

/** A member does not answer a progress request while the watch catches up, so the search asks repeatedly. */
const progressMs = 100;

export interface SearchOptions {
  readonly first: number;
  readonly last: number;
  /** How long to wait for the next event. */
  readonly silenceMs: number;
  /** Receives the events in order. The last call may have events after `last`. */
  readonly onEvents: (events: readonly WatchEvent[]) => void;
  /** Another way to know that no event up to `last` follows a batch. */
  readonly isLastBatch?: (batch: WatchBatch) => Promise<boolean>;
  readonly signal?: AbortSignal | undefined;
}

export interface SearchEnd {
  /** No event is missing from this revision on. It is the compacted revision if that is above the wanted one. */
  readonly first: number;
  /** False if the member fell silent, and has not confirmed the end. Old versions of etcd cannot confirm it. */
  readonly isComplete: boolean;
}

export async function searchRange(client: Client, request: WatchRequest, options: SearchOptions): Promise<SearchEnd> {
  const { first, last, silenceMs, onEvents, isLastBatch, signal } = options;
  if (first > last) return { first, isComplete: true };
  signal?.throwIfAborted();
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  const { time } = client;
  let silence = time.later(silenceMs, abort);
  const asking = time.every(progressMs, () => client.requestProgress());
  signal?.addEventListener("abort", abort);
  let compactRevision: number | undefined;
  try {
    for await (const batch of client.watch({ ...request, startRevision: first }, { signal: stop.signal })) {
      const newest = batch.events.at(-1)?.kv.modRevision;
      if (newest !== undefined) {
        onEvents(batch.events);
        silence.cancel();
        silence = time.later(silenceMs, abort);
      }
      if ((newest ?? batch.header.revision) >= last || (await isLastBatch?.(batch)) === true)
        return { first, isComplete: true };
    }
  } catch (error) {
    if (error instanceof CompactedError) compactRevision = error.compactRevision;
    else if (!stop.signal.aborted || signal?.aborted === true) throw error;
  } finally {
    silence.cancel();
    asking.cancel();
    signal?.removeEventListener("abort", abort);
  }
  if (compactRevision === undefined) return { first, isComplete: false };
  return await searchRange(client, request, { ...options, first: compactRevision });
}

/** etcd's `watchBatchMaxRevs`. */
const etcdBatchRevisions = 1000;

/**
 * Older versions of etcd 3.4 and 3.5 cannot confirm the end of a search. But they send old events in batches of 1,000
 * revisions, so a shorter batch has all events up to the revision in its header.
 */
export function shortBatchRule(client: Client, last: number): (batch: WatchBatch) => Promise<boolean> {
  let status: ReturnType<Client["status"]> | undefined;
  return async ({ header, events }) => {
    if (header.revision < last || new Set(events.map(({ kv }) => kv.modRevision)).size >= etcdBatchRevisions)
      return false;
    const member = await (status ??= client.status()).catch(() => undefined);
    return member?.header?.memberId === header.memberId && /^3\.[45]\./.test(member.version);
  };
}
