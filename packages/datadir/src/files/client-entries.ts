import { type Entry, EntryType } from "@quorate/raft";
import { mayBeClientWrite, parseRaftRequest, RequestKind, type StateMachine } from "@quorate/state";

/** The kinds of request that members propose without a client. */
const ownKinds: ReadonlySet<number> = new Set([
  RequestKind.none,
  RequestKind.v2,
  RequestKind.range,
  RequestKind.clusterVersionSet,
  RequestKind.clusterMemberAttrSet,
]);

/** Tells whether an entry may be the write of a client. */
export const isClientEntry = ({ type, data }: Entry): boolean =>
  type === EntryType.normal && !ownKinds.has(parseRaftRequest(data).kind);

/** Tells whether the state or the log may hold a client write. @param unapplied the entries that `machine` lacks. */
export function holdsClientWrite({ auth, store, leases }: StateMachine, unapplied: readonly Entry[]): boolean {
  if (store.revision > 1 || leases.size > 0 || auth.revision > 1) return true;
  return unapplied.some(isClientEntry);
}

/** Like `isClientEntry`, but false for logins, alarms, compactions and the expiry of leases. */
export const isWriteEntry = ({ type, data }: Entry): boolean =>
  type === EntryType.normal && mayBeClientWrite(parseRaftRequest(data));
