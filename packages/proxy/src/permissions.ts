/** A shared watch and a cache serve clients without the cluster. So the proxy asks whether a user may read the keys. */
import { encodeRangeRequest, KvError, type KvErrorCode, KVMethods } from "@quorate/api";
import type { Caller, Fields } from "@quorate/client";
import type { EncodedRange } from "./key-range.ts";

const denials: ReadonlySet<KvErrorCode> = new Set([
  "invalidAuthToken",
  "authOldRevision",
  "userEmpty",
  "permissionDenied",
]);

export const isPermissionDenial = (error: unknown): error is KvError =>
  error instanceof KvError && denials.has(error.code);

/** For checks of health, where a denial is an answer too. Throws any other error. */
export function ignoreDenial(error: unknown): undefined {
  if (!isPermissionDenial(error)) throw error;
}

/** Returns why the user may not read the range, or undefined. Rejects if the cluster does not tell. It needs no leader. */
export async function denialOf(
  caller: Caller,
  credentials: Fields,
  range: EncodedRange,
  timeoutMs = 5000,
): Promise<KvError | undefined> {
  const request = encodeRangeRequest({ ...range, serializable: true, countOnly: true });
  try {
    await caller.call(KVMethods.range, request, "read", { metadata: credentials, timeoutMs });
    return undefined;
  } catch (error) {
    if (isPermissionDenial(error)) return error;
    throw error;
  }
}
