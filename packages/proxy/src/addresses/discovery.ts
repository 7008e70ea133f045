/** Finds the endpoints of a cluster in DNS. */
import { errorText, type Logger } from "@quorate/base";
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

async function find(scheme: string, name: string, tools: DiscoveryTools): Promise<FoundEndpoint[]> {
  try {
    const records = await tools.resolveSrv(name);
    return records.map(({ name: host, port, priority, weight }) => {
      const url = `${scheme}://${addressText({ host, port })}`;
      return { host, port, priority, weight, url };
    });
  } catch (error) {
    throw new Error(`lookup ${name}: ${networkText(error)}`, { cause: error });
  }
}

/** Returns the endpoints of all records. One of the two services is enough. */
async function findAll({ domain, serviceName }: Discovery, tools: DiscoveryTools): Promise<FoundEndpoint[]> {
  const suffix = serviceName === "" ? "" : `-${serviceName}`;
  const [secure, plain] = await Promise.allSettled([
    find("https", `_etcd-client-ssl${suffix}._tcp.${domain}`, tools),
    find("http", `_etcd-client${suffix}._tcp.${domain}`, tools),
  ]);
  if (secure.status === "rejected" && plain.status === "rejected") {
    throw new GatewayError(`dns lookup errors: ${errorText(secure.reason)} and ${errorText(plain.reason)}`);
  }
  return [secure, plain].flatMap((result) => (result.status === "fulfilled" ? result.value : []));
}

/** Returns the reason why an endpoint cannot be used. Undefined if it is secure. */
async function refusal(found: FoundEndpoint, tools: DiscoveryTools): Promise<string | undefined> {
  if (!found.url.startsWith("https:")) return `"${found.url}" is insecure`;
  try {
    await tools.verify(found);
    return undefined;
  } catch (error) {
    return `"${found.url}" failed to dial (${networkText(error)})`;
  }
}

/**
 * Returns the endpoints of the domain's SRV records, and their URLs. Unless `isInsecure` is set, each server must prove
 * with its certificate that it belongs to the domain.
 *
 * @throws GatewayError if there is no record.
 */
export async function discoverSrvEndpoints(
  discovery: Discovery,
  tools: DiscoveryTools,
): Promise<readonly FoundEndpoint[]> {
  const found = await findAll(discovery, tools);
  const log = (level: "info" | "warn", message: string, list: readonly FoundEndpoint[], more = {}): void => {
    const endpoints = list.map(({ url }) => url);
    tools.logger.log(level, message, { "srv-server": discovery.domain, endpoints, ...more });
  };
  log("info", "discovered cluster from SRV", found);
  if (discovery.isInsecure) return found;
  log("info", "validating discovered SRV endpoints", found);
  const refusals = await Promise.all(found.map((one) => refusal(one, tools)));
  const secure = found.filter((_, at) => refusals[at] === undefined);
  const reasons = refusals.filter((reason) => reason !== undefined);
  if (reasons.length === 0) log("info", "using validated discovered SRV endpoints", secure);
  else log("warn", "failed to validate discovered endpoints", secure, { error: reasons.join(",") });
  return secure;
}
