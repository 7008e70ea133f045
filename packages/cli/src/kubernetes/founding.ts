/** Runs `quorate init` unless the release has had a cluster. Empty pods cannot know that, so a ConfigMap records it. */
import { hexId } from "@quorate/base";
import { findCluster } from "@quorate/member";
import type { CommandError } from "../io.ts";
import type { LifecycleContext } from "../lifecycle/context.ts";
import { runInit } from "../lifecycle/init.ts";
import { foundingOf, recordFounding, refused, type Release } from "./release.ts";
import { asksForNew, type Founding, isWithdrawn, mayFound, recordFor, type Wish, wishText } from "./verdicts.ts";

const clusterExists = (): CommandError =>
  refused(
    "init.from or init.replaces asks for a new cluster, but the pods have one",
    "Nothing was founded or restored. That needs empty volumes in all pods. To keep this cluster, upgrade with --set init.from=,init.replaces= and remove both from your files of values.",
  );

function notAllowed({ clusterId }: Founding, { replaces, source }: Wish): CommandError {
  if (clusterId === undefined) {
    return refused(
      `init.replaces names the cluster ${replaces}, but this release has no record of a cluster`,
      "No cluster was founded, because the values may be left from an earlier restore. Check init.from, and add --set init.replaces=,init.enabled=true.",
    );
  }
  const backup = source
    ? `Check that ${source} is its newest backup.`
    : "Also set init.from to a backup, or the new cluster is empty.";
  return refused(
    `this release has had the cluster ${clusterId}, but no pod runs a member`,
    `No cluster was founded. If its volumes are lost for good, upgrade with --set-string init.replaces=${clusterId}. ${backup}`,
  );
}

/** Refuses a restore that `foundOnce` would refuse, before Helm changes anything or keeps the values. */
export async function checkWish(release: Release, wish: Wish, hasMember: () => Promise<boolean>): Promise<void> {
  const record = (await foundingOf(release)) ?? {};
  if (!asksForNew(record, wish) || record.begun === wishText(wish)) return;
  if (await hasMember()) throw clusterExists();
  if (!mayFound(record, wish)) throw notAllowed(record, wish);
}

/** Returns the present record, if it lets this job found a cluster. */
async function allowingRecord(release: Release, c: LifecycleContext, wish: Wish): Promise<Founding> {
  const record = (await foundingOf(release)) ?? {};
  // The hook of the first chart records nothing.
  if (c.options.given("source") && isWithdrawn(record, wish))
    throw refused("a later upgrade has changed the values under init", "This job has founded and restored nothing.");
  if (!mayFound(record, wish)) throw notAllowed(record, wish);
  return record;
}

export async function foundOnce(release: Release, c: LifecycleContext, wish: Wish): Promise<void> {
  const replicas = String(c.options.string("peers").split(",").length);
  const recordExisting = async (clusterId: string): Promise<void> => {
    const record = (await foundingOf(release)) ?? {};
    const next = recordFor(clusterId, record, wish);
    if (next === undefined) throw clusterExists();
    c.io.out(`Cluster ${clusterId} exists already. Nothing was founded or restored.\n`);
    await recordFounding(release, { ...next, replicas: record.replicas ?? replicas });
  };
  const existing = await findCluster(c.ports, c.options.number("timeout"));
  if (existing !== undefined) return await recordExisting(hexId(existing));
  await allowingRecord(release, c, wish);
  // Reading and sending a backup can take minutes, in which the user may upgrade again.
  const beforeFounding = async (): Promise<void> =>
    await recordFounding(release, { ...(await allowingRecord(release, c, wish)), begun: wishText(wish) });
  const { isNew, clusterId } = await runInit({ ...c, beforeFounding });
  await (isNew ? recordFounding(release, { clusterId, ...wish, replicas }) : recordExisting(clusterId));
}
