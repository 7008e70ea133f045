import { hostLookups } from "@quorate/platform";
import { type Address, addressText, type GivenEndpoint, parseAddress } from "./address.ts";
import { AddressError } from "./errors.ts";

/** What the gateway needs to know about names and addresses. */
export interface HostTools {
  /** Returns the IP addresses of a name. Empty or rejected if there are none. */
  readonly lookUp: (host: string) => Promise<readonly string[]>;
  /** Returns the IP addresses of this machine. */
  readonly localAddresses: () => readonly string[];
}

export async function lookUpHost(host: string): Promise<readonly string[]> {
  if (host === "") return []; // Node would return an address, and print a warning.
  return (await hostLookups.addressesOf(host)).map(({ address }) => address);
}

const wildcards: readonly string[] = ["0.0.0.0", "::"];

/** The address on which the gateway listens. It must not forward connections to itself. */
export class ListenAddress implements Address {
  readonly host: string;
  readonly port: number;
  readonly #text: string;
  readonly #ips: readonly string[];
  readonly #tools: HostTools;

  private constructor(text: string, address: Address, ips: readonly string[], tools: HostTools) {
    this.host = address.host;
    this.port = address.port;
    this.#text = text;
    this.#ips = ips;
    this.#tools = tools;
  }

  /** @throws AddressError if the address is invalid, or if its host has no IP address. */
  static async parse(text: string, tools: HostTools): Promise<ListenAddress> {
    const address = parseAddress(text);
    if (address === undefined) throw new AddressError(`failed to validate listen address: ${text}`);
    const ips = await tools.lookUp(address.host).catch(() => []);
    if (ips.length === 0) throw new AddressError(`failed to resolve listen host: ${address.host}`);
    return new ListenAddress(text, address, ips, tools);
  }

  #isOwn(ip: string, port: number): boolean {
    if (port !== this.port) return false;
    if (this.#ips.includes(ip)) return true;
    const isOnAll = this.#ips.some((own) => wildcards.includes(own));
    try {
      return isOnAll && this.#tools.localAddresses().includes(ip);
    } catch {
      // A sandbox hides the addresses of this machine, and etcd's proxies start there too.
      return ip.startsWith("127.") || ip === "::1";
    }
  }

  /** Tells whether connections to `address` would reach the gateway itself. */
  async isReachedAt({ host, port }: Address): Promise<boolean> {
    if (port !== this.port) return false;
    const ips = await this.#tools.lookUp(host).catch(() => []);
    return ips.some((ip) => this.#isOwn(ip, port));
  }

  /**
   * Returns the endpoint together with its IP address.
   *
   * @throws AddressError if its host has no IP address, or if it is the address of the gateway.
   */
  async check(endpoint: GivenEndpoint): Promise<GivenEndpoint> {
    const { host, port } = endpoint;
    const ips = await this.#tools.lookUp(host).catch(() => []);
    if (ips.length === 0) throw new AddressError(`failed to resolve endpoint host: ${host}`);
    const own = ips.find((ip) => this.#isOwn(ip, port));
    if (own !== undefined) {
      const path = `${addressText(endpoint)}->${addressText({ host: own, port })}`;
      throw new AddressError(`SRV or endpoint (${path}) should not resolve to the gateway listen addr (${this.#text})`);
    }
    return { ...endpoint, ip: ips.length === 1 ? ips[0] : undefined };
  }
}
