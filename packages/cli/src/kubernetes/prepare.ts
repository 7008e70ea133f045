/** The hook before each change of a release. All its refusals come before the removal of members. */
import { CommandError, Exit } from "../io.ts";
import { hasCondition, type KubernetesObject, type LabelsAndAnnotations } from "./api.ts";
import { checkInitRequest } from "./bootstrap.ts";
import { deleteFailedJob } from "./init-job.ts";
import { applyShrink, readReleaseMembers, withKeyFlags } from "./members.ts";
import { healthOf, isPodRunning, showsMember } from "./pods.ts";
import { bootstrapRecordOf, recordBootstrap, refused, type Release, selectorOf } from "./release.ts";
import { ensureSecrets, type WantedSecrets } from "./secrets.ts";
import { decideShrink, type RestartFacts, restartRisks, type InitRequest, requestText } from "./decisions.ts";

/** The new values. The flags of `quorate kubernetes prepare` explain them. */
export interface ReleaseChange {
  readonly domain: string;
  readonly replicas: number;
  readonly isInsecure: boolean;
  readonly chart: string;
  /** Identifies the new pod template. Empty for the first version of the chart, whose role cannot list objects. */
  readonly template: string;
  readonly forceRestart: string;
  readonly job: string;
  readonly secrets: WantedSecrets;
  readonly request: InitRequest;
}

interface ReleaseState {
  readonly set: KubernetesObject | undefined;
  readonly pods: readonly KubernetesObject[];
  /** The current number of replicas. Undefined before the installation. */
  readonly replicasNow: number | undefined;
}

const podNames = ({ name }: Release, length: number): string[] => Array.from({ length }, (_, at) => `${name}-${at}`);

/** Refuses to rename the StatefulSet. Helm would delete the members, and bootstrap an empty cluster on new volumes. */
async function checkName(release: Release, chart: string): Promise<void> {
  const earlier = (await release.api.list("statefulsets", selectorOf(release, "instance"))).find(
    ({ metadata, spec }) =>
      metadata.name !== release.name &&
      spec?.template.spec.containers[0]?.name === "quorate" &&
      (spec.template.metadata.annotations?.["quorate/chart"] ?? chart) === chart,
  )?.metadata.name;
  if (earlier === undefined) return;
  throw refused(
    `the members of this release have the name ${earlier}, and would lose their volumes as ${release.name}`,
    `Nothing was changed. Set nameOverride and fullnameOverride as before.`,
  );
}

async function readReleaseState(
  release: Release,
  { template, chart, replicas, request }: ReleaseChange,
): Promise<ReleaseState> {
  const set = await release.api.get("statefulsets", release.name);
  if (template === "") return { set, pods: [], replicasNow: set?.spec?.replicas };
  if (set === undefined) await checkName(release, chart);
  const pods = await release.api.list("pods", selectorOf(release, "name"));
  // The pods outlive their StatefulSet while it is replaced for larger volumes.
  const counts = pods.flatMap(({ metadata: { name, deletionTimestamp } }) =>
    deletionTimestamp === undefined ? Number(name.slice(release.name.length + 1)) + 1 || [] : [],
  );
  const running = set?.spec?.replicas ?? (counts.length === 0 ? undefined : Math.max(...counts));
  const record = await bootstrapRecordOf(release);
  const recorded = record?.clusterId === request.replaces ? 0 : Number(record?.replicas ?? 0);
  return { set, pods, replicasNow: recorded > Math.max(replicas, running ?? 0) ? recorded : running };
}

async function recordChange(release: Release, { replicas, request }: ReleaseChange): Promise<void> {
  const record = await bootstrapRecordOf(release);
  if (record === undefined && request.source === "") return;
  const size = record?.clusterId === undefined ? {} : { replicas: String(replicas) };
  await recordBootstrap(release, { ...record, ...size, wanted: requestText(request) });
}

async function checkRestart(
  release: Release,
  { template, replicas, forceRestart }: ReleaseChange,
  { set, pods, replicasNow = 0 }: ReleaseState,
  cluster: Omit<RestartFacts, "pods">,
): Promise<void> {
  const differs = (marks: LabelsAndAnnotations | undefined): boolean =>
    marks?.annotations?.["quorate/template"] !== template;
  // The code for `forceRestart`. Each change raises the generation, so a code left in the values works only once.
  const code = `${template}-${set?.metadata.generation ?? 0}`;
  if (!differs(set?.spec?.template.metadata) || forceRestart === code) return;
  const staying = podNames(release, Math.min(replicas, replicasNow)).map(async (name) => {
    const pod = pods.find(({ metadata }) => metadata.name === name);
    return { ...(await healthOf(release.io, name, pod)), restarts: differs(pod?.metadata) };
  });
  const risks = restartRisks({ ...cluster, pods: await Promise.all(staying) });
  if (risks.length === 0) return;
  throw refused(
    `this change restarts the pods, which may stop the cluster: ${risks.join("; ")}`,
    `No pod or member was changed. Repair the cluster first. If this change is the repair, upgrade with --set forceRestart=${code}.`,
  );
}

async function prepareMembers(
  release: Release,
  change: ReleaseChange,
  present: ReleaseState,
  access: readonly string[],
): Promise<number> {
  const { io, name } = release;
  const { domain, replicas } = change;
  const { replicasNow, pods } = present;
  if (replicasNow === undefined) return Exit.success;
  // A cluster without a ready pod has no quorum to lose, and can remove no member.
  const isDown = pods.length > 0 && !pods.some((pod) => hasCondition(pod, "Ready"));
  if (isDown && replicas >= replicasNow) return Exit.success;
  const endpoints = podNames(release, replicas).map((pod) => `${pod}.${domain}:2379`);
  const flags = [...access, `--endpoints=${endpoints.join()}`];
  const answer = await readReleaseMembers(io, flags);
  const members = answer instanceof CommandError ? undefined : answer;
  const shrink = decideShrink({ name, domain, replicas, replicasNow, members });
  if (answer instanceof CommandError) {
    if (shrink.kind === "no-quorum") {
      const message = `the cluster cannot shrink from ${replicasNow} to ${replicas}, because ${answer.message}`;
      const start =
        pods.length < replicasNow ? ` If pods are missing, first start them with replicas=${replicasNow}.` : "";
      throw new CommandError(answer.exitCode, message, `No pod or member was changed.${start} ${answer.explanation}`);
    }
    io.err(`Warning: the cluster was not searched for surplus members, because ${answer.message}\n`);
  }
  await checkRestart(release, change, present, { members, shrink });
  return shrink.kind === "apply" ? await applyShrink(io, flags, shrink) : Exit.success;
}

/** Returns the exit status. */
export async function prepareChange(release: Release, change: ReleaseChange): Promise<number> {
  const { api, io } = release;
  const { secrets, job } = change;
  const present = await readReleaseState(release, change);
  await checkInitRequest(release, change.request, () => showsMember(io, present.pods));
  // The Job waits for the key of a parent chart. Pods that run must not be restarted for a key that may never come.
  const mayComeLater = secrets.keySecret !== "" && job !== "" && !present.pods.some(isPodRunning);
  const comesLater = mayComeLater && (await api.get("secrets", secrets.keySecret)) === undefined;
  const key = comesLater ? undefined : await ensureSecrets(release, secrets);
  if (job !== "") await deleteFailedJob(release, job);
  const status = await withKeyFlags(change.isInsecure ? undefined : key, (access) =>
    prepareMembers(release, change, present, access),
  );
  if (status === Exit.success && change.template !== "") await recordChange(release, change);
  return status;
}
