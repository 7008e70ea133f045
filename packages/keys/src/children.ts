/** Shows the keys as a tree: a slash ends the name of a folder. */
import { decodeKeyValue, type RangeRequest, type RangeResponse } from "@quorate/api";
import { compareBytes } from "@quorate/base";
import { prefixEnd } from "@quorate/client";
import { keyAfter, rangeOfPrefix } from "./ranges.ts";

const slash = 0x2f;
const pageKeysMin = 100;
const pageKeysMax = 10_000;

export interface Child {
  /** With the prefix. A folder ends with a slash. */
  readonly key: Uint8Array;
  readonly isFolder: boolean;
}

export interface ChildPage {
  readonly children: readonly Child[];
  /** The `from` that continues the list. Undefined on the last page. */
  readonly next: Uint8Array | undefined;
}

/**
 * Yields the keys and folders directly below a prefix, one page for each request. It skips the content of each folder,
 * and a page grows only with the children of the previous one. So the cost follows the number of children.
 *
 * Each page is read at the newest revision.
 */
export async function* childrenOf(
  read: (request: Partial<RangeRequest>) => Promise<RangeResponse>,
  prefix: Uint8Array,
  from?: Uint8Array,
): AsyncGenerator<ChildPage, void> {
  const { key: first, rangeEnd } = rangeOfPrefix(prefix);
  for (let key = from ?? first, limit = pageKeysMin; ;) {
    const { kvs, more } = await read({ key, rangeEnd, limit, keysOnly: true });
    const children: Child[] = [];
    for (const row of kvs) {
      const found = decodeKeyValue(row).key;
      if (compareBytes(found, key) < 0) continue;
      const end = found.indexOf(slash, prefix.length) + 1;
      const child = end === 0 ? found : found.subarray(0, end);
      children.push({ key: child, isFolder: end > 0 });
      key = end === 0 ? keyAfter(child) : prefixEnd(child);
    }
    yield { children, next: more ? key : undefined };
    if (!more) return;
    limit = Math.min(Math.max(pageKeysMin, 8 * children.length), pageKeysMax);
  }
}
