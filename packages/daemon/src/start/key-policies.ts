/** The TLS settings of a machine with `--cluster-key`. */
import { shellCommand } from "@quorate/api";
import { errorText, type Logger } from "@quorate/base";
import { hostName, isHost, localAddresses } from "@quorate/platform";
import type { ServerConfig } from "@quorate/config";
import { type TlsPolicies, tlsVersionsOf } from "@quorate/server";
import { parseSeedPeers } from "./seed-peers.ts";

/** Clients check the host that they have called. A seed peer may be a name for all members. */
function hostsOf(config: ServerConfig): string[] {
  const { advertiseClientUrls, listenClientUrls, initialAdvertisePeerUrls, peers, name } = config;
  const urls = [
    ...advertiseClientUrls,
    ...listenClientUrls,
    ...initialAdvertisePeerUrls,
    ...parseSeedPeers(peers, true),
  ];
  return [
    ...urls.map(({ host }) => host),
    ...config.certificateHosts,
    name,
    hostName(),
    "localhost",
    ...localAddresses(),
  ]
    .map((host) => host.replace(/\.$|%.*/, "").toLowerCase())
    .filter(isHost);
}

function keyErrorText(file: string, error: unknown): string {
  const system = error instanceof Error ? (error.cause as NodeJS.ErrnoException | undefined) : undefined;
  if (system?.code === "EACCES") return `cannot read ${file}: permission denied; make the user of the member its owner`;
  if (system?.code !== "ENOENT") return errorText(error);
  const create = shellCommand("quorateutl", "cluster-key", "new", file);
  return `${file} does not exist; copy the key of the cluster there, or create one for a new cluster with \`${create}\``;
}

/** @param earlier from the last start in this process. @throws Error of one line if the file cannot be used. */
export async function openKeyPolicies(
  config: ServerConfig,
  logger: Logger,
  earlier?: TlsPolicies,
): Promise<TlsPolicies> {
  const { KeyRing } = await import("@quorate/platform/cluster-key");
  const machine = {
    file: config.clusterKey,
    name: config.name,
    hosts: hostsOf(config),
    versions: tlsVersionsOf(config),
  };
  await earlier?.ring?.reissue(machine);
  if (earlier !== undefined) return earlier;
  const ring = await KeyRing.open(machine, logger).catch((cause: unknown) => {
    throw new Error(`--cluster-key: ${keyErrorText(config.clusterKey, cause)}`, { cause });
  });
  const client = ring.policy("clients");
  return { peer: ring.policy("members"), client, metrics: client, ring };
}
