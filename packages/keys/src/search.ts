/** Searches the old revisions of a cluster with a watch that starts in the past. */
import type { MemberHealth } from "@quorate/api";
import { type Client, CompactedError, type WatchBatch, type WatchEvent, type WatchRequest } from "@quorate/client";
import { readHead } from "./ranges.ts";

/** A member does not answer a progress request while the watch catches up, so the search asks repeatedly. */
const progressMs = 100;

export interface SearchOptions {
  readonly first: number;
  readonly last: number;
  /** After this time without an event, the search asks whether its member is still at work. */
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

/** etcd reads 10,000 revisions a second for a watch, also those that a filter drops. This allows for a fifth of that. */
const etcdMsPerRevision = 0.5;
const etcdSilenceMsMax = 60_000;

export interface SilentSearch {
  /** What the cluster says about the member of the watch. Undefined if it says nothing, like etcd. */
  readonly member: Pick<MemberHealth, "isForeign" | "state"> | undefined;
  readonly silentMs: number;
  /** The revisions that the member may be reading without sending an event. */
  readonly filteredRevisions: number;
}

/**
 * Tells whether a silent search goes on, in a cluster that has just answered a read.
 *
 * Suppose that a busy member reads 100,000 puts before it finds the deletion that the search wants. It sends nothing
 * meanwhile. A member of Quorate confirms the end of each search, so the search waits while that member is healthy. An old
 * etcd and etcd's gRPC proxy never confirm it, so the wait for etcd follows from the work that is left.
 */
export function mayStaySilent({ member, silentMs, filteredRevisions }: SilentSearch): boolean {
  if (member?.isForeign === false) return member.state === "healthy" || member.state === "catching-up";
  return silentMs < Math.min(etcdSilenceMsMax, filteredRevisions * etcdMsPerRevision);
}

/** Never rejects. @param memberId of the member that has the watch. */
async function isAtWork(
  client: Client,
  { key }: WatchRequest,
  memberId: bigint | undefined,
  facts: Omit<SilentSearch, "member">,
  signal: AbortSignal,
): Promise<boolean> {
  if (memberId === undefined) return false;
  const [head, cluster] = await Promise.allSettled([readHead(client, signal, key), client.clusterStatus({ signal })]);
  const member = cluster.status === "fulfilled" ? cluster.value.members.find(({ id }) => id === memberId) : undefined;
  return head.status === "fulfilled" && mayStaySilent({ ...facts, member });
}

export async function searchRange(client: Client, request: WatchRequest, options: SearchOptions): Promise<SearchEnd> {
  const { first, last, silenceMs, onEvents, isLastBatch, signal } = options;
  if (first > last) return { first, isComplete: true };
  signal?.throwIfAborted();
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  const { time } = client;
  let memberId: bigint | undefined;
  let reached = first;
  const awaitEvent = (silentMs: number): ReturnType<typeof time.later> => {
    const timer = time.later(silenceMs, () => {
      const facts = { silentMs, filteredRevisions: (request.filters?.length ?? 0) > 0 ? last - reached : 0 };
      isAtWork(client, request, memberId, facts, stop.signal).then((goesOn) => {
        if (silence !== timer || stop.signal.aborted) return;
        if (goesOn) silence = awaitEvent(silentMs + silenceMs);
        else abort();
      }, abort);
    });
    return timer;
  };
  let silence = awaitEvent(silenceMs);
  const asking = time.every(progressMs, () => client.requestProgress());
  signal?.addEventListener("abort", abort);
  let compactRevision: number | undefined;
  try {
    const watch = client.watch({ ...request, startRevision: first }, { signal: stop.signal, announcesStarts: true });
    for await (const batch of watch) {
      memberId = batch.header.memberId;
      if (batch.isStart === true) continue;
      const newest = batch.events.at(-1)?.kv.modRevision;
      if (newest !== undefined) {
        onEvents(batch.events);
        silence.cancel();
        reached = newest;
        silence = awaitEvent(silenceMs);
      }
      if ((newest ?? batch.header.revision) >= last || (await isLastBatch?.(batch)) === true)
        return { first, isComplete: true };
    }
  } catch (error) {
    if (error instanceof CompactedError) compactRevision = error.compactRevision;
    else if (!stop.signal.aborted || signal?.aborted === true) throw error;
  } finally {
    abort();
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
