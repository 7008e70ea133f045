/** Finds the endpoints of a cluster in DNS. */
import type { Logger } from "@quorate/base";
import { toNodeTls } from "@quorate/client";
import { hostLookups, readSystemCas } from "@quorate/platform";
import type { SrvRecord } from "node:dns";
import { connect } from "node:tls";
import { type Address, addressText, type GivenEndpoint } from "./address.ts";
import { GatewayError, networkText } from "./errors.ts";

const verifyTimeoutMs = 5000;

export interface Discovery {
  readonly domain: string;
  /** Suffix of the names of the services. Empty for none. */
  readonly serviceName: string;
  /** Use all records without connecting, also those of servers without TLS. */
  readonly isInsecure: boolean;
}

export interface DiscoveryTools {
  /** Returns the SRV records of a name. */
  readonly resolveSrv: (name: string) => Promise<readonly SrvRecord[]>;
  /** Rejects if the server has no valid certificate for the domain. */
  readonly verify: (server: Address) => Promise<void>;
  readonly logger: Logger;
}

/** An endpoint, and the URL at which the gateway asks for the members. */
export interface FoundEndpoint extends GivenEndpoint {
  readonly url: string;
}

/**
 * Makes a TLS handshake. The certificate must be valid for the domain. Its host is not enough, because an attacker who
 * forges the records chooses the host.
 *
 * @param ca CAs as PEM text. Undefined for those of the system.
 */
export function verifyServer({ host, port }: Address, domain: string, ca: string | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({
      host,
      port,
      lookup: hostLookups.forSocket().lookup,
      ...toNodeTls({ ca: ca ?? readSystemCas(), serverName: domain }),
      timeout: verifyTimeoutMs,
    });
    socket.once("timeout", () => socket.destroy(new Error("i/o timeout")));
    socket.once("error", reject);
    socket.once("secureConnect", () => {
      socket.destroy();
      resolve();
    });
  });
}

/** The SRV service that announces the endpoints of each scheme. */
const services = { https: "etcd-client-ssl", http: "etcd-client" } as const;

/** Anybody may have forged a record, so it counts only with a proof. Warns of a record that has none. */
async function isProven(endpoint: FoundEndpoint, domain: string, { verify, logger }: DiscoveryTools): Promise<boolean> {
  const { url } = endpoint;
  const error = url.startsWith("https:") ? await verify(endpoint).then(() => undefined, networkText) : "it has no TLS";
  if (error === undefined) return true;
  const advice = `this server must answer with a certificate for ${domain}, unless you pass --insecure-discovery`;
  logger.log("warn", "ignored an SRV record", { endpoint: url, error, advice });
  return false;
}

/**
 * Returns the endpoints of the domain's SRV records, and their URLs. Unless `isInsecure` is set, each server must prove
 * with its certificate that it belongs to the domain.
 *
 * @throws GatewayError if there is no record.
 */
export async function discoverSrvEndpoints(
  { domain, serviceName, isInsecure }: Discovery,
  tools: DiscoveryTools,
): Promise<readonly FoundEndpoint[]> {
  /** Returns the usable endpoints of one service, or why DNS has no answer. */
  const search = async ([scheme, service]: [string, string]): Promise<FoundEndpoint[] | string> => {
    const name = `_${service}${serviceName && `-${serviceName}`}._tcp.${domain}`;
    const records = await tools.resolveSrv(name).catch(networkText);
    if (typeof records === "string") return `lookup ${name}: ${records}`;
    const admitted = records.map(async ({ name: host, port, priority, weight }) => {
      const endpoint = { host, port, priority, weight, url: `${scheme}://${addressText({ host, port })}` };
      return isInsecure || (await isProven(endpoint, domain, tools)) ? [endpoint] : [];
    });
    return (await Promise.all(admitted)).flat();
  };
  const results = await Promise.all(Object.entries(services).map(search));
  if (results.every((one) => typeof one === "string"))
    throw new GatewayError(`dns lookup errors: ${results.join(" and ")}`);
  const usable = results.filter((one) => typeof one !== "string").flat();
  tools.logger.log("info", "discovered cluster from SRV", {
    "srv-server": domain,
    endpoints: usable.map(({ url }) => url),
  });
  return usable;
}
