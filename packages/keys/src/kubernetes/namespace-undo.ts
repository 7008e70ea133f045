/** Plans the writes that bring a deleted namespace back. */
import type { KeyValue } from "@quorate/api";
import { bytesOfText, equalBytes, mapAhead, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { withLiveLeases } from "../apply.ts";
import { KeysError } from "../errors.ts";
import type { KeyPast, PastVersion } from "../past.ts";
import { batchBytesMax, type KeyDifference, type KeyPlan, type Skipped, toTransactions } from "../plan.ts";
import { rangeOfPrefix, readHead, readKey, readKeys } from "../ranges.ts";
import { type NamespaceKey, namespaceKey, type ObjectKey, parseObjectKey } from "./key-shapes.ts";
import { isMarkedForDeletion, type StoredObject, objectOf } from "./objects.ts";
import { removalOf, removedObjects, serviceKeyOf } from "./removed-objects.ts";
import { type Ordered, wavesOf } from "./write-order.ts";

export interface NamespaceRequest extends NamespaceKey {
  /** The revision of the deletion. Default: that of the last one. */
  readonly deleted?: number | undefined;
  readonly txnOpsMax: number;
}

export interface NamespacePlan extends KeyPlan {
  readonly marked: number;
  readonly deletion: PastVersion;
  /** How many objects come back, in the order of their kinds. */
  readonly kinds: readonly (readonly [kind: string, count: number])[];
  /** Sentences about what cannot come back, and what the user must do. */
  readonly warnings: readonly string[];
}

/** No deletion of the namespace is known. */
export class NoDeletionError extends KeysError {}

interface Item extends ObjectKey, Ordered, KeyDifference {
  readonly wanted: KeyValue;
}

/** The watches of controllers usually lag by milliseconds. */
const wavePauseMs = 2000;
const readsMax = 32;
/** No controller deletes or creates other objects because of these, so their owners need not be known. */
const passiveKinds: ReadonlyMap<string, string> = new Map([
  ["secrets", "Secret"],
  ["configmaps", "ConfigMap"],
]);

const uidOf = (kv: KeyValue): string | undefined => objectOf(kv)?.texts("uid")[0];

const isSameObject = (a: KeyValue, b: KeyValue): boolean =>
  equalBytes(a.value, b.value) || (uidOf(a) !== undefined && uidOf(a) === uidOf(b));

/** Returns what no two Services may share. */
const addressesOf = (service: StoredObject | undefined): string[] => [
  ...(service?.texts("clusterIps") ?? []).filter((address) => address !== "None"),
  ...(["nodePorts", "healthPort"] as const).flatMap((field) => service?.texts(field) ?? []),
];

/** Returns the Services whose cluster IP or node port another Service has got since, and their IPAddress objects. */
async function withTakenAddress(client: Client, root: string, items: readonly Item[], basis: number): Promise<Item[]> {
  const services = items.filter(({ resource }) => resource === "services/specs");
  if (services.length === 0) return [];
  const own = new Set(services.map(({ key }) => textOfBytes(key)));
  const taken = new Set<string>();
  for await (const kv of readKeys(client, rangeOfPrefix(bytesOfText(`${root}services/specs/`)), basis))
    if (!own.has(textOfBytes(kv.key))) for (const address of addressesOf(objectOf(kv))) taken.add(address);
  const lost = services.filter(({ object }) => addressesOf(object).some((address) => taken.has(address)));
  const keys = new Set(lost.map(({ key }) => textOfBytes(key)));
  return [
    ...lost,
    ...items.filter((one) => one.resource === "ipaddresses" && keys.has(serviceKeyOf(root, one.wanted))),
  ];
}

async function warningsOf(client: Client, root: string, items: readonly Item[], basis: number): Promise<string[]> {
  const warnings: string[] = [];
  for (const { resource, name, object } of items) {
    const [volume] = resource === "persistentvolumeclaims" ? (object?.texts("volume") ?? []) : [];
    const stored = volume && (await readKey(client, bytesOfText(`${root}persistentvolumes/${volume}`), basis));
    if (volume !== undefined && (!stored || isMarkedForDeletion(stored)))
      warnings.push(`The volume ${volume} was deleted, and cannot come back. Its claim ${name} returns without data.`);
    if (resource === "services/specs" && object?.texts("serviceType")[0] === "LoadBalancer")
      warnings.push(`The load balancer of the Service ${name} cannot come back. A new one may get another address.`);
  }
  const hidden = items.filter(({ resource, object }) => object === undefined && !passiveKinds.has(resource));
  if (hidden.length > 0)
    warnings.push(
      `The owners and volumes of the ${[...new Set(hidden.map(({ resource }) => resource))].join(", ")} cannot be read. ` +
        "Stop kube-controller-manager on all nodes before you go on, or it may delete them again. Start it afterwards.",
    );
  return warnings;
}

function kindsOf(items: readonly Item[]): NamespacePlan["kinds"] {
  const kindOf = ({ resource, object }: Item): string =>
    object?.kind ?? `${passiveKinds.get(resource) ?? resource} (encrypted)`;
  return [...Map.groupBy(items, kindOf)]
    .map(([kind, { length }]) => [kind, length] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Only reads. @throws KeysError, and the errors of the client, such as `compacted`. */
export async function planNamespaceUndo(
  client: Client,
  past: KeyPast,
  named: NamespaceRequest,
): Promise<NamespacePlan> {
  const { root, name, txnOpsMax } = named;
  const key = bytesOfText(namespaceKey(root, name));
  const existing = await readKey(client, key, 0);
  if (existing !== undefined && isMarkedForDeletion(existing))
    throw new KeysError(
      `Kubernetes is still deleting the namespace ${name}, and would delete its objects again`,
      `Nothing was changed. Wait until it is gone. \`kubectl describe namespace ${name}\` shows what holds it up.`,
    );
  const deletion = await past.lastDeletionOf(key, named.deleted);
  if (deletion === undefined || deletion.kv.modRevision < (named.deleted ?? 0)) {
    const where = named.deleted === undefined ? "" : ` at revision ${named.deleted}`;
    throw new NoDeletionError(
      `no deletion of the namespace ${name} was found${where}${existing ? ", and it exists" : ""}`,
    );
  }
  const deleted = deletion.kv.modRevision;
  const { namespace, marked } = await removalOf(past, named, deleted);
  if (existing !== undefined && !isSameObject(existing, namespace))
    throw new KeysError(
      `a new namespace ${name} exists, and the undo does not overwrite it`,
      `Nothing was changed. To replace it, stop the program that has created it, and delete it. Then repeat this command with \`--revisions ${deleted}\`, which names the deletion of the old one.`,
    );
  const objects = [namespace, ...(await removedObjects(past, named, marked, deleted))];

  const { clusterId, revision: basis } = await readHead(client, undefined, key);
  const toItem = async (wanted: KeyValue): Promise<Item> => {
    const parsed = parseObjectKey(root, textOfBytes(wanted.key)) as ObjectKey;
    // An event may have expired, and the API server creates a missing IPAddress itself.
    const isOptional = parsed.resource === "events" || parsed.resource === "ipaddresses";
    const now = await readKey(client, wanted.key, basis);
    return { ...parsed, key: wanted.key, wanted, now, object: objectOf(wanted), isOptional };
  };
  const allWaves = wavesOf(await Array.fromAsync(mapAhead(objects, readsMax, toItem)));
  const namespaceWave = allWaves.findIndex((wave) => wave.some(({ resource }) => resource === "namespaces"));
  // Once the namespace is back, so were the objects before it. If they are missing, someone has deleted them since.
  const open = allWaves.slice(existing === undefined ? 0 : namespaceWave + 1).flat();
  // An object exists after an interrupted undo. It has a mark if someone has removed the finalizer of the namespace.
  const missing = open.filter(({ now }) => now === undefined || isMarkedForDeletion(now));
  const taken = new Set(await withTakenAddress(client, root, missing, basis));
  const skipped = [...taken].filter((one) => !one.isOptional).map((one): Skipped => ({ ...one, why: "addressTaken" }));
  const writes = new Set(
    await withLiveLeases(
      client,
      missing.filter((one) => !taken.has(one)),
      skipped,
    ),
  );

  const steps = allWaves.flatMap((wave, at) =>
    // One compare of each transaction is for the namespace.
    toTransactions(
      wave.filter((one) => writes.has(one)),
      Math.max(1, txnOpsMax - 1),
      batchBytesMax,
    ).map((keys, part) => ({
      keys,
      rule: { pauseMs: part === 0 && at > 0 ? wavePauseMs : 0, absentKey: at <= namespaceWave ? key : undefined },
    })),
  );
  return {
    clusterId,
    basis,
    transactions: steps.map(({ keys }) => keys),
    rules: steps.map(({ rule }) => rule),
    skipped,
    marked,
    deletion,
    kinds: kindsOf([...writes]),
    warnings: await warningsOf(client, root, [...writes], basis),
  };
}
