import { CorruptRowError, utf8Encode } from "@quorate/base";
import type { MetaStore } from "./ports.ts";
import { checkRevisionKey, isTombstoneKey, mainOf, revisionKey } from "./revision.ts";

/** The revision of the last accepted compaction. */
export const scheduledCompact: Uint8Array = utf8Encode("scheduledCompactRev");
/** The revision of the last completed compaction, written together with its last deletions. */
export const finishedCompact: Uint8Array = utf8Encode("finishedCompactRev");

/** Returns one of the two revisions, or −1 if it was never written. Throws `CorruptError`. */
export function readMark(meta: Pick<MetaStore, "get">, name: Uint8Array): number {
  const value = meta.get(name);
  if (value === undefined) return -1;
  checkRevisionKey(value);
  if (isTombstoneKey(value)) throw new CorruptRowError("meta", "the revision of a compaction is malformed");
  return mainOf(value);
}

/** Returns the revision of the last compaction, whether it has ended or not. It is −1 if there was none. */
export const storedCompactRevision = (meta: Pick<MetaStore, "get">): number =>
  Math.max(readMark(meta, finishedCompact), readMark(meta, scheduledCompact));

/** Writes one of the two revisions. */
export function writeMark(meta: MetaStore, name: Uint8Array, revision: number): void {
  meta.put(name, revisionKey(revision, 0, false));
}
