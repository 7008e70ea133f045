/**
 * Chooses where the others reach a machine with `quorate start`, unless its flags say so.
 *
 * During a boot, a machine may have only the address of a bridge, or of a second network. So an address counts only if the
 * disk or `--peers` names it, or if another machine has answered a connection from it.
 */
import { BlockList, isIP } from "node:net";
import type { HostPort } from "@quorate/machine";

/** A host with its present addresses. */
export interface ResolvedHost extends HostPort {
  readonly addresses: readonly string[];
}

export interface AddressFacts {
  /** A typed `--name`, and the host name. */
  readonly names: readonly string[];
  /** The addresses of all interfaces, such as `10.0.0.1/24`. */
  readonly networks: readonly string[];
  readonly seedPeers: readonly ResolvedHost[];
  /** The peer URL in the data directory. */
  readonly stored: ResolvedHost | undefined;
  /** The data directory knows no other member. */
  readonly isAlone: boolean;
  /** The addresses from which a seed peer or a stored member has answered. */
  readonly routes: readonly string[];
}

export const isLoopback = (host: string): boolean => /^(127\.|::1$|localhost$)/.test(host);

export const addressIn = (network: string): string => network.replace(/\/.*/, "");

/** `a` and `a.lan` name one machine, but `etcd.dc1` and `etcd.dc2` do not. */
export function isSameHost(a: string, b: string): boolean {
  const dotted = (name: string): string => name.toLowerCase().replace(/\.?$/, ".");
  return dotted(a).startsWith(dotted(b)) || dotted(b).startsWith(dotted(a));
}

function contains(network: string, address: string): boolean {
  const [own = "", bits] = network.split("/");
  if (bits === undefined || isIP(own) !== isIP(address)) return false;
  const subnet = new BlockList();
  const family = isIP(own) === 4 ? "ipv4" : "ipv6";
  subnet.addSubnet(own, Number(bits), family);
  return subnet.check(address, family);
}

/** True for an address outside all networks of this machine. Inside one, a foreign address suggests a typo or a clone. */
export const isBehindNat = (host: string, networks: readonly string[]): boolean =>
  isIP(host) !== 0 &&
  !isLoopback(host) &&
  networks.some((network) => isIP(addressIn(network)) === isIP(host) && !isLoopback(addressIn(network))) &&
  !networks.some((network) => addressIn(network) === host || contains(network, host));

const privateNetworks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"];

export const isPrivate = (host: string): boolean => privateNetworks.some((network) => contains(network, host));

const isLocal = ({ networks }: AddressFacts, address: string): boolean =>
  isLoopback(address) || networks.map(addressIn).includes(address);

/** DNS may not know a machine that is starting. */
const mayBeHere = (facts: AddressFacts, { addresses }: ResolvedHost): boolean =>
  addresses.every((address) => isLocal(facts, address));

const hasOwnName = ({ names }: AddressFacts, { host }: HostPort): boolean =>
  isIP(host) === 0 && names.some((name) => isSameHost(name, host));

function entriesHere(facts: AddressFacts): ResolvedHost[] {
  // The only name in a list may stand for all members, of which DNS knows only this one so far.
  const singles = facts.seedPeers.filter(
    (one) => facts.seedPeers.length > 1 || isIP(one.host) !== 0 || hasOwnName(facts, one),
  );
  return singles.filter((one) => one.addresses.length > 0 && mayBeHere(facts, one));
}

/** Returns the entry with the name of this machine. It may resolve to another address, as with NAT. */
function entryByName(facts: AddressFacts): HostPort | undefined {
  const named = facts.seedPeers.filter((one) => hasOwnName(facts, one));
  const exact = named.find(({ host }) => facts.names.some((name) => name.toLowerCase() === host));
  const singles = named.filter((one) => one.addresses.length <= 1 || mayBeHere(facts, one));
  return exact ?? (new Set(singles.map(({ host }) => host)).size === 1 ? singles[0] : undefined);
}

/** Returns the addresses that a name for many machines has for this one, and then those that were answered. */
function provenAddresses(facts: AddressFacts): string[] {
  const inDns = facts.seedPeers.flatMap(({ addresses }) => addresses).filter((address) => isLocal(facts, address));
  return [...[...inDns, ...facts.routes].filter((address) => !isLoopback(address)), ...facts.routes];
}

function addressOfMember(facts: AddressFacts, stored: ResolvedHost): HostPort | undefined {
  const { seedPeers, networks, isAlone } = facts;
  const isListed = seedPeers.some(({ host, addresses }) => [host, ...addresses].includes(stored.host));
  const isAddress = ({ host }: HostPort): boolean => isIP(host) !== 0 && !isLoopback(host);
  const here = entriesHere(facts);
  // The member has had to do without its listed address. A list with one address may name a floating one.
  const regained = !isListed && isAddress(stored) && seedPeers.length > 1 ? here.find(isAddress) : undefined;
  if (regained?.port === stored.port) return regained;
  // A name that leads elsewhere fits NAT. It also fits a clone with the same host name, whose list has another entry for it.
  const isClone =
    !isListed && seedPeers.some(({ addresses }) => addresses.some((one) => !isLoopback(one) && isLocal(facts, one)));
  if (mayBeHere(facts, stored) || (hasOwnName(facts, stored) && !isClone)) return stored;
  const entry = here.find(({ host }) => !isLoopback(host));
  if (entry !== undefined) return entry;
  const nextTo = (hosts: readonly ResolvedHost[]): string[] =>
    networks
      .filter((one) => hosts.some(({ addresses }) => addresses.some((address) => contains(one, address))))
      .map(addressIn);
  const proven = provenAddresses(facts).filter((address) => !isLoopback(address));
  // An address in a network that the list does not know is no sign that the listed one stays away. A pod has no network
  // to compare, and DNS may still have its last address.
  const isPod = networks.some((one) => proven.includes(addressIn(one)) && /\/(32|128)$/.test(one));
  const host = (isPod ? seedPeers.some((one) => one.host === stored.host) : isListed)
    ? proven.find((address) => isAddress(stored) && nextTo(seedPeers).includes(address))
    : (proven[0] ?? (isAlone ? nextTo([stored])[0] : undefined));
  return host === undefined ? undefined : { host, port: stored.port };
}

/** A name is better than an address, because it survives a move. @returns undefined while each choice would be a guess. */
export function ownAddress(facts: AddressFacts): HostPort | undefined {
  if (facts.stored !== undefined) return addressOfMember(facts, facts.stored);
  const [host] = provenAddresses(facts);
  const proven = host === undefined ? undefined : { host, port: facts.seedPeers[0]?.port ?? 2380 };
  return entryByName(facts) ?? entriesHere(facts)[0] ?? proven;
}
