/** Chooses where the others reach a machine with `quorate start`, unless its flags say so. */
import { isIP } from "node:net";

export interface Place {
  readonly host: string;
  readonly port: number;
}

/** A host with its present addresses. */
export interface ResolvedPlace extends Place {
  readonly addresses: readonly string[];
}

export interface AddressFacts {
  /** `--name`, and the host name. */
  readonly names: readonly string[];
  /** Of all interfaces. */
  readonly localAddresses: readonly string[];
  readonly contacts: readonly ResolvedPlace[];
  /** The peer URL in the data directory. */
  readonly stored: ResolvedPlace | undefined;
  /** The addresses from which this machine reaches its contacts. */
  readonly routes: readonly string[];
}

export const isLoopback = (host: string): boolean => /^(127\.|::1$|localhost$)/.test(host);

const firstLabel = (name: string): string => name.toLowerCase().replace(/\..*/s, "");

/** The first rule that fits decides. A name is better than an address, because it survives a move. */
export function ownAddress({ names, localAddresses, contacts, stored, routes }: AddressFacts): Place | undefined {
  const isLocal = (address: string): boolean => isLoopback(address) || localAddresses.includes(address);
  // DNS may not know a machine that is starting.
  const mayBeHere = ({ addresses }: ResolvedPlace): boolean => addresses.every(isLocal);
  const isHere = (one: ResolvedPlace): boolean => one.addresses.length > 0 && mayBeHere(one);
  const hasOwnName = ({ host }: Place): boolean => isIP(host) === 0 && names.map(firstLabel).includes(firstLabel(host));
  // The only name in a list may stand for all members, of which DNS knows only this one so far.
  const singles = contacts.filter(({ host }) => contacts.length > 1 || isIP(host) !== 0);
  const found =
    (stored !== undefined && (mayBeHere(stored) || hasOwnName(stored)) ? stored : undefined) ??
    contacts.find(hasOwnName) ??
    singles.find(isHere);
  if (found !== undefined) return { host: found.host, port: found.port };
  const host =
    routes.find((address) => !isLoopback(address)) ??
    routes[0] ??
    localAddresses.find((address) => isIP(address) === 4 && !isLoopback(address)) ??
    stored?.host;
  return host === undefined ? undefined : { host, port: stored?.port ?? contacts[0]?.port ?? 2380 };
}
