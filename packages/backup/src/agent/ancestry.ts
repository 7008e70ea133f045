/**
 * Whether a new snapshot continues a timeline, where no watch can show it. The cluster ID proves nothing: a member that
 * was emptied, restored or recovered keeps it. But each row that a compaction leaves has the revision of its write.
 */
import type { Backend } from "@quorate/backend";
import { emptyBytes, equalBytes, textOfBytes } from "@quorate/base";
import { decodeKeyValue, isTombstoneKey, mainOf, revisionBound } from "@quorate/mvcc";
import { changesAt, compactedAt, keyBucket } from "../format/database.ts";
import { type Likeness, type Marks, plainMarks } from "../format/marks.ts";
import { noMark, type Tail } from "../format/names.ts";
import { noSample, rowPositionOf, type RowSample } from "./row-sample.ts";

const newestKeysMax = 100_000;

export interface Ancestry {
  /** The highest revision that both are known to have. 1 if there is none. */
  readonly shared: number;
  /** Some key or revision is the same in both. Where that cannot be checked, a key from that time is enough. */
  readonly isRelated: boolean;
  /** The cluster lacks a write of the timeline, or has another one in its place. */
  readonly hasDiverged: boolean;
  /** The revision that a recovery or a restore has set, if nothing was written between the timeline's end and that. */
  readonly jumpedTo: number | undefined;
}

/**
 * Returns the first jump after `last`, and the last revision with a row before it. A jump leaves a row without content.
 * Jumps without a write between them count as one.
 */
function findJump({ batch }: Backend, last: number): { before: number; to: number } | undefined {
  const cursor = batch.cursor(keyBucket);
  let before = 1;
  let to: number | undefined;
  for (let has = cursor.first(); has; has = cursor.next()) {
    if (mainOf(cursor.key) > last && cursor.value.length === 0) to = mainOf(cursor.key);
    else if (to === undefined) before = mainOf(cursor.key);
    else break;
  }
  return to === undefined ? undefined : { before, to };
}

/**
 * Returns the last jump after `last`, if jumps explain all revisions after `last` that have no row.
 *
 * Suppose that m1 loses its quorum with a write in its log. A recovery commits that write and jumps, so no watch gets
 * it. But its row is in the snapshot, and so nothing is missing.
 */
export function explainingJump({ batch }: Backend, last: number): number | undefined {
  const cursor = batch.cursor(keyBucket);
  let previous = last;
  let jump: number | undefined;
  // The compaction of a jump may still be running. So a row that it will remove is missing too.
  const keys = new Set<string>();
  let mayLoseRow = false;
  for (let has = cursor.seek(revisionBound(last + 1)); has; has = cursor.next()) {
    const revision = mainOf(cursor.key);
    const isJump = cursor.value.length === 0;
    if (isJump ? mayLoseRow : revision > previous + 1) return undefined;
    previous = revision;
    if (isJump) jump = revision;
    else if (!mayLoseRow) {
      const key = textOfBytes(decodeKeyValue(cursor.value).key);
      mayLoseRow = keys.has(key) || keys.size >= newestKeysMax;
      keys.add(key);
    }
  }
  return jump;
}

/** Returns the revisions of the oldest row, of the last one that fits the sample, and of the first one that contradicts it. */
function compareSample(
  { batch }: Backend,
  { last, secretId, sums }: RowSample,
  marks: Marks,
): Record<"oldest" | "shared" | "differing", number> {
  const cursor = batch.cursor(keyBucket);
  let oldest = Infinity;
  let shared = 1;
  let hasFit = false;
  for (let has = cursor.first(); has; has = cursor.next()) {
    if (cursor.value.length === 0) continue;
    const revision = mainOf(cursor.key);
    const position = rowPositionOf(cursor.key);
    const sum = sums[position];
    const likeness = sum === undefined ? undefined : marks.compareRow(sum, secretId, position, cursor.value);
    oldest = Math.min(oldest, revision);
    if (likeness === "different") return { oldest, shared: Math.min(shared, revision - 1), differing: revision };
    if (likeness === undefined && revision > last) break;
    if (likeness === "same") shared = revision;
    hasFit ||= likeness !== undefined;
  }
  // A row that the sample lacks counts only if none fits, because a member may be late with a compaction.
  return { oldest, shared, differing: !hasFit && oldest <= last ? oldest : Infinity };
}

