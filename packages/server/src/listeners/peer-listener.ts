import { hexId, type Logger } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { PeerTransport } from "@quorate/peer";
import type { ServerConfig } from "@quorate/config";

/**
 * Opens the peer ports, and logs that with etcd's messages.
 *
 * @returns the port of the first URL; undefined for a socket file.
 */
export async function listenToPeers(
  transport: PeerTransport,
  member: Member,
  config: ServerConfig,
  logger: Logger,
): Promise<number | undefined> {
  const id = { "local-member-id": hexId(member.id) };
  logger.log("info", "starting etcd server", {
    ...id,
    "local-server-version": config.etcdVersion,
    "cluster-id": hexId(member.clusterId),
    "cluster-version": member.stateMachine.membership.clusterVersion || "to_be_decided",
  });
  const listening = await transport.listen(config.listenPeerUrls.map((url) => url.text));
  logger.log("info", "now serving peer/client/metrics", {
    ...id,
    "initial-advertise-peer-urls": config.initialAdvertisePeerUrls.map((url) => url.text),
    "listen-peer-urls": config.listenPeerUrls.map((url) => url.text),
    "advertise-client-urls": config.advertiseClientUrls.map((url) => url.text),
    "listen-client-urls": config.listenClientUrls.map((url) => url.text),
    "listen-metrics-urls": config.listenMetricsUrls.map((url) => url.text),
  });
  for (const address of listening.addresses) logger.log("info", "serving peer traffic", { address });
  return Number(listening.addresses[0]?.split(":").at(-1)) || undefined;
}
