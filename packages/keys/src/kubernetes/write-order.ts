/**
 * The order in which objects can come back while all controllers run.
 *
 * Suppose that the pod web-1 returned together with its ReplicaSet. The garbage collector has one watch for each kind, so
 * it may see the pod first. It remembers that the owner is gone, and deletes the pod again. Likewise, the API server
 * deletes an old IPAddress if it sees no Service for it. So the objects return in waves, each owner before its dependents,
 * and a pause lets the watches catch up.
 *
 * But a ReplicaSet without pods would create new ones meanwhile. So a namespace returns last: until then, the API server
 * refuses each new object in it. If the namespace exists, nothing stops the controllers. So claims and Secrets return
 * first, before a controller can put empty ones in their place.
 */
import { isSameObject, type ObjectChange } from "./changes.ts";
import { definitions } from "./key-shapes.ts";
import { isMarkedForDeletion } from "./objects.ts";

/** No controller deletes or creates other objects because of these. Each resource has its kind. */
export const passiveKinds: ReadonlyMap<string, string> = new Map([
  ["secrets", "Secret"],
  ["configmaps", "ConfigMap"],
]);

/** Encrypted objects hide their owners, so they follow all others. A token needs its service account, and does too. */
const rank = { first: 0, usual: 1, address: 2, encrypted: 100, secret: 150, namespace: 200 } as const;

function lowestRank({ resource, object }: ObjectChange): number {
  if (resource === "namespaces") return rank.namespace;
  if (object === undefined) return passiveKinds.has(resource) ? rank.secret : rank.encrypted;
  if (resource === "secrets")
    return object.texts("secretType")[0]?.endsWith("-account-token") ? rank.secret : rank.first;
  if (resource === "ipaddresses") return rank.address;
  return resource === definitions || resource.startsWith("persistentvolume") ? rank.first : rank.usual;
}

/** Returns the objects in waves, of which none is empty. */
export function wavesOf(objects: readonly ObjectChange[]): ObjectChange[][] {
  const returning = objects.filter(({ wanted, now }) => !now || isMarkedForDeletion(now) || !isSameObject(wanted, now));
  // An encrypted owner shows only its name.
  const byId = Map.groupBy(returning, ({ object, name }) => object?.texts("uid")[0] ?? `name ${name}`);
  const ranks = new Map<ObjectChange, number>();
  const rankOf = (change: ObjectChange): number => {
    const known = ranks.get(change);
    if (known !== undefined) return known;
    // This ends a cycle of owners.
    ranks.set(change, lowestRank(change));
    const owners = (change.object?.owners ?? []).flatMap(
      ({ uid, name }) => byId.get(uid) ?? byId.get(`name ${name}`) ?? [],
    );
    const found = Math.max(lowestRank(change), ...owners.map((owner) => rankOf(owner) + 1));
    ranks.set(change, found);
    return found;
  };
  return [...Map.groupBy(objects, rankOf)].sort(([a], [b]) => a - b).map(([, wave]) => wave);
}
