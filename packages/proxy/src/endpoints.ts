import type { Logger } from "@quorate/base";
import { EndpointError, parseEndpoint } from "@quorate/client";
import { localAddresses, searchSrv } from "@quorate/platform";
import { setTimeout as sleep } from "node:timers/promises";
import { discoverSrvEndpoints, type Discovery, verifyServer } from "./addresses/discovery.ts";
import { AddressError } from "./addresses/errors.ts";
import { ListenAddress, lookUpHost } from "./addresses/listen-address.ts";

const lookupMsMax = 1000;

export interface EndpointSettings {
  readonly endpoints: readonly string[];
  readonly discovery: Discovery | undefined;
  readonly listenAddress: string;
  /** CAs of the members as PEM text. */
  readonly ca: string | undefined;
}

/**
 * Returns the endpoints of the cluster, from DNS if there is a domain.
 *
 * @throws GatewayError if one is invalid or is the proxy itself.
 */
export async function findEndpoints(
  { endpoints, discovery, listenAddress, ca }: EndpointSettings,
  logger: Logger,
): Promise<readonly string[]> {
  let found = endpoints;
  if (discovery !== undefined) {
    const { domain } = discovery;
    const verify = (server: { host: string; port: number }): Promise<void> => verifyServer(server, domain, ca);
    found = (await discoverSrvEndpoints(discovery, { resolveSrv: searchSrv, verify, logger })).map(({ url }) => url);
  }
  if (found.length === 0) throw new AddressError("no endpoints found");
  const listen = await ListenAddress.parse(listenAddress, { lookUp: lookUpHost, localAddresses });
  const checks = found.map(async (text) => {
    try {
      const { unix, host, port } = parseEndpoint(text);
      if (!unix && (await listen.isReachedAt({ host, port }))) {
        throw new AddressError(`endpoint ${text} is the address of this proxy (--listen-addr ${listenAddress})`);
      }
    } catch (error) {
      if (error instanceof EndpointError) throw new AddressError(error.message);
      throw error;
    }
  });
  // The name of a dead member must not delay the start.
  await Promise.race([Promise.all(checks), sleep(lookupMsMax, undefined, { ref: false })]);
  return found;
}
