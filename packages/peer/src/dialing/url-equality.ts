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
  /** Returns the addresses of a host name. By default, uses the resolver of the system. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
}

const retryMs = 1_000;
const defaultTimeoutMs = 30_000;

/** The host names that have been resolved so far, each with its addresses. */
type KnownHosts = Map<string, readonly string[]>;

/**
 * Tells whether each URL of one list has its own partner in the other: a URL with the same scheme, address and port.
 * A name is the partner of each of its addresses.
 *
 * DNS is asked only about URLs that lack a partner, so the name of a dead machine in both lists delays nothing.
 */
export async function sameUrls(
  a: readonly string[],
  b: readonly string[],
  { clock, timeoutMs = defaultTimeoutMs, resolve = allAddresses }: UrlsEqualOptions,
): Promise<UrlsEqual> {
  const known: KnownHosts = new Map();
  const lastTryMs = clock.nowMs() + timeoutMs - retryMs;
  for (;;) {
    const [onlyA, onlyB] = unpaired(a, b, known);
    if (onlyA.length !== onlyB.length) return { same: false, reason: `len([${quoted(a)}]) != len([${quoted(b)}])` };
    if (onlyA.length === 0) return { same: true };
    const names = new Set([...onlyA, ...onlyB].flatMap(nameIn).filter((name) => !known.has(name)));
    const resolved = (urls: readonly string[]): string => quoted(urls.flatMap((url) => destinationsOf(url, known)));
    if (names.size === 0) return { same: false, reason: `resolved urls: ${resolved(onlyA)} != ${resolved(onlyB)}` };
    const [failure] = await learn(names, known, resolve);
    if (failure === undefined) continue;
    if (clock.nowMs() > lastTryMs) return { same: false, reason: failure };
    await sleepOn(clock, retryMs);
  }
}

const quoted = (urls: readonly string[]): string => urls.map((url) => JSON.stringify(url)).join(" ");

/** Returns the URLs of each list that have no partner in the other one. */
function unpaired(a: readonly string[], b: readonly string[], known: KnownHosts): [string[], string[]] {
  const onlyB = [...b];
  const takesPartner = (url: string, fits: (one: string[], other: string[]) => boolean): boolean => {
    const at = onlyB.findIndex((other) => fits(destinationsOf(url, known), destinationsOf(other, known)));
    return at >= 0 && onlyB.splice(at, 1).length > 0;
  };
  // A name must not take the address that another URL spells out, so the exact partners come first.
  const onlyA = a
    .filter((url) => !takesPartner(url, (one, other) => one.join() === other.join()))
    .filter((url) => !takesPartner(url, (one, other) => one.includes(other[0] ?? "") || other.includes(one[0] ?? "")));
  return [onlyA, onlyB];
}

/** Returns the URL with each known address of its host, in one spelling. */
function destinationsOf(url: string, known: KnownHosts): string[] {
  const target = parseTarget(url);
  if (target === undefined || target.socketPath !== undefined) return [url];
  return (known.get(target.hostname) ?? [target.hostname]).map((host) => {
    const spelled = isIP(host) === 6 ? (URL.parse(`http://[${host}]`)?.hostname ?? `[${host}]`) : host;
    return `${target.secure ? "https" : "http"}://${spelled}:${target.port}`;
  });
}

/** Returns the name that DNS can explain, if the URL has one. `localhost` means another machine to each member. */
function nameIn(url: string): string[] {
  const host = parseTarget(url)?.hostname ?? "";
  return host === "" || host === "localhost" || isIP(host) !== 0 ? [] : [host];
}

/** Adds the addresses of these names to `known`, and returns the failures. */
async function learn(names: ReadonlySet<string>, known: KnownHosts, resolve: typeof allAddresses): Promise<string[]> {
  const lookups = [...names].map(async (name) => {
    try {
      known.set(name, await resolve(name));
      return [];
    } catch (cause) {
      return [`failed to resolve ${name}: ${errorText(cause)}`];
    }
  });
  return (await Promise.all(lookups)).flat();
}

async function allAddresses(host: string): Promise<readonly string[]> {
  return (await hostLookups.addressesOf(host)).map(({ address }) => address);
}
