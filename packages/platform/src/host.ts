import { homedir, hostname, networkInterfaces } from "node:os";
import { join } from "node:path";

/** Returns the name of this machine. */
export const hostName = (): string => hostname();

/** Returns the IP addresses of this machine. */
export function localAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map(({ address }) => address));
}

/** Returns the same with the lengths of their prefixes, such as `10.0.0.1/24`. */
export function localNetworks(): string[] {
  return Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map(({ address, cidr }) => cidr ?? address));
}

/** Returns the directory for the state of this user's programs. @throws Error if the user has no home. */
export const stateHome = (): string => process.env["XDG_STATE_HOME"] || join(homedir(), ".local", "state");
