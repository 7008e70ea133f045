import { homedir, hostname, type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { join } from "node:path";

/** Returns the name of this machine. */
export const hostName = (): string => hostname();

function interfaceAddresses(): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  } catch (cause) {
    const advice = "allow netlink sockets, under systemd by adding AF_NETLINK to RestrictAddressFamilies= of the unit";
    throw new Error(`the system does not tell the addresses of this machine; ${advice}`, { cause });
  }
}

/** Returns the IP addresses of this machine. @throws Error of one line if a sandbox hides them. */
export const localAddresses = (): string[] => interfaceAddresses().map(({ address }) => address);

/** Returns the same with the lengths of their prefixes, such as `10.0.0.1/24`. */
export const localNetworks = (): string[] => interfaceAddresses().map(({ address, cidr }) => cidr ?? address);

/** Returns the directory for the state of this user's programs. @throws Error if the user has no home. */
export const stateHome = (): string => process.env["XDG_STATE_HOME"] || join(homedir(), ".local", "state");
