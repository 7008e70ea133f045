import { ProtoError, Reader } from "@quorate/api";

/** In Kubernetes' protobuf: `Unknown.raw`, the object's `metadata`, and its `deletionTimestamp`. */
const timestampPath: readonly number[] = [2, 1, 9];
const lengthDelimited = 2;

function hasField(message: Uint8Array, path: readonly number[]): boolean {
  const reader = new Reader(message);
  let depth = 0;
  let end = message.length;
  while (depth < path.length && reader.at < end) {
    const tag = reader.tag(end);
    if (tag >>> 3 === path[depth] && (tag & 7) === lengthDelimited) {
      depth = depth + 1;
      end = reader.lengthEnd();
    } else reader.skip(tag);
  }
  return depth === path.length;
}

/**
 * Kubernetes first marks a namespace, a pod or an object with finalizers, and deletes its key later. If such a value
 * came back, the controllers would delete everything again.
 */
export function isMarkedForDeletion(value: Uint8Array): boolean {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  try {
    if (bytes.toString("latin1", 0, 4) === "k8s\0") return hasField(value.subarray(4), timestampPath);
    if (!bytes.includes('"deletionTimestamp"')) return false;
    const object = JSON.parse(bytes.toString()) as { metadata?: { deletionTimestamp?: unknown } };
    return typeof object.metadata?.deletionTimestamp === "string";
  } catch (error) {
    if (error instanceof ProtoError || error instanceof SyntaxError) return false;
    throw error;
  }
}
