/** The connections and the credentials for S3. Both libraries are loaded with the first request. */
import { type Agent, globalAgent as httpAgent } from "node:http";
import { Agent as HttpsAgent, globalAgent } from "node:https";
import { errorText } from "@quorate/base";
import { readBytes, readSystemCas } from "@quorate/platform";
import { checkServerName } from "@quorate/platform/certificate-names";
import type { AgentConnectOpts } from "agent-base";
import { BackupError, StoreError } from "../errors.ts";
import type { AwsCredentials, S3Location } from "./location.ts";
import { type Proxies, proxyFor } from "./proxies.ts";

export const silenceMsMax = 30_000;

/** Node reuses a connection only if the check of the name belongs to the agent, and not just to the request. */
const httpsAgent = new HttpsAgent({ ...globalAgent.options, checkServerIdentity: checkServerName });

type CaBundle = Buffer | string | undefined;
type Agents = Readonly<Record<"httpAgent" | "httpsAgent", Agent>>;

/** The agents choose for each request, because the providers of credentials call other hosts than S3. */
async function agentsFor(proxies: Proxies, ca: CaBundle): Promise<Agents> {
  const { BaseAgent, HttpProxyAgent, HttpsProxyAgent } = await import("../backup-libraries.ts");
  // As in Go, a trusted CA need not be self-signed.
  const trust = { ca, allowPartialTrustChain: true, checkServerIdentity: checkServerName };
  class ChoosingAgent extends BaseAgent {
    #proxied: Agent | undefined;

    override connect(_request: unknown, options: AgentConnectOpts): Agent {
      const isSecure = options.secureEndpoint;
      if (isSecure) Object.assign(options, trust);
      const proxy = proxyFor(proxies, isSecure ? "https" : "http", options.host ?? "", Number(options.port));
      if (proxy === undefined) return isSecure ? httpsAgent : httpAgent;
      this.#proxied ??= isSecure
        ? new HttpsProxyAgent(proxy, { ...trust, keepAlive: true })
        : new HttpProxyAgent(proxy, trust);
      return this.#proxied;
    }
  }
  const agentOf = (protocol: string, defaultPort: number): Agent =>
    Object.assign(new ChoosingAgent({ keepAlive: true }), { protocol, defaultPort });
  return { httpAgent: agentOf("http:", 80), httpsAgent: agentOf("https:", 443) };
}

export class S3Access {
  /** Names the server and its proxy, for errors. */
  readonly route: string;
  readonly #location: S3Location;
  readonly #caBundle: CaBundle;
  #agents: Promise<Agents> | undefined;
  #chain: (() => Promise<AwsCredentials>) | undefined;
  #hadCredentials = false;

  /** @throws BackupError */
  constructor(location: S3Location) {
    this.#location = location;
    const { caFile, bucketUrl, proxies } = location;
    const { protocol, hostname, port, origin } = new URL(bucketUrl);
    const [scheme, usualPort] = protocol === "https:" ? (["https", 443] as const) : (["http", 80] as const);
    const proxy = proxyFor(proxies, scheme, hostname, Number(port) || usualPort);
    this.route = proxy === undefined ? origin : `${origin} through the proxy ${proxy.origin}`;
    try {
      this.#caBundle = caFile === "" ? readSystemCas() : readBytes(caFile);
    } catch (error) {
      throw new BackupError(`cannot read AWS_CA_BUNDLE, or ca_bundle in the profile: ${errorText(error)}`);
    }
  }

  agents(): Promise<Agents> {
    return (this.#agents ??= agentsFor(this.#location.proxies, this.#caBundle));
  }

  /** The chain renews temporary credentials before they end. @throws StoreError */
  async credentials(): Promise<AwsCredentials> {
    const { credentials, region, name } = this.#location;
    if (credentials !== undefined) return credentials;
    const { defaultProvider } = await (await import("../backup-libraries.ts")).loadProviders();
    const requestHandler = { ...(await this.agents()), requestTimeout: silenceMsMax, throwOnRequestTimeout: true };
    this.#chain ??= defaultProvider({
      ignoreCache: true,
      clientConfig: { requestHandler },
      parentClientConfig: { region },
    });
    try {
      const found = await this.#chain();
      this.#hadCredentials = true;
      return found;
    } catch (error) {
      throw new StoreError(
        this.#hadCredentials ? "away" : "refused",
        `found no credentials for ${name}: ${errorText(error)}`,
        "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give this machine or pod a role.",
      );
    }
  }

  /** Credentials in a file do not tell when they end. @returns true if the chain has other ones by now. */
  async maybeRenew(refused: AwsCredentials): Promise<boolean> {
    this.#chain = undefined;
    const { accessKeyId, sessionToken } = await this.credentials();
    return accessKeyId !== refused.accessKeyId || sessionToken !== refused.sessionToken;
  }
}
