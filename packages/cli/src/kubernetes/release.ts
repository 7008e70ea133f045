/** One installation of the Helm chart, as its jobs see it. */
import { CommandError, Exit, type Io } from "../io.ts";
import type { KubernetesApi, KubernetesObject, LabelsAndAnnotations } from "./api.ts";
import type { BootstrapRecord } from "./decisions.ts";

export interface Release {
  readonly io: Io;
  readonly api: KubernetesApi;
  /** The name of the StatefulSet. The names of all other objects begin with it. */
  readonly name: string;
  readonly marks: LabelsAndAnnotations;
}

/** Returns the error for a refusal. After its exit code, Kubernetes does not retry a job of the chart. */
export const refused = (message: string, advice: string): CommandError =>
  new CommandError(Exit.invalidInput, message, advice);

export const selectorOf = ({ marks }: Release, label: "name" | "instance"): string =>
  `app.kubernetes.io/${label}=${marks.labels?.[`app.kubernetes.io/${label}`]}`;

/** Annotations that keep Argo CD from pruning an object that has the instance label, but is in no template. */
const notPruned = {
  "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
  "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
};

/** Returns an object that Helm does not own. It outlives an uninstallation, as the volumes do. */
export const keptObject = (
  { name, marks }: Release,
  suffix: string,
  data: Record<string, string>,
): KubernetesObject => ({
  metadata: {
    name: `${name}-${suffix}`,
    labels: { "app.kubernetes.io/name": name, ...marks.labels },
    annotations: { ...marks.annotations, ...notPruned },
  },
  data,
});

/** Reads the bootstrap record. Undefined if this release has never begun to bootstrap or restore a cluster. */
export const bootstrapRecordOf = async ({ api, name }: Release): Promise<BootstrapRecord | undefined> =>
  (await api.get("configmaps", `${name}-founded`))?.data;

export async function recordBootstrap(release: Release, record: BootstrapRecord): Promise<void> {
  const verb = (await bootstrapRecordOf(release)) === undefined ? "create" : "replace";
  await release.api[verb]("configmaps", keptObject(release, "founded", { ...record }));
}
