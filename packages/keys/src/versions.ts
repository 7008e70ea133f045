/** Lists the versions of keys that a cluster still has, also those of deleted keys. */
import { decodeKeyValue, type KeyValue } from "@quorate/api";
import { compareBytes, Fifo, textOfBytes } from "@quorate/base";
import type { Client, WatchBatch, WatchEvent } from "@quorate/client";
import { againAfterCompaction, type RequestRange, readHead, readKeys, type ReadOptions } from "./ranges.ts";
import { searchRange } from "./search.ts";

/** One change of one key. For a deletion, `kv` has only `key` and `modRevision`. */
export type KeyVersion = Pick<WatchEvent, "type" | "kv">;

export interface KeyHistory {
  /** The newest revision first, and the keys of one revision in order. */
  readonly versions: readonly KeyVersion[];
  /** The revision of the cluster when the search began. No version is newer. */
  readonly revision: number;
  /** Of earlier changes, only the values that keys had at this revision are left. 0 if nothing is compacted. */
  readonly compactRevision: number;
  /** False if the member has not confirmed the end of the search. Then the newest changes may be missing. */
  readonly isComplete: boolean;
  /** The number of the oldest versions that were left out because of `bytesMax`. */
  readonly omitted: number;
}

/** `onProgress` counts revisions. */
export interface HistoryOptions extends ReadOptions {
  /** How long to wait for the next change. */
  readonly silenceMs: number;
  /** Limits the memory of the result. Default: 256 MiB. */
  readonly bytesMax?: number;
}

/** etcd's `watchBatchMaxRevs`. */
const etcdBatchRevisions = 1000;

const bytesOf = ({ kv }: KeyVersion): number => kv.key.length + kv.value.length + 400;

/** Keeps the newest versions within a limit of memory. */
class NewestVersions {
  readonly kept: Fifo<KeyVersion> = new Fifo();
  omitted = 0;
  bytesLeft: number;

  constructor(bytesMax: number) {
    this.bytesLeft = bytesMax;
  }

  add(version: KeyVersion): void {
    this.kept.push(version);
    this.bytesLeft -= bytesOf(version);
    for (; this.bytesLeft < 0 && this.kept.length > 1; this.omitted += 1)
      this.bytesLeft += bytesOf(this.kept.shift() as KeyVersion);
  }

  take(): KeyVersion[] {
    return Array.from({ length: this.kept.length }, () => this.kept.shift() as KeyVersion);
  }
}

/**
 * Older versions of etcd 3.4 and 3.5 cannot confirm the end of a search. But they send old events in batches of 1,000
 * revisions, so a shorter batch has all events up to the revision in its header.
 */
function shortBatchRule(client: Client, last: number): (batch: WatchBatch) => Promise<boolean> {
  let status: ReturnType<Client["status"]> | undefined;
  return async ({ header, events }) => {
    if (header.revision < last || new Set(events.map(({ kv }) => kv.modRevision)).size >= etcdBatchRevisions)
      return false;
    const member = await (status ??= client.status()).catch(() => undefined);
    return member?.header?.memberId === header.memberId && /^3\.[45]\./.test(member.version);
  };
}

/** Returns the revision of the last change, if the range is one key that exists. */
async function lastWriteOf(client: Client, range: RequestRange, revision: number): Promise<number | undefined> {
  if (range.rangeEnd !== undefined) return undefined;
  const [row] = (await client.range({ ...range, revision, keysOnly: true })).kvs;
  return row && decodeKeyValue(row).modRevision;
}

async function readHistory(client: Client, range: RequestRange, options: HistoryOptions): Promise<KeyHistory> {
  const { silenceMs, signal, onProgress, bytesMax = 256 * 2 ** 20 } = options;
  const { revision } = await readHead(client, signal, range.key);
  const last = (await lastWriteOf(client, range, revision)) ?? revision;
  const changes = new NewestVersions(bytesMax);
  const onEvents = (events: readonly WatchEvent[]): void => {
    for (const { type, kv } of events) if (kv.modRevision <= last) changes.add({ type, kv });
    onProgress?.(Math.min(events.at(-1)?.kv.modRevision ?? 0, last), last);
  };
  const search = { first: 1, last, silenceMs, signal, onEvents, isLastBatch: shortBatchRule(client, last) };
  const { first, isComplete } = await searchRange(client, { ...range, fragment: false }, search);
  // A compaction may have overtaken the search. The values at the compacted revision replace what it had found.
  const versions = changes.take().filter(({ kv }) => kv.modRevision >= first);
  let { omitted, bytesLeft } = changes;
  const compacted: AsyncIterable<KeyValue> | KeyValue[] =
    first > 1 ? readKeys(client, range, Math.min(first, revision), { signal }) : [];
  for await (const kv of compacted) {
    if (kv.modRevision >= first) continue;
    const version: KeyVersion = { type: "put", kv };
    bytesLeft -= bytesOf(version);
    if (omitted > 0 || (bytesLeft < 0 && versions.length > 0)) omitted += 1;
    else versions.push(version);
  }
  versions.sort((a, b) => b.kv.modRevision - a.kv.modRevision || compareBytes(a.kv.key, b.kv.key));
  return { versions, revision, compactRevision: first > 1 ? first : 0, isComplete, omitted };
}

/** Returns the versions of one key or of a range. It needs only the permission to read them. */
export function historyOf(client: Client, range: RequestRange, options: HistoryOptions): Promise<KeyHistory> {
  return againAfterCompaction(() => readHistory(client, range, options));
}

/** Returns for each version the value to compare it with: the previous value of its key, or else the next one. */
export function comparedValuesOf(versions: readonly KeyVersion[]): (Uint8Array | undefined)[] {
  const neighbours = versions.map((): Uint8Array | undefined => undefined);
  const newer = new Map<string, number>();
  for (const [at, { type, kv }] of versions.entries()) {
    if (type === "delete") continue;
    const name = textOfBytes(kv.key);
    const next = newer.get(name);
    if (next !== undefined) {
      neighbours[next] = kv.value;
      neighbours[at] = versions[next]?.kv.value;
    }
    newer.set(name, at);
  }
  return neighbours;
}
