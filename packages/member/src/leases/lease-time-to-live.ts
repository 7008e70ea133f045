import {
  decodeLeaseTimeToLiveResponse,
  encodeLeaseTimeToLiveResponse,
  newResponseHeader,
  startReader,
  startWriter,
} from "@quorate/api";
import { concatBytes, type LeaseId } from "@quorate/base";

/** The remaining time of a lease. For an unknown lease, the numbers are −1 and 0. */
export interface LeaseTimeToLive {
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /**
   * The attached keys, as encoded fields `keys` of a `LeaseTimeToLiveResponse`. A lease can have a million keys, so
   * members forward them without decoding them. Empty unless they were requested.
   */
  readonly encodedKeys: readonly Uint8Array[];
}

export const unknownLease: LeaseTimeToLive = { ttlSeconds: -1, grantedTtlSeconds: 0, encodedKeys: [] };

/** Protobuf tags of the field in a `LeaseInternalResponse`, and of the keys in this field. The keys come last. */
const tag = { response: 10, keys: 42 } as const;

/** Encodes the `LeaseInternalResponse` for another member. */
export function encodeTimeToLive(
  id: LeaseId,
  { ttlSeconds, grantedTtlSeconds, encodedKeys }: LeaseTimeToLive,
): Uint8Array {
  // An etcd member that receives a response without this header crashes.
  const header = newResponseHeader();
  const head = encodeLeaseTimeToLiveResponse({ header, id, ttl: ttlSeconds, grantedTtl: grantedTtlSeconds });
  const writer = startWriter();
  writer.bytes(concatBytes([head, ...encodedKeys]));
  writer.uvarint(tag.response);
  return writer.finish();
}

/** Decodes the `LeaseInternalResponse` of the leader. @throws ProtoError if it is malformed. */
export function decodeTimeToLive(answer: Uint8Array): LeaseTimeToLive {
  const reader = startReader(answer);
  try {
    if (answer.length === 0 || reader.tag(answer.length) !== tag.response) return unknownLease;
    const end = reader.lengthEnd();
    const start = reader.at;
    let keysAt = start;
    while (keysAt < end) {
      const found = reader.tag(end);
      if (found === tag.keys) break;
      reader.skip(found);
      keysAt = reader.at;
    }
    const { ttl, grantedTtl } = decodeLeaseTimeToLiveResponse(answer.subarray(start, keysAt));
    const encodedKeys = keysAt < end ? [answer.subarray(keysAt, end)] : [];
    return { ttlSeconds: ttl, grantedTtlSeconds: grantedTtl, encodedKeys };
  } finally {
    reader.release();
  }
}
