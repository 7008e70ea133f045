/** Tells the writes of clients from the entries that a cluster makes by itself, or that change no data. */
import { isAuthChange } from "./auth/changes.ts";
import { type RaftRequest, RequestKind } from "./request.ts";

/** Such a request has written only if the revision has risen. */
export const isAboutKeys = ({ kind }: RaftRequest): boolean =>
  kind === RequestKind.put || kind === RequestKind.txn || kind === RequestKind.deleteRange;

/** The expiry of a lease has an `ExtensionChange`. With a leader of etcd it has none, and counts as a write. */
export function mayBeClientWrite(request: RaftRequest): boolean {
  const { kind, extension } = request;
  if (kind === RequestKind.leaseRevoke) return extension === undefined;
  return isAboutKeys(request) || kind === RequestKind.leaseGrant || isAuthChange(kind);
}
