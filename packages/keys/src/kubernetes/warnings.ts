/** Sentences about what an undo of objects cannot bring back, and about volumes that a deletion would destroy. */
import { shellWord } from "@quorate/api";
import { textOfBytes } from "@quorate/base";
import { toBuffer } from "../quoting.ts";
import type { ObjectChange, Surroundings } from "./changes.ts";
import { isKeyInUse } from "./harms.ts";
import { type NamespaceKey, namespaceKey } from "./key-shapes.ts";
import { encryptionOf, isEncryptedObject, isMarkedForDeletion, objectOf } from "./objects.ts";
import { passiveKinds } from "./write-order.ts";

export const unknownFormatAdvice: string =
  "The API server may compress its objects, or store CBOR or YAML. " +
  "Name a time before the deletion began, with --to-time or --to-revision, and add --force.";

async function volumeWarning(around: Surroundings, { root, name, object }: ObjectChange): Promise<string | undefined> {
  const [volume] = object?.texts("volume") ?? [];
  if (volume === undefined) return undefined;
  const stored = await around.afterWrites(`${root}persistentvolumes/${volume}`);
  if (stored === undefined || isMarkedForDeletion(stored))
    return `The volume ${volume} was deleted, and cannot come back. Its claim ${name} returns without data.`;
  const [uid, ...holder] = (["claimUid", "claimNamespace", "claimName"] as const).map(
    (field) => objectOf(stored)?.texts(field)[0],
  );
  if (uid === undefined || uid === object?.texts("uid")[0]) return undefined;
  return `The volume ${volume} now belongs to another claim, ${holder.join("/")}. Its old claim ${name} returns without it.`;
}

/** Helm writes a record twice to install a release, and a third time to supersede or to uninstall it. */
function helmWarning(around: Surroundings, { key, name, namespace, wanted, object }: ObjectChange): string | undefined {
  const [, release, number] = /^sh\.helm\.release\.v1\.(.+)\.v(\d+)$/.exec(name) ?? [];
  if (release === undefined || around.writes.has(textOfBytes(key).replace(/\d+$/, `${Number(number) + 1}`)))
    return undefined;
  if (object ? !toBuffer(wanted.value).includes("uninstalling") : wanted.version < 3) return undefined;
  return `Helm's record of ${release} ${object ? "returns" : "may return"} as uninstalling. When the objects are back, \`helm rollback -n ${namespace} ${release} ${number}\` makes the release usable again.`;
}

async function warningOf(around: Surroundings, change: ObjectChange): Promise<string | undefined> {
  const { root, resource, namespace, name, object, wanted, now } = change;
  if (namespace !== undefined && (await around.afterWrites(namespaceKey(root, namespace))) === undefined)
    return `The namespace ${namespace} does not exist. \`quoratectl undo --namespace ${namespace}\` brings it back.`;
  if (resource === "persistentvolumeclaims") return await volumeWarning(around, change);
  if (resource === "services/specs" && object === undefined)
    return "The addresses of unreadable Services cannot be reserved. Restart each kube-apiserver afterwards, which reserves them.";
  if (resource === "services/specs" && !now && object?.texts("serviceType")[0] === "LoadBalancer")
    return `The load balancer of the Service ${name} cannot come back. A new one may get another address.`;
  if (isEncryptedObject(wanted.value) && (await isKeyInUse(around, change)) === undefined)
    return `No object shows whether the API server still has the key ${encryptionOf(wanted.value)}. If you have removed it, do not go on.`;
  return undefined;
}

export async function warningsOf(around: Surroundings, objects: readonly ObjectChange[]): Promise<string[]> {
  const warnings = new Set<string | undefined>();
  for (const change of objects) warnings.add(await warningOf(around, change)).add(helmWarning(around, change));
  const hidden = objects.filter(({ resource, object, now }) => !object && !now && !passiveKinds.has(resource));
  if (hidden.length > 0)
    warnings.add(
      `The owners and volumes of the ${[...new Set(hidden.map(({ resource }) => resource))].join(", ")} cannot be read. ` +
        "Stop kube-controller-manager on all nodes before you go on, or it may delete them again. " +
        "Start it afterwards, and repeat this command a minute later, which must find nothing to undo.",
    );
  return [...warnings].filter((one) => one !== undefined);
}

/** Returns the lines that keep the disks of a namespace when it goes. Empty if none is in danger. */
export async function retainAdvice(around: Surroundings, { root, name }: NamespaceKey): Promise<string[]> {
  const volumes = new Set<string>();
  for await (const kv of around.current(`${root}persistentvolumes`)) {
    const volume = objectOf(kv);
    if (volume === undefined) volumes.add("NAME");
    else if (volume.texts("claimNamespace")[0] === name && volume.texts("reclaimPolicy")[0] !== "Retain")
      volumes.add(shellWord(textOfBytes(kv.key).replace(/.*\//, "")));
  }
  if (volumes.size === 0) return [];
  const which = volumes.has("NAME") ? "`kubectl get pv` shows them. " : "";
  return [
    `The claims of the namespace ${name} have volumes, and Kubernetes destroys their disks with the claims. ${which}First keep them:`,
    `  kubectl patch pv ${[...volumes].join(" ")} -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`,
  ];
}
