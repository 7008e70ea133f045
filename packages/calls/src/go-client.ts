/** What members and proxies must know about etcd's Go client. */
import { isGoClient, KvError, watchDenialText, type WatchResponse } from "@quorate/api";
import type { Call } from "@quorate/base";

/** Other programs with gRPC for Go send no version. */
export const isEtcdGoClient = ({ metadata }: Call): boolean =>
  metadata.get("client-api-version") !== undefined && isGoClient(metadata.get("user-agent"));

/**
 * Returns the response that ends a revoked watch of Go's client, if its stream must stay open for another watch.
 *
 * After an ordinary cancel, that client closes the channel without an error, and panics if a progress notification
 * follows at once. So its stream normally ends as unavailable: the client creates each watch again, and reports the
 * refusal. But a quiet watch of the same stream would then fail, if it resumes at a compacted revision.
 *
 * The only error that this client accepts for a single open watch is a compaction. A program then reads or watches again,
 * and gets "permission denied".
 */
export const revokedAsCompacted = (watchId: number, resumeRevision: number): Partial<WatchResponse> => ({
  watchId,
  canceled: true,
  compactRevision: resumeRevision,
  cancelReason: watchDenialText(new KvError("permissionDenied")),
});
