/** Reads a range in pages, all at the revision of the first one. */
import { decodeKeyValue, type KeyValue, KvError, newResponseHeader, type ResponseHeader } from "@quorate/api";
import { CompactedError } from "../watch/watch-stream.ts";
import type { Calls } from "./calls.ts";
import { keyIn, type OnInvalid, rangeIn, type Space } from "./entries.ts";
import { type CallLimits, checkFunction, checkInteger, checkOptions, checkText, limitNames } from "./input.ts";

/** `timeoutMs` limits each page. */
export interface KeysOptions extends CallLimits {
  /** Only keys that begin with this text. They keep it in the results. */
  readonly prefix?: string | undefined;
  /** Only keys after this one, in the order of their UTF-8 bytes. */
  readonly after?: string | undefined;
  /** Reads at most this number of keys. */
  readonly limit?: number | undefined;
  /** Reads the keys as they were at this revision. */
  readonly revision?: number | undefined;
  /** Number of keys in each request. By default, pages grow to about 2 MiB. */
  readonly pageSize?: number | undefined;
}

export interface ListOptions extends KeysOptions {
  /** Receives values that do not fit the codec, and the list skips them. By default, it throws the error. */
  readonly onInvalid?: OnInvalid | undefined;
}

/** The items of a range, in the order of their keys. Each loop reads them again. */
export interface Listing<Item> extends AsyncIterable<Item> {
  /** The revision of all items, or 0 before the first page has arrived. Watch from the next one to miss no change. */
  readonly revision: number;
  toArray(): Promise<Item[]>;
}

export interface RangePage {
  /** Has the revision of the page. */
  readonly header: ResponseHeader;
  readonly kvs: readonly KeyValue[];
}

const pageKeysMin = 32;
const pageKeysMax = 10_000;
const pageBytes = 2 * 1024 * 1024;

export function checkListOptions(method: "list" | "keys", options: ListOptions): void {
  const own = ["prefix", "after", "limit", "revision", "pageSize", ...(method === "list" ? ["onInvalid"] : [])];
  checkOptions(method, options, [...limitNames, ...own]);
  checkText("prefix", options.prefix ?? "");
  checkText("after", options.after ?? "");
  checkInteger("limit", options.limit, 0);
  checkInteger("revision", options.revision, 1);
  checkInteger("pageSize", options.pageSize, 1);
  checkFunction("onInvalid", options.onInvalid);
}

/** Throws the error of a read at `revision`. The server does not tell how far a compaction reaches beyond it. */
export function throwForRevision(error: unknown, revision: number): never {
  throw error instanceof KvError && error.code === "compacted" ? new CompactedError(revision + 1) : error;
}

const keyAfter = (key: Uint8Array): Uint8Array => Buffer.concat([key, Uint8Array.of(0)]);

/** @throws CompactedError if a compaction removes the revision meanwhile. */
export async function* pagesOf(
  calls: Calls,
  space: Space,
  options: KeysOptions,
  keysOnly = false,
): AsyncGenerator<RangePage, void, undefined> {
  const { prefix = "", after, pageSize } = options;
  const { rangeEnd, key: first } = rangeIn(space, prefix);
  const start = after === undefined || space.prefix + after === "" ? first : keyAfter(keyIn(space, after));
  let key = Buffer.compare(start, first) > 0 ? start : first;
  let { revision = 0, limit: left = Number.POSITIVE_INFINITY } = options;
  let size = pageSize ?? pageKeysMin;
  while (left > 0) {
    const range = { key, rangeEnd, revision, keysOnly, limit: Math.min(size, left) };
    const {
      header = newResponseHeader(),
      kvs: rows,
      more,
    } = await calls
      .read("list", space.prefix + prefix, options, (request) => calls.client.range(range, request))
      .catch((error: unknown) => throwForRevision(error, revision));
    revision ||= header.revision;
    const kvs = rows.map((row) => decodeKeyValue(row));
    yield { header: { ...header, revision }, kvs };
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    key = keyAfter(last.key);
    left -= kvs.length;
    const fitting = Math.ceil((pageBytes * rows.length) / rows.reduce((sum, row) => sum + row.length, 0));
    size = pageSize ?? Math.min(size * 8, fitting, pageKeysMax);
  }
}

/** @param toItem returns undefined to skip a key. */
export function listingOf<Item>(
  pages: () => AsyncIterable<RangePage>,
  toItem: (kv: KeyValue) => Item | Promise<Item | undefined>,
): Listing<Item> {
  const listing = {
    revision: 0,
    async *[Symbol.asyncIterator](): AsyncGenerator<Item, void, undefined> {
      for await (const { header, kvs } of pages()) {
        listing.revision = header.revision;
        for (const kv of kvs) {
          const item = await toItem(kv);
          if (item !== undefined) yield item;
        }
      }
    },
    async toArray(): Promise<Item[]> {
      const items: Item[] = [];
      for await (const item of listing) items.push(item);
      return items;
    },
  };
  return listing;
}
