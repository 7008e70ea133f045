/**
 * Checksums of the oldest rows of a timeline, for an agent that cannot read its encrypted target. After a compaction, the
 * marks in the names may cover no remaining row. Only these checksums then tell a wiped cluster from the same one.
 */
import type { Backend } from "@quorate/backend";
import { mainOf, revisionKey, subOf } from "@quorate/mvcc";
import { keyBucket } from "../format/database.ts";
import { decodeChanges, type Recorded } from "../format/events.ts";
import { digestOf, parseTimelineName } from "../format/names.ts";
import { emptyIfDamaged, type Numbers, readRecord, rowsFile, writeRecord } from "../format/records.ts";
import type { BackupTarget } from "../target.ts";

const rowsMax = 1000;

export interface RowSample {
  /** No row up to this revision is left out, apart from compacted ones. */
  readonly last: number;
  /** By `positionOf`. */
  readonly sums: Numbers;
}

export const noSample: RowSample = { last: 0, sums: {} };

/** Returns the revision of a row, and its place in the transaction. */
export const rowPositionOf = (key: Uint8Array): string => `${mainOf(key)}.${subOf(key)}`;

/** It has only 16 bits, because the file is not encrypted. */
export const rowChecksum = (row: Uint8Array): number => Number.parseInt(digestOf(row).slice(0, 4), 16);

/** @param last the revision of the snapshot. */
export function sampleOf({ batch }: Backend, last: number): RowSample {
  const sums: Record<string, number> = {};
  const cursor = batch.cursor(keyBucket);
  for (let has = cursor.first(), count = 0; has; has = cursor.next(), count++) {
    if (count === rowsMax) return { last: mainOf(cursor.key) - 1, sums };
    sums[rowPositionOf(cursor.key)] = rowChecksum(cursor.value);
  }
  return { last, sums };
}

/** Returns the same object if the sample is full, or if the revisions do not follow it. */
export function extendSample(
  sample: RowSample,
  revisions: readonly Pick<Recorded, "revision" | "changes">[],
): RowSample {
  if (revisions[0]?.revision !== sample.last + 1) return sample;
  const sums = { ...sample.sums };
  let count = Object.keys(sums).length;
  for (const { revision, changes } of revisions) {
    for (const [sub, { isDeletion, row }] of decodeChanges(changes).entries()) {
      if (count++ >= rowsMax) return { last: revision - 1, sums };
      sums[rowPositionOf(revisionKey(revision, sub, isDeletion))] = rowChecksum(row);
    }
  }
  return { last: sample.last + revisions.length, sums };
}

const numberOf = (timeline: string): number => parseTimelineName(timeline)?.number ?? 0;

/** @throws StoreError */
export async function readSample({ store }: BackupTarget, name: string): Promise<RowSample> {
  const { history: timeline, last = 0, ...sums } = await readRecord(store, rowsFile).catch(emptyIfDamaged);
  return timeline === numberOf(name) ? { last, sums } : noSample;
}

/** A failure must not stop the backup. An earlier sample stays true, and only covers less. */
export const storeSample = ({ store }: BackupTarget, name: string, { last, sums }: RowSample): Promise<void> =>
  writeRecord(store, rowsFile, { history: numberOf(name), last, ...sums }).catch(() => undefined);
