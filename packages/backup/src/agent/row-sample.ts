/**
 * Checksums of the oldest rows of a timeline, for an agent that cannot read its encrypted target. After a compaction, the
 * marks in the names may cover no remaining row. Only these checksums then tell a wiped cluster from the same one.
 */
import type { Backend } from "@quorate/backend";
import { mainOf, revisionKey, subOf } from "@quorate/mvcc";
import { keyBucket } from "../format/database.ts";
import { decodeChanges, type Recorded } from "../format/events.ts";
import type { Marks } from "../format/marks.ts";
import { parseTimelineName } from "../format/names.ts";
import { emptyIfDamaged, type Numbers, readRecord, rowsFile, writeRecord } from "../format/records.ts";
import type { BackupTarget } from "../target.ts";

const rowsMax = 1000;

export interface RowSample {
  /** No row up to this revision is left out, apart from compacted ones. */
  readonly last: number;
  /** As in `Marks`. */
  readonly secretId?: number | undefined;
  /** By `rowPositionOf`. */
  readonly sums: Numbers;
}

export const noSample: RowSample = { last: 0, sums: {} };

/** Returns the revision of a row, and its place in the transaction. */
export const rowPositionOf = (key: Uint8Array): string => `${mainOf(key)}.${subOf(key)}`;

/** @param last the revision of the snapshot. */
export function sampleOf({ batch }: Backend, last: number, marks: Marks): RowSample {
  const { secretId } = marks;
  const sums: Record<string, number> = {};
  const cursor = batch.cursor(keyBucket);
  for (let has = cursor.first(), count = 0; has; has = cursor.next(), count++) {
    if (count === rowsMax) return { last: mainOf(cursor.key) - 1, secretId, sums };
    const position = rowPositionOf(cursor.key);
    sums[position] = marks.ofRow(position, cursor.value);
  }
  return { last, secretId, sums };
}

/** Returns the same object if the sample is full or has another secret, or if the revisions do not follow it. */
export function extendSample(
  sample: RowSample,
  revisions: readonly Pick<Recorded, "revision" | "changes">[],
  marks: Marks,
): RowSample {
  const { secretId } = marks;
  if (revisions[0]?.revision !== sample.last + 1 || sample.secretId !== secretId) return sample;
  const sums = { ...sample.sums };
  let count = Object.keys(sums).length;
  for (const { revision, changes } of revisions) {
    for (const [sub, { isDeletion, row }] of decodeChanges(changes).entries()) {
      if (count++ >= rowsMax) return { last: revision - 1, secretId, sums };
      const position = rowPositionOf(revisionKey(revision, sub, isDeletion));
      sums[position] = marks.ofRow(position, row);
    }
  }
  return { last: sample.last + revisions.length, secretId, sums };
}

const numberOf = (timeline: string): number => parseTimelineName(timeline)?.number ?? 0;

/** @throws StoreError */
export async function readSample({ store }: BackupTarget, name: string): Promise<RowSample> {
  const { history: timeline, last = 0, secretId, ...sums } = await readRecord(store, rowsFile).catch(emptyIfDamaged);
  return timeline === numberOf(name) ? { last, secretId, sums } : noSample;
}

/** A failure must not stop the backup. An earlier sample stays true, and only covers less. */
export const storeSample = (
  { store }: BackupTarget,
  name: string,
  { last, secretId, sums }: RowSample,
): Promise<void> =>
  writeRecord(store, rowsFile, {
    history: numberOf(name),
    last,
    ...(secretId !== undefined && { secretId }),
    ...sums,
  }).catch(() => undefined);
