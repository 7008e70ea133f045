/** Prepares the volumes of a pod, and translates its container into arguments of `podman run`. */
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import { api, hostAddress, type Pod, type ValueSource, type Volume } from "./objects.ts";

async function secretOf(name: string): Promise<Record<string, string>> {
  const { data = {} } = await api("GET", `secrets/${name}`);
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}

async function filesOf({ spec }: Pod, { secret, projected }: Volume): Promise<Record<string, string>> {
  if (secret !== undefined) return await secretOf(secret.secretName);
  if (projected === undefined) return {};
  const { status } = await api<{ status: { token: string } }>(
    "POST",
    `serviceaccounts/${spec.serviceAccountName}/token`,
    {},
  );
  return { ...(await api("GET", "configmaps/kube-root-ca.crt")).data, token: status.token, namespace: "default" };
}

/** As in Kubernetes, root owns the volume, and the pod has access through its group. */
async function folderOf(dir: string, pod: Pod, volume: Volume): Promise<string> {
  const claim = volume.persistentVolumeClaim?.claimName;
  const { metadata } = claim === undefined ? pod : await api("GET", `persistentvolumeclaims/${claim}`);
  if (metadata.deletionTimestamp !== undefined) throw new Error(`${metadata.name} is being deleted`);
  const folder = `${dir}/volumes/${metadata.uid}-${claim ?? volume.name}`;
  mkdirSync(folder, { recursive: true });
  chownSync(folder, 0, pod.spec.securityContext.fsGroup);
  chmodSync(folder, 0o2775);
  for (const [name, text] of Object.entries(await filesOf(pod, volume)))
    writeFileSync(`${folder}/${name}`, text, { mode: volume.secret?.defaultMode ?? 0o640 });
  return folder;
}

async function valueOf({ metadata, spec }: Pod, source: ValueSource): Promise<string> {
  if ("secretKeyRef" in source) return (await secretOf(source.secretKeyRef.name))[source.secretKeyRef.key] ?? "";
  const path = source.fieldRef.fieldPath;
  if (path === "spec.nodeName") return spec.nodeName ?? "";
  const label = /\['(.*)'\]/.exec(path)?.[1];
  if (label !== undefined) return metadata.labels?.[label] ?? "";
  return Reflect.get(metadata, path.replace("metadata.", "")) as string;
}

/** @throws if a Secret or a PVC is missing. */
export async function containerFlags(dir: string, pod: Pod): Promise<string[]> {
  const [container] = pod.spec.containers;
  const env: Record<string, string> = { KUBERNETES_SERVICE_HOST: hostAddress, KUBERNETES_SERVICE_PORT: "6443" };
  const expand = (text: string): string =>
    text.replaceAll(/\$\$|\$\((\w+)\)/g, (all, name?: string) => (name === undefined ? "$" : (env[name] ?? all)));
  for (const { secretRef } of container.envFrom ?? []) Object.assign(env, await secretOf(secretRef.name));
  for (const { name, value = "", valueFrom } of container.env ?? [])
    env[name] = valueFrom === undefined ? expand(value) : await valueOf(pod, valueFrom);
  const mounts = container.volumeMounts.map(async ({ name, mountPath, readOnly }) => {
    const folder = await folderOf(dir, pod, pod.spec.volumes.find((volume) => volume.name === name) as Volume);
    return `--volume=${folder}:${mountPath}:${readOnly === true ? "ro" : "rw"}`;
  });
  const { runAsUser, runAsGroup } = pod.spec.securityContext;
  return [
    ...(await Promise.all(mounts)),
    ...Object.entries(env).map(([name, value]) => `--env=${name}=${value}`),
    `--name=${pod.metadata.name}`,
    `--hostname=${pod.metadata.name}`,
    `--user=${runAsUser}:${runAsGroup}`,
    `--memory=${container.resources.limits.memory.replace("i", "")}`,
    `--read-only=${container.securityContext.readOnlyRootFilesystem}`,
    "--read-only-tmpfs=false",
    `--cap-drop=${container.securityContext.capabilities.drop.join()}`,
    "--security-opt=no-new-privileges",
    ...(container.command ? [`--entrypoint=${JSON.stringify(container.command.map(expand))}`] : []),
    container.image,
    ...(container.args ?? []).map(expand),
  ];
}
