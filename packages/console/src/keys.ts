/** Reads keys for the page: a tree by slashes, versions, and live changes. No answer grows with the store. */
import type { RangeRequest, RangeResponse } from "@quorate/api";
import { type Client, CompactedError, decodeKeyValue, prefixEnd } from "@quorate/client";
import { hexId } from "@quorate/base";
import type { KeyPage, KeyVersion, LiveChanges } from "./messages.ts";
import { toBase64 } from "./rows.ts";

const slash = 0x2f;
const childrenMax = 100;
/** etcd counts the whole range for each request, so a page with many large folders ends after this time. */
const pageMs = 1000;
const changesMax = 30;
const watchesMax = 8;
/** A watch ends when no page has asked for this time. */
const idleMs = 10_000;

export type ReadRange = (request: Partial<RangeRequest>) => Promise<RangeResponse & Partial<Pick<KeyPage, "survivor">>>;

export const rangeOf = (prefix: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } => ({
  key: prefix.length === 0 ? Uint8Array.of(0) : prefix,
  rangeEnd: prefixEnd(prefix),
});

/** Returns the keys and folders directly below a prefix. It skips the content of each folder. */
export async function childrenOf(read: ReadRange, prefix: Buffer, from: Buffer | undefined): Promise<KeyPage> {
  const { key: first, rangeEnd } = rangeOf(prefix);
  const children: KeyPage["children"][number][] = [];
  const endMs = performance.now() + pageMs;
  let key = from ?? first;
  for (;;) {
    const { kvs, more, survivor } = await read({ key, rangeEnd, limit: childrenMax, keysOnly: true });
    for (const row of kvs) {
      const found = Buffer.from(decodeKeyValue(row).key);
      if (found.compare(key) < 0) continue;
      if (children.length === childrenMax) return { children, next: toBase64(key), survivor };
      const end = found.indexOf(slash, prefix.length) + 1;
      const child = end === 0 ? found : found.subarray(0, end);
      children.push({ key: toBase64(child), isFolder: end > 0 });
      key = end === 0 ? Buffer.concat([child, Uint8Array.of(0)]) : prefixEnd(child);
    }
    if (!more) return { children, next: undefined, survivor };
    if (performance.now() >= endMs) return { children, next: toBase64(key), survivor };
  }
}

export async function modRevisionOf(read: ReadRange, key: Uint8Array): Promise<number> {
  const [row] = (await read({ key, keysOnly: true })).kvs;
  return row === undefined ? 0 : decodeKeyValue(row).modRevision;
}

export async function versionOf(read: ReadRange, key: Uint8Array, revision: number): Promise<KeyVersion | null> {
  const [row] = (await read({ key, revision })).kvs;
  if (row === undefined) return null;
  const { value, modRevision, createRevision, version, lease } = decodeKeyValue(row);
  return {
    value: toBase64(value),
    modRevision,
    createRevision,
    version,
    lease: lease === 0n ? undefined : hexId(lease),
  };
}

interface Feed {
  count: number;
  /** Oldest first. */
  last: LiveChanges["changes"];
  error: Error | undefined;
  readonly stop: AbortController;
  readonly idle: NodeJS.Timeout;
}

/** The watches of the prefixes that pages show. Each keeps only its last changes. */
export class Feeds {
  readonly #client: Client;
  readonly #feeds: Map<string, Feed> = new Map();

  constructor(client: Client) {
    this.#client = client;
  }

  changesOf(prefix: Buffer): LiveChanges {
    const name = toBase64(prefix);
    const feed = this.#feeds.get(name) ?? this.#start(name, prefix);
    feed.idle.refresh();
    if (feed.error === undefined) return { count: feed.count, changes: feed.last.toReversed() };
    this.#stop(name);
    throw feed.error;
  }

  #start(name: string, prefix: Buffer): Feed {
    const [oldest = ""] = this.#feeds.keys();
    if (this.#feeds.size >= watchesMax) this.#stop(oldest);
    const idle = setTimeout(() => this.#stop(name), idleMs).unref();
    const feed: Feed = { count: 0, last: [], error: undefined, stop: new AbortController(), idle };
    this.#feeds.set(name, feed);
    const follow = async (): Promise<void> => {
      for await (const { events } of this.#client.watch(rangeOf(prefix), { signal: feed.stop.signal })) {
        feed.count += events.length;
        const added = events
          .slice(-changesMax)
          .map(({ type, kv }) => ({ type, key: toBase64(kv.key), revision: kv.modRevision }));
        feed.last = [...feed.last, ...added].slice(-changesMax);
      }
    };
    follow().catch((error: unknown) => {
      if (error instanceof CompactedError) this.#stop(name);
      else feed.error = error as Error;
    });
    return feed;
  }

  #stop(name: string): void {
    const feed = this.#feeds.get(name);
    this.#feeds.delete(name);
    clearTimeout(feed?.idle);
    feed?.stop.abort();
  }
}
