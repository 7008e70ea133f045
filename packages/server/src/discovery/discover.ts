/** Completes the flags of a new member that uses discovery. Loaded only then. */
import { resolveSrv } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { KvError } from "@quorate/api";
import { errorText, hexId, type Logger } from "@quorate/base";
import { Client, CompactedError, isTemporary, type TlsOptions, type User } from "@quorate/client";
import { BootError, newCluster } from "@quorate/datadir";
import type { PeerRpcPort } from "@quorate/member";
import { completeNames, pemText, readBytes, readSystemCas } from "@quorate/platform";
import type { DiscoveryConfig, ServerConfig } from "@quorate/config";
import { clusterFromRegistry } from "./registry.ts";
import { clusterFromSrv } from "./srv.ts";

const pauseMsMax = 30_000;

function tlsOf({
  certFile,
  keyFile,
  caCertFile,
  insecureTransport,
  insecureSkipTlsVerify,
  endpoints,
}: DiscoveryConfig): TlsOptions | undefined {
  const [cert, key, ca] = [certFile, keyFile, caCertFile].map((path) =>
    path === "" ? undefined : pemText(readBytes(path)),
  );
  const isSecure = !insecureTransport || insecureSkipTlsVerify || endpoints.some((url) => url.startsWith("https:"));
  if (!isSecure && (cert ?? key ?? ca) === undefined) return undefined;
  return { cert, key, ca: ca ?? readSystemCas(), insecureSkipVerify: insecureSkipTlsVerify };
}

function userOf({ user, password }: DiscoveryConfig): User | undefined {
  if (user === "") return undefined;
  const name = password === "" ? user.replace(/:.*/s, "") : user;
  return { name, password: password || user.slice(name.length + 1) };
}

async function askRegistry(
  { discovery, name }: ServerConfig,
  peerUrls: readonly string[],
  logger: Logger,
): Promise<string> {
  const {
    endpoints,
    token,
    requestTimeoutMs: timeoutMs,
    dialTimeoutMs,
    keepaliveTimeMs,
    keepaliveTimeoutMs,
  } = discovery;
  const id = newCluster(new Map([[name, peerUrls]]), token)
    .members.map((member) => hexId(member.id))
    .join();
  const client = new Client({
    endpoints,
    timeoutMs,
    dialTimeoutMs,
    keepaliveTimeMs,
    keepaliveTimeoutMs,
    tls: tlsOf(discovery),
    user: userOf(discovery),
  });
  try {
    for (let pauseMs = 500; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
      try {
        return await clusterFromRegistry(client, { token, id, name, peerUrls }, logger);
      } catch (error) {
        if (!(error instanceof CompactedError) && !isTemporary(error)) throw error;
        logger.log("warn", "retry connecting to discovery service", {
          endpoints,
          error: error.explanation ?? error.message,
        });
        await sleep(pauseMs);
      }
    }
  } finally {
    await client.close();
  }
}

/** Returns the configuration with the members that were found. Rejects with `BootError`. */
export async function discover(config: ServerConfig, peerRpc: PeerRpcPort, logger: Logger): Promise<ServerConfig> {
  const { discovery, name, peerTls } = config;
  const peerUrls = config.initialAdvertisePeerUrls.map((url) => url.text).sort();
  if (discovery.srv !== "") {
    const isSame = async (a: string, b: string): Promise<boolean> => (await peerRpc.sameUrls([a], [b])).same;
    const initialCluster = await clusterFromSrv(
      { domain: discovery.srv, serviceName: discovery.srvName, name, peerUrls },
      { completeNames, resolveSrv, isSame },
    );
    if (initialCluster.includes("https://") && peerTls.trustedCaFile === "" && !peerTls.autoTls) {
      throw new BootError(
        "--discovery-srv needs --peer-trusted-ca-file for https, because forged records could name any host with a public certificate",
      );
    }
    logger.log("info", "got bootstrap from DNS for etcd-server", { "initial-cluster": initialCluster });
    return { ...config, initialCluster };
  }
  if (config.initialClusterState !== "new")
    throw new BootError("--discovery-endpoints only bootstraps a cluster; use 'quorate join' to add a member");
  try {
    const initialCluster = await askRegistry(config, peerUrls, logger);
    logger.log("info", "discovery joined cluster successfully", { "initial-cluster": initialCluster });
    return { ...config, initialCluster, initialClusterToken: discovery.token };
  } catch (error) {
    if (error instanceof BootError) throw error;
    const advice = error instanceof KvError ? "check --discovery-user" : "check the --discovery-* flags";
    throw new BootError(`failed to join discovery cluster: ${errorText(error)}; ${advice}`, { cause: error });
  }
}
