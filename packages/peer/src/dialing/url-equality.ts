import { type Clock, errorText, sleepOn } from "@quorate/base";
import { hostLookups } from "@quorate/platform";
import { isIP } from "node:net";
import { parseTarget } from "./urls.ts";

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

/** The host names that have been resolved so far, each with its address as a URL spells it. */
type KnownHosts = Map<string, string>;

/**
 * Tells whether each URL of one list has its own partner in the other: a URL with the same scheme, address and port.
 *
 * DNS is asked only about URLs that lack a partner, so the name of a dead machine in both lists delays nothing.
 */
export async function sameUrls(
  a: readonly string[],
  b: readonly string[],
  { clock, timeoutMs = defaultTimeoutMs, resolve = firstAddress }: UrlsEqualOptions,
): Promise<UrlsEqual> {
  const known: KnownHosts = new Map();
  const lastTryMs = clock.nowMs() + timeoutMs - retryMs;
  for (;;) {
    const [onlyA, onlyB] = [unpaired(a, b, known), unpaired(b, a, known)];
    if (onlyA.length !== onlyB.length) return { same: false, reason: `len([${quoted(a)}]) != len([${quoted(b)}])` };
    if (onlyA.length === 0) return { same: true };
    const names = new Set([...onlyA, ...onlyB].flatMap(nameIn).filter((name) => !known.has(name)));
    if (names.size === 0) return { same: false, reason: `resolved urls: ${quoted(onlyA)} != ${quoted(onlyB)}` };
    const [failure] = await learn(names, known, resolve);
    if (failure === undefined) continue;
    if (clock.nowMs() > lastTryMs) return { same: false, reason: failure };
    await sleepOn(clock, retryMs);
  }
}

const quoted = (urls: readonly string[]): string => urls.map((url) => JSON.stringify(url)).join(" ");

/** Returns the destinations of the URLs that have no partner among `others`. */
function unpaired(urls: readonly string[], others: readonly string[], known: KnownHosts): string[] {
  const left = urls.map((url) => destinationOf(url, known));
  for (const other of others) {
    const at = left.indexOf(destinationOf(other, known));
    if (at >= 0) left.splice(at, 1);
  }
  return left;
}

/** Returns one spelling for all URLs that are known to lead to the same listener. */
function destinationOf(url: string, known: KnownHosts): string {
  const target = parseTarget(url);
  if (target === undefined || target.socketPath !== undefined) return url;
  const parts = new URL(url);
  parts.hostname = known.get(target.hostname) ?? parts.hostname;
  return `${parts.protocol}//${parts.hostname}:${target.port}`;
}

/** Returns the name that DNS can explain, if the URL has one. `localhost` means another machine to each member. */
function nameIn(url: string): string[] {
  const host = parseTarget(url)?.hostname ?? "";
  return host === "" || host === "localhost" || isIP(host) !== 0 ? [] : [host];
}

/** Adds the addresses of these names to `known`, and returns the failures. */
async function learn(names: ReadonlySet<string>, known: KnownHosts, resolve: typeof firstAddress): Promise<string[]> {
  const lookups = [...names].map(async (name) => {
    try {
      const address = await resolve(name);
      known.set(name, isIP(address) === 6 ? `[${address}]` : address);
      return [];
    } catch (cause) {
      return [`failed to resolve ${name}: ${errorText(cause)}`];
    }
  });
  return (await Promise.all(lookups)).flat();
}

async function firstAddress(host: string): Promise<string> {
  return (await hostLookups.addressesOf(host))[0]?.address ?? host;
}