/**
 * For a target that the agent cannot read. The names have the marks of some revisions. What is only alike contradicts
 * nothing, and does not count as shared.
 *
 * @param tails in order.
 */
export function ancestryByMarks(
  snapshot: Backend,
  tails: readonly Tail[],
  sample: RowSample = noSample,
  marks: Marks = plainMarks,
): Ancestry {
  const last = tails.at(-1)?.last ?? 1;
  const compacted = compactedAt(snapshot);
  const jump = findJump(snapshot, last);
  const rows = compareSample(snapshot, sample, marks);
  const marked = tails.filter(({ mark }) => mark !== noMark);
  const likenessOf = (tail: Tail): Likeness | undefined => {
    const changes = changesAt(snapshot, tail.last);
    return changes && marks.compare(tail.mark, tail.last, changes);
  };
  const differing = Math.min(
    rows.differing,
    marked.find((tail) => tail.last > compacted && (likenessOf(tail) ?? "different") === "different")?.last ?? Infinity,
  );
  const byMark = marked.findLast((tail) => tail.last < differing && likenessOf(tail) === "same")?.last ?? 1;
  const proven = Math.max(byMark, Math.min(rows.shared, differing - 1, last));
  // Other rows at a compacted revision are no proof, because they may be the rest of a transaction.
  const isInDoubt = (tail: Tail): boolean => likenessOf(tail) === "different";
  return {
    shared: jump === undefined ? proven : Math.min(jump.before, last),
    isRelated:
      proven > 1 || [1, compacted, jump?.before].includes(last) || (rows.oldest <= last && !marked.some(isInDoubt)),
    hasDiverged: differing < Infinity || (jump?.before ?? last) < last,
    jumpedTo: jump !== undefined && jump.before <= last ? jump.to : undefined,
  };
}

/** Compares the rows up to the first one that the backup contradicts. */
function compareRows(snapshot: Backend, backup: Backend, last: number): { shared: number; differs: boolean } {
  const cursor = snapshot.batch.cursor(keyBucket);
  const compacted = compactedAt(backup);
  let shared = 1;
  for (let has = cursor.first(); has && mainOf(cursor.key) <= last; has = cursor.next()) {
    const revision = mainOf(cursor.key);
    const row = backup.batch.get(keyBucket, cursor.key);
    if (row !== undefined && equalBytes(row, cursor.value)) shared = revision;
    else if (row !== undefined || revision > compacted)
      return { shared: Math.min(shared, revision - 1), differs: true };
  }
  return { shared, differs: false };
}

/** Undefined for a deleted key. */
type Version = { readonly createRevision: number; readonly version: number } | undefined;

/** Returns the last state of the keys that were written last, after a revision. */
function newestKeys({ batch }: Backend, after: number): Map<string, Version> {
  const cursor = batch.cursor(keyBucket);
  const keys = new Map<string, Version>();
  for (let has = cursor.last(); has && mainOf(cursor.key) > after && keys.size < newestKeysMax; has = cursor.prev()) {
    const { key, createRevision, version } = decodeKeyValue(cursor.value);
    if (!keys.has(textOfBytes(key)))
      keys.set(textOfBytes(key), isTombstoneKey(cursor.key) ? undefined : { createRevision, version });
  }
  return keys;
}

/**
 * Tells whether, at the end of the timeline, the snapshot still had an older state of one of these keys. A state that the
 * backup has compacted is older too.
 */
