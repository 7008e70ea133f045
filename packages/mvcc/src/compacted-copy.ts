import { emptyBytes, invariant, type Steps } from "@quorate/base";
import type { KeyIndex } from "./key-index.ts";
import { KeyWalk } from "./key-walk.ts";
import { finishedCompact, scheduledCompact, writeMark } from "./meta-keys.ts";
import type { MetaStore, RowStore } from "./ports.ts";
import { IndexBuilder, RestoreJob } from "./restore.ts";
import { SortedRowKeys } from "./sorted-row-keys.ts";

const rowsPerStep = 1024;
/** The index is compacted when it has doubled, so its memory depends on the existing keys and not on their history. */
const recordsMin = 16_384;

function* compactIndex(index: KeyIndex, revision: number): Steps<void> {
  index.startCompaction();
  while (!index.compactSome(revision, rowsPerStep, { drop: () => undefined })) yield;
}

/** Returns the keys of the rows that a compaction to the newest revision keeps. */
function* keptRowKeys(rows: Pick<RowStore, "range">, revision: number): Steps<SortedRowKeys> {
  const builder = new IndexBuilder();
  const { index } = builder;
  const { records } = index;
  const job = new RestoreJob(builder, rows, () => undefined);
  for (let recordsMax = recordsMin; !job.step(rowsPerStep); yield) {
    if (records.size < recordsMax) continue;
    yield* compactIndex(index, builder.revision);
    recordsMax = Math.max(recordsMin, 2 * records.size);
  }
  invariant(builder.revision <= revision, "a compacted copy has rows after its revision");
  yield* compactIndex(index, revision);
  const kept = new SortedRowKeys();
  for (const walk = new KeyWalk(index, emptyBytes, undefined, 0, "changed"); walk.next();) {
    kept.add(records.main(walk.record), records.sub(walk.record), records.isTombstone(walk.record));
    if (kept.count % rowsPerStep === 0) yield;
  }
  return kept;
}

/**
 * Copies the rows of a database that no store has open, as a finished compaction would leave them. That is much less
 * work than deleting the others.
 *
 * @param revision the revision of the database.
 * @throws CorruptError
 */
export function* copyCompacted(
  from: Pick<RowStore, "range" | "get">,
  to: { readonly rows: Pick<RowStore, "put">; readonly meta: MetaStore },
  revision: number,
): Steps<void> {
  const kept = yield* keptRowKeys(from, revision);
  for (let key = kept.next(); key !== undefined; key = kept.next()) {
    const row = from.get(key);
    invariant(row !== undefined, "a row has vanished during a copy");
    to.rows.put(key, row);
    yield;
  }
  // Revision 1 is the empty store.
  if (revision > 1) for (const mark of [scheduledCompact, finishedCompact]) writeMark(to.meta, mark, revision);
}
