/** Decides which status details a client gets with a refusal. Server and proxy share these rules. */
import type { Explained, KvError } from "./errors.ts";
import { defaultExplanations } from "./explanations.ts";
import { encodeStatusDetails } from "./status-details.ts";
import { isGoClient } from "./user-agent.ts";

/** Encoded default explanations, because some of these errors are frequent. */
const encodedDefaults: Map<string, Uint8Array> = new Map();

/**
 * Encodes the explanation of a refusal, or the default one of its code.
 *
 * @param status the gRPC status of the response. gRPC for Go rejects details with another one.
 * @param found replaces what the error says itself.
 * @returns undefined if the client must get no details. Callers must not change the bytes.
 */
export function refusalDetails(
  userAgent: string | undefined,
  status: number,
  error: KvError,
  found?: Explained,
): { readonly statusDetails: Uint8Array } | undefined {
  const { code, message } = error;
  // etcd's Go client turns to another member only if the whole status equals etcd's, including the details.
  if (code === "notSupportedForLearner" && isGoClient(userAgent)) return undefined;
  const { explanation, reason = error.reason, details = {} } = found ?? error;
  const encode = (): Uint8Array =>
    encodeStatusDetails(status, message, { explanation: explanation ?? defaultExplanations[code], reason, details });
  if (explanation !== undefined || Object.keys(details).length > 0) return { statusDetails: encode() };
  const key = `${status} ${code} ${reason}`;
  let statusDetails = encodedDefaults.get(key);
  if (statusDetails === undefined) encodedDefaults.set(key, (statusDetails = encode()));
  return { statusDetails };
}
