/** A proxy does not know the revision of the last compaction. So it asks whether a watcher's revision can still be read. */
import { encodeRangeRequest, KvError, KVMethods } from "@quorate/api";
import type { Caller, Fields } from "@quorate/client";
import type { Watcher } from "./watcher.ts";

const timeoutMs = 2000;

/**
 * Tells whether the client can resume each permitted watcher after the end of its stream. Returns false if the cluster
 * does not tell, for example because the token of the stream has expired.
 *
 * @param isOpen false for a watcher that has ended meanwhile.
 */
export async function canResume(
  { caller, credentials }: { readonly caller: Caller; readonly credentials: Fields },
  watchers: readonly Watcher[],
  isOpen: (watcher: Watcher) => boolean,
): Promise<boolean> {
  for (const watcher of [...watchers].sort((a, b) => a.resumeRevision - b.resumeRevision)) {
    if (watcher.isCompacted || !isOpen(watcher)) continue;
    const { range, resumeRevision: revision } = watcher;
    const request = encodeRangeRequest({ key: range.key, revision, serializable: true, countOnly: true });
    const refusal = await caller.call(KVMethods.range, request, "read", { metadata: credentials, timeoutMs }).then(
      () => undefined,
      (error: unknown) => (error instanceof KvError ? error.code : "unknown"),
    );
    if (refusal === undefined || refusal === "futureRev") return true;
    if (refusal !== "permissionDenied" && isOpen(watcher)) return false;
  }
  return true;
}
