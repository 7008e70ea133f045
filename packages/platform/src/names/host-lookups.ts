import type { LookupAddress } from "node:dns";
import { lookup, lookupService } from "node:dns/promises";
import { isIP, type LookupFunction } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { dnsTimeoutText } from "@quorate/api";
import { codeOf, directAddresses, directName } from "./direct.ts";
import { hostsWith, type NameSettings, readNameSettings } from "./settings.ts";

/** Where the system has rules of its own, it gets this time before DNS is asked directly too. */
const headStartMs = 200;

/** Runs at most one query for each key at a time. Equal requests share its result. */
class SharedQueries<Result> {
  readonly #waitingMax: number;
  readonly #running: Map<string, Promise<Result>> = new Map();
  #waiting = 0;

  constructor(waitingMax: number) {
    this.#waitingMax = waitingMax;
  }

  async request(key: string, query: () => Promise<Result>): Promise<Result> {
    if (this.#waiting >= this.#waitingMax) throw new Error("too many requests are waiting for DNS");
    this.#waiting += 1;
    try {
      let result = this.#running.get(key);
      if (result === undefined) {
        result = query().finally(() => this.#running.delete(key));
        this.#running.set(key, result);
      }
      return await result;
    } finally {
      this.#waiting -= 1;
    }
  }
}

interface Ways<Found> {
  readonly direct: () => Promise<Found>;
  readonly system: () => Promise<Found>;
  /** Tells whether the system would only wait for DNS again after this failure of the direct way. */
  readonly isFinal: (error: unknown) => boolean;
}

/** Takes the direct way first where it gives the same result as the system. */
async function resolve<Found>({ sources }: NameSettings, { direct, system, isFinal }: Ways<Found>): Promise<Found> {
  if (sources[0] === "files" && sources[1] === "dns") {
    return await direct().catch((error: unknown) => {
      if (sources.length === 2 && isFinal(error)) throw error;
      return system();
    });
  }
  const answered = new AbortController();
  const first = system().finally(() => answered.abort());
  const second = sleep(headStartMs, undefined, { signal: answered.signal }).then(direct);
  return await Promise.race([first, second.catch(() => first)]);
}

/** The lookup for one attempt to connect. */
export interface SocketLookup {
  /** The option `lookup` of the socket. */
  readonly lookup: LookupFunction;
  /** Names DNS as the cause of a timeout. Undefined unless the socket still waits for its address. */
  whyLate(): string | undefined;
}

/**
 * Resolves host names, so that one name does not wait for another. Node runs only two lookups of the system at a time,
 * and cannot cancel them. So two names without an answer would block all others.
 *
 * A lookup can take longer than an attempt to connect. The next attempt then uses its result.
 */
export class HostLookups {
  readonly #addresses: SharedQueries<LookupAddress[]>;
  readonly #names: SharedQueries<string>;
  /** The lookups of the system go on after DNS has answered directly. */
  readonly #systemAddresses: SharedQueries<LookupAddress[]>;
  readonly #systemNames: SharedQueries<string>;
  readonly #readSettings: () => NameSettings;

  /** @param waitingMax maximum number of requests that wait for addresses, and of those that wait for names. */
  constructor(waitingMax: number, readSettings: () => NameSettings = readNameSettings) {
    this.#addresses = new SharedQueries(waitingMax);
    this.#names = new SharedQueries(waitingMax);
    this.#systemAddresses = new SharedQueries(waitingMax);
    this.#systemNames = new SharedQueries(waitingMax);
    this.#readSettings = readSettings;
  }

  /** Returns all addresses of a host. */
  async addressesOf(host: string): Promise<LookupAddress[]> {
    if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
    const system = (): Promise<LookupAddress[]> =>
      this.#systemAddresses.request(host, () => lookup(host, { all: true, verbatim: false }));
    const isFinal = (error: unknown): boolean => codeOf(error) === "ETIMEOUT";
    return await this.#addresses.request(host, async () => {
      const settings = this.#readSettings();
      // DNS must not be asked for localhost (RFC 6761 §6.3), or for a short address such as 127.1.
      if (/(^|\.)(localhost|\d*)$/i.test(host.replace(/\.$/, "")) && hostsWith(host, settings).length === 0)
        return await system();
      try {
        return await resolve(settings, { direct: () => directAddresses(host, settings), system, isFinal });
      } catch (cause) {
        throw isFinal(cause) ? Object.assign(new Error(dnsTimeoutText(host), { cause }), { code: "EAI_AGAIN" }) : cause;
      }
    });
  }

  /** Returns the host name of an address. */
  async nameOf(address: string): Promise<string> {
    const system = (): Promise<string> =>
      this.#systemNames.request(address, async () => (await lookupService(address, 0)).hostname);
    return await this.#names.request(address, () => {
      const settings = this.#readSettings();
      // Here c-ares reports a timeout like an absent name.
      return resolve(settings, { direct: () => directName(address, settings), system, isFinal: () => true });
    });
  }

  forSocket(): SocketLookup {
    let awaited: string | undefined;
    return {
      whyLate: () => awaited && dnsTimeoutText(awaited),
      lookup: (host, { all }, callback) => {
        const settle = (error: Error | null, found: LookupAddress[]): void => {
          awaited = undefined;
          const { address = "", family = 0 } = found[0] ?? {};
          // In a promise, an error of the callback would have no effect.
          process.nextTick(() => (all === true ? callback(error, found) : callback(error, address, family)));
        };
        awaited = host;
        this.addressesOf(host).then(
          (found) => settle(null, found),
          (error: unknown) => settle(error as Error, []),
        );
      },
    };
  }
}

/** For the names of members and endpoints. */
export const hostLookups: HostLookups = new HostLookups(4096);
