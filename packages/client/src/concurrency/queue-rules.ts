/**
 * The keys of a lock's queue, and who must wait for whom. The order of the queue is that of the create revisions.
 *
 * ```
 *   NAME/LEASE            excludes all others. Go's `concurrency` package and etcd's services use this key too.
 *   NAME/LEASE.read.N     shares the lock with other readers.
 *   NAME/LEASE.of3.N      shares it with two other permits.
 * ```
 *
 * LEASE is in hexadecimal, and N counts the requests of a session. Clients that know only the first form wait for every
 * older key, so they exclude readers and permits too.
 */
import type { KeyValue } from "@quorate/api";
import { type LeaseId, utf8Decode } from "@quorate/base";

/** With whom a request shares its lock. */
export type LockMode = { readonly mode: "write" | "read" } | { readonly mode: "permit"; readonly permits: number };

export const exclusive: LockMode = { mode: "write" };

type Queued = Pick<KeyValue, "key" | "lease">;

export function queueKeyOf(name: string, lease: LeaseId, lockMode: LockMode, serial: number): string {
  const key = `${name}/${lease.toString(16)}`;
  if (lockMode.mode === "write") return key;
  return `${key}.${lockMode.mode === "permit" ? `of${lockMode.permits}` : "read"}.${serial}`;
}

/** A key of an unknown form excludes all others. */
export function lockModeOf({ key, lease }: Queued): LockMode {
  const [, owner, permits] = /\/(-?[\da-f]+)\.(?:read|of([1-9]\d*))\.\d+$/.exec(utf8Decode(key)) ?? [];
  if (owner !== lease.toString(16)) return exclusive;
  return permits === undefined ? { mode: "read" } : { mode: "permit", permits: Number(permits) };
}

/** Tells whether a key is a request for a lock or a leadership, of any name. */
export function isQueueKey(kv: Queued): boolean {
  if (kv.lease === 0n) return false;
  const key = utf8Decode(kv.key);
  // The elections of npm `etcd3` write the lease in decimal.
  return [16, 10].some((radix) => key.endsWith(`/${kv.lease.toString(radix)}`)) || lockModeOf(kv).mode !== "write";
}

/** Returns how many holders a lock mode accepts, including itself. */
export function holdersMaxOf(lockMode: LockMode): number {
  if (lockMode.mode === "permit") return lockMode.permits;
  return lockMode.mode === "read" ? Number.POSITIVE_INFINITY : 1;
}

/**
 * Returns keys of which at least one must go before a request holds the lock. Empty if it holds it. If permits disagree
 * about their number, the lowest one counts, so that no holder has more company than it has accepted.
 *
 * @param older the older keys, newest first. The first `holdersMaxOf(lockMode)` are enough.
 */
export function blockersOf<Key extends Queued>(lockMode: LockMode, older: readonly Key[]): readonly Key[] {
  let holdersMax = holdersMaxOf(lockMode);
  for (const [at, kv] of older.entries()) {
    const other = lockModeOf(kv);
    if (other.mode !== lockMode.mode) return [kv];
    holdersMax = Math.min(holdersMax, holdersMaxOf(other));
    if (at + 1 >= holdersMax) return older.slice(0, at + 1);
  }
  return [];
}

/** Returns how many keys at the start of a queue hold the lock. */
export function holderCount(queue: readonly Queued[]): number {
  const lockModes = queue.map(lockModeOf);
  let holdersMax = Number.POSITIVE_INFINITY;
  for (const [at, lockMode] of lockModes.entries()) {
    holdersMax = Math.min(holdersMax, holdersMaxOf(lockMode));
    if (lockMode.mode !== lockModes[0]?.mode || at >= holdersMax) return at;
  }
  return lockModes.length;
}

/**
 * What a key below `NAME/` is. Nobody will release `data` or a `registration`. An `unknown` key has a lease, and may be
 * the lock of another library, or one with a nested name.
 */
export type KeyKind = "request" | "data" | "registration" | "unknown";

export function kindOf(name: string, kv: Pick<KeyValue, "key" | "lease" | "value">): KeyKind {
  if (kv.lease === 0n) return "data";
  const rest = utf8Decode(kv.key).slice(name.length + 1);
  if (!rest.includes("/") && isQueueKey(kv)) return "request";
  return /^\{"Op":\d,"Addr":/.test(utf8Decode(kv.value.subarray(0, 16))) ? "registration" : "unknown";
}