function hasOlderState({ batch }: Backend, backup: Backend, keys: ReadonlyMap<string, Version>, last: number): boolean {
  const live = new Set<string>();
  batch.range(keyBucket, emptyBytes, revisionBound(last + 1), (revision, row) => {
    const key = textOfBytes(decodeKeyValue(row).key);
    const isOlder = keys.has(key) || (row.length > 0 && backup.batch.get(keyBucket, revision) === undefined);
    if (isOlder && !isTombstoneKey(revision)) live.add(key);
    else live.delete(key);
  });
  return live.size > 0;
}

/** Keys that were written again since the timeline's end keep their first revision, and count their writes. */
function compareVersions(
  { batch }: Backend,
  keys: ReadonlyMap<string, Version>,
  last: number,
): Set<"fits" | "differs"> {
  const found = new Set<"fits" | "differs">();
  batch.range(keyBucket, revisionBound(last + 1), undefined, (_revision, row) => {
    const { key, createRevision, modRevision, version } = decodeKeyValue(row);
    if (version === 0 || createRevision > last || !keys.has(textOfBytes(key))) return;
    const known = keys.get(textOfBytes(key));
    const writes = version - (known?.version ?? 0);
    found.add(
      known?.createRevision === createRevision && writes > 0 && writes <= modRevision - last ? "fits" : "differs",
    );
  });
  return found;
}

/** @param backup the timeline at its revision `last`. */
export function ancestryByRows(snapshot: Backend, backup: Backend, last: number): Ancestry {
  const { shared, differs } = compareRows(snapshot, backup, last);
  const later = newestKeys(backup, shared);
  const versions = compareVersions(snapshot, later, last);
  const hasLaterPuts = [...later.values()].some((one) => one !== undefined);
  const jump = findJump(snapshot, last);
  const jumpedTo = jump !== undefined && jump.before <= last ? jump.to : undefined;
  // A put can lose its row only through a later write that was compacted too.
  const lacksPuts = hasLaterPuts && (jumpedTo !== undefined || compactedAt(snapshot) <= last);
  return {
    shared,
    isRelated: shared > 1 || versions.has("fits") || !hasLaterPuts,
    hasDiverged: differs || lacksPuts || versions.has("differs") || hasOlderState(snapshot, backup, later, last),
    jumpedTo,
  };
}

/** Calls `use` with the timeline at a revision. Returns undefined if the target cannot restore that revision. */
export type BackupAt = <Result>(revision: number, use: (backup: Backend) => Result) => Promise<Result | undefined>;

function lastRevisionBefore({ batch }: Backend, revision: number): number {
  const cursor = batch.cursor(keyBucket);
  const has = cursor.seek(revisionBound(revision)) ? cursor.prev() : cursor.last();
  return has ? mainOf(cursor.key) : 1;
}

/**
 * Like `ancestryByRows`. A rebuilt state has no history before its own snapshot, so this also compares earlier states
 * while the cluster has rows from their time that may be shared.
 */
export async function ancestryByStates(
  snapshot: Backend,
  backupAt: BackupAt,
  last: number,
): Promise<Ancestry | undefined> {
  const newest = await backupAt(last, (backup) => ({
    ancestry: ancestryByRows(snapshot, backup, last),
    compacted: compactedAt(backup),
  }));
  if (newest === undefined) return undefined;
  let { shared } = newest.ancestry;
  for (let revision = lastRevisionBefore(snapshot, newest.compacted); revision > shared;) {
    const earlier = await backupAt(revision, (backup) => ({
      ...compareRows(snapshot, backup, revision),
      compacted: compactedAt(backup),
    }));
    if (earlier === undefined) break;
    shared = earlier.differs ? earlier.shared : Math.max(shared, earlier.shared);
    revision = lastRevisionBefore(snapshot, earlier.compacted);
  }
  return { ...newest.ancestry, shared };
}
