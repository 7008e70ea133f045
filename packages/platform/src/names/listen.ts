import type { ListenOptions } from "node:net";
import { listenHost } from "@quorate/base";
import { hostLookups, type HostLookups } from "./host-lookups.ts";

/**
 * Returns the options for Node's `listen`, with an address in the place of a name. As in etcd, IPv4 comes first.
 *
 * Most hosts files give `localhost` to `::1` too. Node would listen only there, and refuse the clients of 127.0.0.1.
 *
 * @throws the resolver's error if the name has no address.
 */
export async function toBindOptions(
  { host: typed = "", ...others }: ListenOptions,
  lookups: Pick<HostLookups, "addressesOf"> = hostLookups,
): Promise<ListenOptions> {
  const host = listenHost(typed);
  if (host === undefined) return others;
  const found = await lookups.addressesOf(host);
  return { ...others, host: (found.find(({ family }) => family === 4) ?? found[0])?.address ?? host };
}
