/** Runs `quorate init` unless the release has had a cluster. Empty pods cannot know that, so a ConfigMap records it. */
import { hexId } from "@quorate/base";
import { findCluster } from "@quorate/member";
import { CommandError, Exit } from "../io.ts";
import type { LifecycleContext } from "../lifecycle/context.ts";
import { init } from "../lifecycle/init.ts";
import { foundedIdOf, recordFounding, type Release } from "./release.ts";
import { mayFound } from "./verdicts.ts";

export async function foundOnce(release: Release, c: LifecycleContext, replacedId: string): Promise<void> {
  const find = (): Promise<bigint | undefined> => findCluster(c.ports, c.options.number("timeout"));
  let clusterId = await find();
  if (clusterId === undefined) {
    const foundedId = await foundedIdOf(release);
    if (!mayFound({ foundedId, replacedId })) {
      throw new CommandError(
        Exit.error,
        `all pods are empty, but this release has had the cluster ${foundedId}`,
        `No cluster was founded. If its volumes are lost for good, upgrade with --set-string init.replaces=${foundedId}. Also set init.from to a backup, or the new cluster is empty.`,
      );
    }
    await init.run(c);
    clusterId = await find();
    if (clusterId === undefined) throw new CommandError(Exit.error, "all pods have lost their data after the founding");
  } else c.io.out(`Cluster ${hexId(clusterId)} exists already. Nothing was founded or restored.\n`);
  await recordFounding(release, hexId(clusterId));
}
