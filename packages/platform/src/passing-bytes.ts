/**
 * Frees the buffers of a bulk transfer early, such as a snapshot, large responses, or large requests in JSON.
 *
 * Node allocates new buffers for all data that passes a socket or a compressor. They are garbage a moment later, but their
 * objects are so small that they do not fill the young generation. So V8 finds them only with a full collection, and
 * marks the whole heap dozens of times for each gigabyte. A collection of the young generation is far cheaper, and `malloc`
 * then uses the same pages again.
 */
import { collectGarbage } from "./collector.ts";

/** Each byte can leave three copies, and V8 begins a full collection after 20 MB of them. */
const collectedBytes = 4 * 1024 * 1024;

/** Undefined in the process of a user's program, whose young generation can be large. */
let passedBytes: number | undefined;

export function collectPassingBytes(): void {
  passedBytes ??= 0;
}

/** Call this when a transfer is done with `bytes` of its data. */
export function onBytesPassed(bytes: number): void {
  if (passedBytes === undefined) return;
  passedBytes += bytes;
  if (passedBytes < collectedBytes) return;
  passedBytes = 0;
  collectGarbage("minor");
}
