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

/** The name servers that have not answered their last query. */
const silentServers: Set<string> = new Set();
/** Such a server gets this time before the next one is asked too. */
const silentServerWaitMs = 200;
/** If the next one has answered first, the silent one gets this further time to show that it is back. */
const lateAnswerMs = 1000;

/** Empty if Node cannot ask them one by one, because it omits the interface of a link-local address. */
function systemServers(): string[] {
  const servers = new Resolver().getServers();
  return servers.some((server) => /^\[?fe80:/i.test(server)) ? [] : servers;
}

/**
 * Asks the name servers in their order, as the system does. But only the first query waits the whole timeout for a dead
 * server, because each new connection needs a lookup.
 */
async function askServers<Found>(
  settings: NameSettings,
  query: (resolver: Resolver) => Promise<Found>,
  [server, ...later]: readonly string[] = settings.servers ?? systemServers(),
): Promise<Found> {
  // A new resolver has no cached answer with the old address of a member.
  const resolver = new Resolver({ timeout: settings.timeoutMs, tries: settings.attempts });
  if (server !== undefined) resolver.setServers([server]);
  const own = query(resolver).finally(() => setImmediate(() => resolver.cancel()));
  if (server === undefined || later.length === 0) return await own;
  const waitMs = silentServers.has(server) ? silentServerWaitMs : settings.timeoutMs;
  const hasAnswered = own
    .then(() => true, isAbsent)
    .then((isAnswer) => {
      if (isAnswer) silentServers.delete(server);
      return isAnswer;
    });
  if (await Promise.race([hasAnswered, sleep(waitMs, false, { ref: false })])) return await own;
  silentServers.add(server);
  const next = askServers(settings, query, later);
  // If the later servers fail too, this one may still answer.
  const hasNextFailed = next.then(
    () => false,
    (error: unknown) => !isAbsent(error),
  );
  if (await Promise.race([hasNextFailed, hasAnswered.then((isAnswer) => isAnswer || hasNextFailed)])) return await own;
  setTimeout(() => resolver.cancel(), lateAnswerMs).unref();
  return await next;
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
      : await search(host, settings, (name) => askServers(settings, (resolver) => bothFamilies(resolver, name)));
  return found.map((address) => ({ address, family: isIP(address) })).sort((a, b) => a.family - b.family);
}

export async function directName(address: string, settings: NameSettings): Promise<string> {
  const [name] =
    hostsWith(address, settings)[0]?.names ?? (await askServers(settings, (resolver) => resolver.reverse(address)));
  if (name === undefined) throw new Error(`${address} has no name`);
  return name;
}

/** Returns the names that this machine asks DNS for, in order, when it looks for `name`. */
export const completeNames = (name: string): string[] => candidatesOf(name, readNameSettings());

/** Returns the SRV records of a name, which may lack its search domain. */
export function searchSrv(name: string): Promise<SrvRecord[]> {
  return search(name, readNameSettings(), resolveSrv);
}
