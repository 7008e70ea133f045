/** Looks names up in the hosts file and in DNS, with Node's c-ares. A query needs no thread, so it delays no other. */
import type { LookupAddress, SrvRecord } from "node:dns";
import { Resolver, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { candidatesOf, hostsWith, type NameSettings, readNameSettings } from "./settings.ts";

/** Some networks drop queries for IPv6. After an IPv4 address has arrived, they get this time. */
const ipv6WaitMs = 100;

export const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException | undefined)?.code ?? "";

const isAbsent = (error: unknown): boolean => ["ENOTFOUND", "ENODATA"].includes(codeOf(error));

/** Tries a name in the search domains. @throws the first error that does not just say that a name is absent. */
async function search<Found>(
  name: string,
  settings: NameSettings,
  query: (name: string) => Promise<Found>,
): Promise<Found> {
  const errors: unknown[] = [];
  for (const candidate of candidatesOf(name, settings)) {
    try {
      return await query(candidate);
    } catch (error) {
      errors.push(error);
    }
  }
  throw errors.find((error) => !isAbsent(error)) ?? errors[0];
}

/** A new resolver has the current servers of the system, and no cached answer with the old address of a member. */
async function withResolver<Found>(
  { timeoutMs, attempts, servers }: NameSettings,
  use: (resolver: Resolver) => Promise<Found>,
): Promise<Found> {
  const resolver = new Resolver({ timeout: timeoutMs, tries: attempts });
  if (servers !== undefined) resolver.setServers(servers);
  try {
    return await use(resolver);
  } finally {
    setImmediate(() => resolver.cancel());
  }
}

async function bothFamilies(resolver: Resolver, name: string): Promise<string[]> {
  const ipv6 = resolver.resolve6(name).catch(() => []);
  try {
    const ipv4 = await resolver.resolve4(name);
    return [...ipv4, ...(await Promise.race([ipv6, sleep(ipv6WaitMs, [], { ref: false })]))];
  } catch (error) {
    if ((await ipv6).length === 0) throw error;
    return await ipv6;
  }
}

/** Returns the addresses of a host, those of IPv4 first. */
export async function directAddresses(host: string, settings: NameSettings): Promise<LookupAddress[]> {
  const listed = hostsWith(host, settings).map(({ address }) => address);
  const found =
    listed.length > 0
      ? listed
      : await withResolver(settings, (resolver) => search(host, settings, (name) => bothFamilies(resolver, name)));
  return found.map((address) => ({ address, family: isIP(address) })).sort((a, b) => a.family - b.family);
}

export async function directName(address: string, settings: NameSettings): Promise<string> {
  const [name] =
    hostsWith(address, settings)[0]?.names ?? (await withResolver(settings, (resolver) => resolver.reverse(address)));
  if (name === undefined) throw new Error(`${address} has no name`);
  return name;
}

/** Returns the SRV records of a name, which may lack its search domain. */
export function searchSrv(name: string): Promise<SrvRecord[]> {
  return search(name, readNameSettings(), resolveSrv);
}
