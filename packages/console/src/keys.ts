/** Reads keys for the page: a tree by slashes, versions, and live changes. No answer grows with the store. */
import type { RangeRequest, RangeResponse } from "@quorate/api";
import { type Client, CompactedError, decodeKeyValue } from "@quorate/client";
import { hexId, utf8Decode } from "@quorate/base";
import { childrenOf, rangeOfPrefix } from "@quorate/keys";
import type { KeyPage, ValueVersion, LiveChanges } from "./messages.ts";

const childrenMax = 100;
/** etcd counts the whole range for each request, so a page with many large folders ends after this time. */
const pageMs = 1000;
const changesMax = 30;
const watchesMax = 8;
/** A watch ends when no page has asked for this time. */
const idleMs = 10_000;

export type ReadRange = (request: Partial<RangeRequest>) => Promise<RangeResponse & Partial<Pick<KeyPage, "survivor">>>;

/** Returns one page of the keys and folders directly below a prefix. With a filter, a page can be empty and have a next one. */
export async function keyPage(
  read: ReadRange,
  prefix: Buffer,
  from: Buffer | undefined,
  filter: string,
): Promise<KeyPage> {
  const children: KeyPage["children"][number][] = [];
  const endMs = performance.now() + pageMs;
  const nameStart = prefix.lastIndexOf("/") + 1;
  const wanted = filter.toLowerCase();
  let survivor: KeyPage["survivor"];
  const readAndNote: ReadRange = async (request) => {
    const response = await read(request);
    survivor = response.survivor;
    return response;
  };
  for await (const part of childrenOf(readAndNote, prefix, from)) {
    for (const { key, isFolder } of part.children) {
      if (!utf8Decode(key.subarray(nameStart)).toLowerCase().includes(wanted)) continue;
      if (children.length === childrenMax) return { children, next: key.toBase64(), survivor };
      children.push({ key: key.toBase64(), isFolder });
    }
    // The remaining keys may all belong to the last folder. So only one more child shows that a next page exists.
    const isFull = children.length === childrenMax && filter !== "";
    if (part.next !== undefined && (isFull || performance.now() >= endMs))
      return { children, next: part.next.toBase64(), survivor };
  }
  return { children, next: undefined, survivor };
}

export async function modRevisionOf(read: ReadRange, key: Uint8Array): Promise<number> {
  const [row] = (await read({ key, keysOnly: true })).kvs;
  return row === undefined ? 0 : decodeKeyValue(row).modRevision;
}

export async function versionOf(read: ReadRange, key: Uint8Array, revision: number): Promise<ValueVersion | null> {
  const [row] = (await read({ key, revision })).kvs;
  if (row === undefined) return null;
  const { value, modRevision, createRevision, version, lease } = decodeKeyValue(row);
  return {
    value: value.toBase64(),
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
    const name = prefix.toBase64();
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
      for await (const { events } of this.#client.watch(rangeOfPrefix(prefix), { signal: feed.stop.signal })) {
        feed.count += events.length;
        const added = events
          .slice(-changesMax)
          .map(({ type, kv }) => ({ type, key: kv.key.toBase64(), revision: kv.modRevision }));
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
