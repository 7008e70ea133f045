import type { ServerConfig } from "@quorate/config";
import type { StartMode } from "@quorate/member";
import { NodeDisk } from "@quorate/platform";
import { memberOptions } from "@quorate/server";

/**
 * Returns the peer URLs at which the settings expect the cluster: `--peers`, or else `--initial-cluster`.
 *
 * @param hasMember a member with data ignores `--initial-cluster`, which may be out of date.
 * @throws BootError if that flag is invalid.
 */
export async function seedUrlsOf(
  config: ServerConfig,
  hasMember: boolean,
  mode: StartMode,
): Promise<readonly string[]> {
  if (mode.kind === "start") return await mode.peers.seedPeers();
  return hasMember ? [] : [...memberOptions(config, new NodeDisk()).initialCluster.values()].flat();
}
