/** Runs `quorate init` unless the release has had a cluster. Empty pods cannot know that, so a ConfigMap records it. */
import { hexId } from "@quorate/base";
import { findCluster } from "@quorate/machine";
import type { CommandError } from "../io.ts";
import type { LifecycleContext } from "../lifecycle/context.ts";
import { type initOptions, runInit } from "../lifecycle/init.ts";
import type { Declaring } from "../pflag.ts";
import { bootstrapRecordOf, recordBootstrap, refused, type Release } from "./release.ts";
import {
  asksForNew,
  type BootstrapRecord,
  isWithdrawn,
  mayBootstrap,
  recordFor,
  type InitRequest,
  requestText,
} from "./decisions.ts";

type BootstrapContext = LifecycleContext<typeof initOptions> & { readonly options: Declaring<"source"> };

const pendingAdvice =
  "If one stays Pending, `kubectl describe pods` says why. Each member needs a worker node of its own. " +
  "For a smaller cluster, upgrade with --set spread.nodes=ScheduleAnyway, and delete the Pending pods.";

const clusterExists = (): CommandError =>
  refused(
    "init.from or init.replaces asks for a new cluster, but the pods have one",
    "Nothing was bootstrapped or restored. That needs empty volumes in all pods. To keep this cluster, upgrade with --set init.from=,init.replaces= and remove both from your files of values.",
  );

function notAllowed({ clusterId }: BootstrapRecord, { replaces, source }: InitRequest): CommandError {
  if (clusterId === undefined) {
    return refused(
      `init.replaces names the cluster ${replaces}, but this release has no record of a cluster`,
      "No cluster was bootstrapped, because the values may be left from an earlier restore. Check init.from, and add --set init.replaces=,init.enabled=true.",
    );
  }
  const backup = source
    ? `Check that ${source} is its newest backup.`
    : "Also set init.from to a backup, or the new cluster is empty.";
  return refused(
    `this release has had the cluster ${clusterId}, but no pod runs a member`,
    `No cluster was bootstrapped. If its volumes are lost for good, upgrade with --set-string init.replaces=${clusterId}. ${backup}`,
  );
}

/** Refuses a restore that `bootstrapOnce` would refuse, before Helm changes anything or keeps the values. */
export async function checkInitRequest(
  release: Release,
  request: InitRequest,
  hasMember: () => Promise<boolean>,
): Promise<void> {
  const record = (await bootstrapRecordOf(release)) ?? {};
  if (!asksForNew(record, request) || record.begun === requestText(request)) return;
  if (await hasMember()) throw clusterExists();
  if (!mayBootstrap(record, request)) throw notAllowed(record, request);
}

/** Returns the present record, if it lets this job bootstrap a cluster. */
async function allowingRecord(release: Release, c: BootstrapContext, request: InitRequest): Promise<BootstrapRecord> {
  const record = (await bootstrapRecordOf(release)) ?? {};
  // Only a job with --source can be withdrawn. The hook of the chart's first version records no request.
  if (c.options.given("source") && isWithdrawn(record, request))
    throw refused(
      "a later upgrade has changed the values under init",
      "This job has bootstrapped and restored nothing.",
    );
  if (!mayBootstrap(record, request)) throw notAllowed(record, request);
  return record;
}

export async function bootstrapOnce(release: Release, c: BootstrapContext, request: InitRequest): Promise<void> {
  const replicas = String(c.options.peers.split(",").length);
  const recordExisting = async (clusterId: string): Promise<void> => {
    const record = (await bootstrapRecordOf(release)) ?? {};
    const next = recordFor(clusterId, record, request);
    if (next === undefined) throw clusterExists();
    c.io.out(`Cluster ${clusterId} exists already. Nothing was bootstrapped or restored.\n`);
    await recordBootstrap(release, { ...next, replicas: record.replicas ?? replicas });
  };
  c.io.out(`Waiting for the pods of the members. ${pendingAdvice}\n`);
  const existing = await findCluster(c.ports, c.options.timeout);
  if (existing !== undefined) return await recordExisting(hexId(existing));
  await allowingRecord(release, c, request);
  // Reading and sending a backup can take minutes, in which the user may upgrade again.
  const beforeBootstrap = async (): Promise<void> =>
    await recordBootstrap(release, { ...(await allowingRecord(release, c, request)), begun: requestText(request) });
  const { isNew, clusterId } = await runInit({ ...c, beforeBootstrap });
  await (isNew ? recordBootstrap(release, { clusterId, ...request, replicas }) : recordExisting(clusterId));
}
