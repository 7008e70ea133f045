import { errorText } from "@quorate/base";
import { hostLookups } from "@quorate/platform";
import { isIP } from "node:net";
import type { Clock } from "@quorate/base";

/** Whether two lists of URLs have the same addresses. If not, why. */
export type UrlsEqual = { readonly same: true } | { readonly same: false; readonly reason: string };

export interface UrlsEqualOptions {
  readonly clock: Clock;
  /** Host names that cannot be resolved are tried again until this time has passed. */
  readonly timeoutMs?: number;
  /** Returns the first address of a host name. By default, uses the resolver of the system. */
  readonly resolve?: (host: string) => Promise<string>;
}

const retryMs = 1_000;
const defaultTimeoutMs = 30_000;

/**
 * Compares two lists of URLs like etcd when a member starts or joins. The order does not matter. If the texts differ,
 * host names are replaced by their first address. `localhost` and unix sockets are not resolved.
 */
export async function sameUrls(
  a: readonly string[],
  b: readonly string[],
  { clock, timeoutMs = defaultTimeoutMs, resolve = firstAddress }: UrlsEqualOptions,
): Promise<UrlsEqual> {
  if (a.length !== b.length) return { same: false, reason: `len(${quoted(a)}) != len(${quoted(b)})` };
  const left = [...a].sort();
  const right = [...b].sort();
  if (left.every((url, i) => canonical(url) === canonical(right[i] as string))) return { same: true };
  const deadlineMs = clock.nowMs() + timeoutMs;
  let resolved: [string[], string[]];
  try {
    const each = (url: string): Promise<string> => resolvedUrl(url, resolve, clock, deadlineMs);
    resolved = await Promise.all([Promise.all(left.map(each)), Promise.all(right.map(each))]);
  } catch (cause) {
    return { same: false, reason: errorText(cause) };
  }
  const resolvedLeft = resolved[0].sort();
  const resolvedRight = resolved[1].sort();
  for (const [i, url] of resolvedLeft.entries()) {
    const other = resolvedRight[i] as string;
    if (url !== other)
      return { same: false, reason: `resolved urls: ${JSON.stringify(url)} != ${JSON.stringify(other)}` };
  }
  return { same: true };
}

const quoted = (urls: readonly string[]): string => `[${urls.map((url) => JSON.stringify(url)).join(" ")}]`;

/** Returns a URL in a standard spelling, always with its port. */
function canonical(url: string): string {
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) return url;
  const { protocol, hostname, port } = new URL(url);
  return `${protocol}//${hostname}:${port === "" ? (protocol === "https:" ? "443" : "80") : port}`;
}

async function resolvedUrl(
  url: string,
  resolve: (host: string) => Promise<string>,
  clock: Clock,
  deadlineMs: number,
): Promise<string> {
  const plain = canonical(url);
  const parts = /^(https?:)\/\/(.+):(\d+)$/.exec(plain);
  if (parts === null) return plain;
  const host = (parts[2] as string).replace(/^\[(.*)\]$/, "$1");
  if (host === "localhost" || isIP(host) !== 0) return plain;
  for (;;) {
    try {
      const address = await resolve(host);
      return canonical(`${parts[1]}//${isIP(address) === 6 ? `[${address}]` : address}:${parts[3]}`);
    } catch (cause) {
      if (clock.nowMs() + retryMs > deadlineMs) {
        throw new Error(`failed to resolve ${host}: ${errorText(cause)}`, { cause });
      }
    }
    await new Promise<void>((next) => void clock.startTimer(retryMs, next));
  }
}

async function firstAddress(host: string): Promise<string> {
  return (await hostLookups.addressesOf(host))[0]?.address ?? host;
}
