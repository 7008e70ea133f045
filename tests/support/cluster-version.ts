import { waitFor } from "./wait.ts";

/**
 * Waits until each member reports the final cluster version. As in etcd, a cluster has the version 3.0.0 for some
 * seconds if it elects its first leader before all members answer.
 */
export async function untilClusterVersion(endpoints: readonly string[]): Promise<void> {
  for (const url of endpoints)
    await waitFor(`the cluster version at ${url}`, async () =>
      /"etcdcluster":"3\.[1-9]/.test(await (await fetch(`${url}/version`)).text()),
    );
}
