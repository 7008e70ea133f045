import { waitFor } from "./wait.ts";

/**
 * Waits until each member has stored the final cluster version. As in etcd, a cluster has the version 3.0.0 for a
 * moment if it elects its first leader before all members answer. Only the peer ports show that.
 */
export async function untilClusterVersion(peerUrls: readonly string[]): Promise<void> {
  for (const url of peerUrls)
    await waitFor(`the cluster version at ${url}`, async () =>
      /"etcdcluster":"3\.[1-9]/.test(await (await fetch(`${url}/version`)).text()),
    );
}
