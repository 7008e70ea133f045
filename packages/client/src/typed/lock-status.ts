/** Tells who holds a lock, and who waits for it. */
import { decodeKeyValue, type KeyValue, SortOrder } from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import { lockModeOf, holderCount, kindOf } from "../concurrency/queue-rules.ts";
import { oldestOrNewest } from "../concurrency/queue.ts";
import type { Calls } from "./calls.ts";
import { toText } from "./codecs.ts";
import { printable } from "./entries.ts";
import { type CallLimits, checkName, checkOptions } from "./input.ts";

/** A holder of a lock, or a request that waits for it. */
export interface LockOwner {
  readonly key: string;
  /** The `label` of a lock, or the `value` of an election. Empty without one. */
  readonly label: string;
  /** The token that it has, or will have. */
  readonly token: number;
  /** Revoke this lease to take the lock away. 0 for a foreign key without a lease. */
  readonly leaseId: LeaseId;
  /** A `foreign` key is no request for this lock, but blocks it like a writer. */
  readonly mode: "write" | "read" | "permit" | "foreign";
  /** Only for the mode `permit`. */
  readonly permits?: number;
}

/** Both lists are in the order of the queue. */
export interface LockStatus {
  readonly holders: readonly LockOwner[];
  readonly waiters: readonly LockOwner[];
}

function toOwner(name: string, kv: KeyValue): LockOwner {
  const place = { key: toText(kv.key), token: kv.createRevision, leaseId: kv.lease };
  if (kindOf(name, kv) !== "request") return printable({ ...place, label: "", mode: "foreign" });
  return printable({ ...place, label: toText(kv.value), ...lockModeOf(kv) });
}

export async function readLockStatus(calls: Calls, name: string, options?: CallLimits): Promise<LockStatus> {
  checkName("the name of the lock", name);
  checkOptions("lockStatus", options);
  const range = { ...oldestOrNewest(name, SortOrder.ASCEND), limit: 0 };
  const { kvs } = await calls.read("lockStatus", name, options, (request) => calls.client.range(range, request));
  const queue = kvs.map((kv) => decodeKeyValue(kv));
  const owners = queue.map((kv) => toOwner(name, kv));
  const count = holderCount(queue);
  return { holders: owners.slice(0, count), waiters: owners.slice(count) };
}
