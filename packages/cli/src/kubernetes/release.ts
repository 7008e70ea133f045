/** One installation of the Helm chart, as its jobs see it. */
import type { Io } from "../io.ts";
import type { KubernetesApi, KubernetesObject } from "./api.ts";

export interface Release {
  readonly io: Io;
  readonly api: KubernetesApi;
  /** Of the StatefulSet. The names of all other objects begin with it. */
  readonly name: string;
}

/** Helm does not own these objects, so they outlive an uninstallation, as the volumes do. */
export const keptObject = ({ name }: Release, suffix: string, data: Record<string, string>): KubernetesObject => ({
  metadata: { name: `${name}-${suffix}`, labels: { "app.kubernetes.io/name": name } },
  data,
});

/** Returns the ID of the last cluster of this release. Undefined if it has never had one. */
export const foundedIdOf = async ({ api, name }: Release): Promise<string | undefined> =>
  (await api.get("configmaps", `${name}-founded`))?.data?.["clusterId"];

export async function recordFounding(release: Release, clusterId: string): Promise<void> {
  const known = await foundedIdOf(release);
  if (known === clusterId) return;
  const record = keptObject(release, "founded", { clusterId });
  await release.api[known === undefined ? "create" : "replace"]("configmaps", record);
}
