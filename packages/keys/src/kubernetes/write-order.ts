/**
 * The order in which the objects of a namespace can come back while all controllers run.
 *
 * Suppose that the pod web-1 returned together with its ReplicaSet. The garbage collector has one watch for each kind, so
 * it may see the pod first. It remembers that the owner is gone, and deletes the pod again. Likewise, the API server
 * deletes an old IPAddress if it sees no Service for it. So the objects return in waves, each owner before its dependents,
 * and a pause lets the watches catch up.
 *
 * But a ReplicaSet without pods would create new ones meanwhile. So the namespace returns last: until then, the API server
 * refuses each new object in it.
 */
import type { StoredObject } from "./objects.ts";

export interface Ordered {
  readonly resource: string;
  /** Undefined if it is encrypted. */
  readonly object: StoredObject | undefined;
}

/** Encrypted objects hide their owners and their UID. So they follow all others, except those with an unknown owner. */
const encryptedRank = 100;
const namespaceRank = 200;

function lowestRank({ resource, object }: Ordered): number {
  if (resource === "namespaces") return namespaceRank;
  if (object === undefined) return encryptedRank;
  // The token controller deletes the Secret of a missing service account.
  return resource === "ipaddresses" || resource === "secrets" ? 1 : 0;
}

/** Returns the objects in waves, of which none is empty. */
export function wavesOf<Item extends Ordered>(items: readonly Item[]): Item[][] {
  const byUid = new Map(items.map((item) => [item.object?.texts("uid")[0], item]));
  const ranks = new Map<Item, number>();
  const rankOf = (item: Item): number => {
    const known = ranks.get(item);
    if (known !== undefined) return known;
    // This ends a cycle of owners.
    ranks.set(item, lowestRank(item));
    const owners = (item.object?.texts("owners") ?? []).map((uid) => byUid.get(uid));
    const rank = Math.max(lowestRank(item), ...owners.map((owner) => (owner ? rankOf(owner) : encryptedRank) + 1));
    ranks.set(item, rank);
    return rank;
  };
  return [...Map.groupBy(items, rankOf)].sort(([a], [b]) => a - b).map(([, wave]) => wave);
}
