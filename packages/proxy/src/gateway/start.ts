import type { Clock, Logger, Random } from "@quorate/base";
import { Client, type Connect, type TlsOptions, type User } from "@quorate/client";
import { searchSrv } from "@quorate/platform";
import { type Address, addressText, type GivenEndpoint, parseAddress, withoutScheme } from "../addresses/address.ts";
import { discoverSrvEndpoints, type Discovery, type FoundEndpoint, verifyServer } from "../addresses/discovery.ts";
import { AddressError, GatewayError, networkText } from "../addresses/errors.ts";
import { TcpGateway } from "./gateway.ts";
import { type HostTools, ListenAddress, lookUpHost } from "../addresses/listen-address.ts";
import { MemberFollower, readMemberAddresses } from "./member-follower.ts";

export interface GatewaySettings {
  /** `host:port` */
  readonly listenAddress: string;
  /** `host:port` or URLs. With `discovery`, they are used only if it finds no endpoint. */
  readonly endpoints: readonly string[];
  readonly discovery: Discovery | undefined;
  /** CAs of the members as PEM text. With it, endpoints without a scheme use TLS. */
  readonly ca: string | undefined;
  /** For members that require a certificate. It counts only for the member list. */
  readonly credentials?: TlsOptions | undefined;
  /** For the member list. */
  readonly user: User | undefined;
  readonly connect: Connect;
  readonly retryDelayMs: number;
  /** The same as a Go duration, for log lines. */
  readonly retryDelayText: string;
}

/** What the gateway uses of its process. */
export interface GatewayPorts {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly random: Random;
  readonly localAddresses: HostTools["localAddresses"];
}

function parseEndpoint(text: string): FoundEndpoint {
  const address = withoutScheme(text);
  const parsed = parseAddress(address);
  if (parsed === undefined) throw new AddressError(`error parsing endpoint ${JSON.stringify(address)}`);
  const scheme = /^https?:\/\//i.exec(text)?.[0] ?? "";
  return { ...parsed, priority: 0, weight: 0, url: `${scheme}${addressText(parsed)}` };
}

/** What the gateway needs to reach the cluster, and to ask it for its members. */
interface Source {
  readonly endpoints: readonly FoundEndpoint[];
  /** Undefined if only endpoints with the scheme `https` use TLS. */
  readonly tls: TlsOptions | undefined;
}

async function findSource({ discovery, endpoints, ca, credentials }: GatewaySettings, logger: Logger): Promise<Source> {
  const tls = ca === undefined ? undefined : { ca, ...credentials };
  if (discovery !== undefined) {
    const { domain, isInsecure } = discovery;
    const verify = (server: Address): Promise<void> => verifyServer(server, domain, ca);
    const found = await discoverSrvEndpoints(discovery, { resolveSrv: searchSrv, verify, logger });
    // The certificates are valid for the domain. They may not name the hosts.
    if (found.length > 0) return { endpoints: found, tls: isInsecure ? tls : { ...tls, serverName: domain } };
  }
  return { endpoints: endpoints.map(parseEndpoint), tls };
}

/**
 * Starts a gateway that follows the members of the cluster. It runs until the process ends.
 *
 * @throws GatewayError if there is no endpoint, or if an address cannot be used.
 */
export async function startGateway(settings: GatewaySettings, ports: GatewayPorts): Promise<void> {
  const source = await findSource(settings, ports.logger);
  const { localAddresses } = ports;
  const listen = await ListenAddress.parse(settings.listenAddress, { lookUp: lookUpHost, localAddresses });
  const endpoints: GivenEndpoint[] = [];
  for (const endpoint of source.endpoints) endpoints.push(await listen.check(endpoint));
  if (endpoints.length === 0) throw new AddressError("no endpoints found");

  const { connect, user } = settings;
  const client = new Client({ endpoints: source.endpoints.map(({ url }) => url), tls: source.tls, user, connect });
  const follower = new MemberFollower({
    ...ports,
    read: () => readMemberAddresses(client, (address) => listen.isReachedAt(address)),
    onMembers: (members) => gateway.follow(members),
  });
  const { retryDelayMs, retryDelayText } = settings;
  const onLoss = (): void => follower.readSoon();
  const gateway = new TcpGateway({ ...ports, endpoints, retryDelayMs, retryDelayText, onLoss });
  try {
    await gateway.open(listen);
  } catch (error) {
    throw new GatewayError(`listen tcp ${addressText(listen)}: ${networkText(error)}`, { cause: error });
  }
  follower.start();
}
