/** Collects the facts for `ownAddress`. */
import { connect, isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { findFastest } from "@quorate/base";
import type { HostPort } from "@quorate/machine";
import { localNetworks } from "@quorate/platform";
import { localAddressTo } from "@quorate/server";
import { addressIn, isLoopback, ownAddress, type ResolvedHost } from "./own-address.ts";
import { addressesOf } from "./seed-peers.ts";

/** A round waits this long. A later answer counts in the next one. */
const roundMs = 1000;
const connectMs = 10_000;

export const resolved = async ({ host, port }: HostPort): Promise<ResolvedHost> => ({
  host,
  port,
  addresses: isIP(host) === 0 ? await addressesOf(host) : [host],
});

/** Returns the local address of a connection that was accepted or refused. Either shows that packets return to it. */
function answeredFrom(target: HostPort): Promise<string | undefined> {
  const socket = connect({ ...target, timeout: connectMs });
  return new Promise<string | undefined>((resolve) => {
    socket.once("connect", () => resolve(socket.localAddress));
    socket.once("timeout", () => resolve(undefined));
    socket.on("error", ({ code }: NodeJS.ErrnoException) =>
      resolve(code === "ECONNREFUSED" ? localAddressTo({ ...target, unix: false }) : undefined),
    );
  }).finally(() => socket.destroy());
}

export interface AddressQuestion {
  readonly names: readonly string[];
  readonly seedPeers: readonly HostPort[];
  readonly stored: HostPort | undefined;
  /** The other stored members. Undefined if they are unknown. */
  readonly others: readonly HostPort[] | undefined;
}

export class AddressSearch {
  #networks = "";
  /** The answers since the addresses of this machine have last changed. */
  #routes: Set<string> = new Set();

  async find(question: AddressQuestion): Promise<HostPort | undefined> {
    const networks = localNetworks();
    if (networks.join() !== this.#networks) {
      this.#networks = networks.join();
      this.#routes = new Set();
    }
    const stored = question.stored && (await resolved(question.stored));
    const decide = (seedPeers: readonly ResolvedHost[]): HostPort | undefined =>
      ownAddress({
        names: question.names,
        networks,
        seedPeers,
        stored,
        isAlone: question.others?.length === 0,
        routes: [...this.#routes],
      });
    // A member that has its stored address does not wait for the names of its seed peers.
    const typed = question.seedPeers.map((one) => ({ ...one, addresses: isIP(one.host) === 0 ? [] : [one.host] }));
    const isHere = stored?.addresses.every((one) => isLoopback(one) || networks.map(addressIn).includes(one));
    if (isHere === true && decide(typed) === stored) return stored;
    const seedPeers = await Promise.all(question.seedPeers.map(resolved));
    if (decide(seedPeers) === undefined && this.#routes.size === 0)
      await this.#call([...seedPeers, ...(await Promise.all((question.others ?? []).map(resolved)))]);
    return decide(seedPeers);
  }

  async #call(hosts: readonly ResolvedHost[]): Promise<void> {
    const routes = this.#routes;
    const targets = hosts.flatMap(({ addresses, port }) => addresses.map((host) => ({ host, port })));
    // A name of this machine may resolve to a loopback address, which the others cannot use.
    const remote = targets.filter(({ host }) => !isLoopback(host));
    const first = findFastest(remote.length > 0 ? remote : targets, async (target) => {
      const route = await answeredFrom(target);
      if (route !== undefined) routes.add(route);
      return route !== undefined;
    });
    await Promise.race([first, sleep(roundMs)]);
  }
}
