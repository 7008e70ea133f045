/** Lists the versions of keys that a cluster still has, also those of deleted keys. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import {
  againAfterCompaction,
  compactRevisionOf,
  type RequestRange,
  readHead,
  readKey,
  readKeys,
  type ReadOptions,
} from "../ranges.ts";
import { type KeyVersion, NewestVersions } from "./newest-versions.ts";
import { scanVersions } from "./scan.ts";

export interface KeyHistory {
  /** The newest revision first, and the keys of one revision in order. */
  readonly versions: readonly KeyVersion[];
  /** The revision of the cluster when the search began. No version is newer. */
  readonly revision: number;
  /** Of earlier changes, only the values that keys had at this revision are left. 0 if nothing is compacted. */
  readonly compactRevision: number;
  /** False if the member has not confirmed the end of the search. Then the newest changes may be missing. */
  readonly isComplete: boolean;
  /** At least this many older versions were left out because of a limit. 0 if none were. */
  readonly omitted: number;
  /** False if `omitted` is only a lower bound, because some revisions were not searched, or were compacted meanwhile. */
  readonly isOmittedExact: boolean;
  /** Set if a scan was avoided. The key may have had versions, and a deletion, before this revision. */
  readonly unsearchedBefore?: number;
}

/** `onProgress` counts revisions. */
export interface HistoryOptions extends ReadOptions {
  /** How long to wait for the next change. */
  readonly silenceMs: number;
  /** Limits the memory of the result. Default: 256 MiB. */
  readonly bytesMax?: number;
  readonly versionsMax?: number;
  /** Leaves out the changes before this revision. They do not count as omitted. */
  readonly since?: number;
  /** Leaves out all puts. */
  readonly isDeletedOnly?: boolean;
  /** Scans all revisions to count the omitted versions. It has no effect with `versionsMax` or `confirmScan`. */
  readonly countsOmitted?: boolean;
  /**
   * Set it if a scan harms the cluster. An existing key is then read backwards to its creation. A missing key or a
   * range is scanned only if this returns true.
   */
  readonly confirmScan?: (() => boolean) | undefined;
}

/** Each version that is read backwards costs one request. */
const backwardVersionsMax = 10_000;
export const historyBytesMax: number = 256 * 2 ** 20;

type Found = Omit<KeyHistory, "revision">;

async function readBackwards(
  client: Client,
  newest: KeyValue,
  revision: number,
  options: HistoryOptions,
): Promise<Found> {
  const { signal, onProgress, since = 1, versionsMax = backwardVersionsMax, bytesMax = historyBytesMax } = options;
  const { key, createRevision } = newest;
  const compactRevision = await compactRevisionOf(client, key, revision, signal);
  const oldest = Math.max(compactRevision, since);
  const versions = new NewestVersions(versionsMax, bytesMax);
  for (let kv: KeyValue | undefined = newest; kv !== undefined && kv.modRevision >= since;) {
    versions.add({ type: "put", kv });
    onProgress?.(versions.kept.length, Math.min(newest.version, versionsMax));
    if (versions.isFull || kv.modRevision <= Math.max(createRevision, compactRevision)) break;
    kv = await readKey(client, key, kv.modRevision - 1, signal);
  }
  return {
    versions: versions.kept,
    compactRevision,
    isComplete: true,
    omitted: versions.omitted(oldest),
    isOmittedExact: !versions.isFull && createRevision <= oldest,
    ...(!versions.isFull && createRevision > oldest && { unsearchedBefore: createRevision }),
  };
}

async function readByScan(
  client: Client,
  range: RequestRange,
  last: number,
  revision: number,
  options: HistoryOptions,
): Promise<Found> {
  const { since = 1, isDeletedOnly = false } = options;
  const isSparing = (options.confirmScan ?? options.versionsMax) !== undefined;
  const prefersReads = isSparing && range.rangeEnd === undefined && !isDeletedOnly;
  const countsAll = !isSparing && options.countsOmitted === true;
  const { signal, versionsMax = prefersReads ? backwardVersionsMax : Infinity, bytesMax = historyBytesMax } = options;
  const versions = new NewestVersions(versionsMax, bytesMax);
  const { first, isComplete, isOvertaken } = await scanVersions(client, range, last, versions, {
    ...options,
    since,
    isDeletedOnly,
    prefersReads,
    countsAll,
  });
  const compactRevision = first > 1 ? first : 0;
  // An overtaken scan may have counted these values already.
  if (compactRevision > 0 && !isDeletedOnly && !(isOvertaken && versions.isFull)) {
    const oldest = Math.min(first, versions.kept.at(-1)?.kv.modRevision ?? first);
    for await (const kv of readKeys(client, range, Math.min(first, revision), { signal }))
      if (kv.modRevision < oldest && kv.modRevision >= since) versions.add({ type: "put", kv });
  }
  return {
    versions: versions.kept.toSorted((a, b) => b.kv.modRevision - a.kv.modRevision || compareBytes(a.kv.key, b.kv.key)),
    compactRevision,
    isComplete,
    omitted: versions.omitted(Math.max(compactRevision, since)),
    isOmittedExact: isComplete && !isOvertaken && (countsAll || !versions.isFull),
  };
}

async function readHistory(client: Client, range: RequestRange, options: HistoryOptions): Promise<KeyHistory> {
  const { signal, confirmScan, versionsMax = Infinity } = options;
  const { revision } = await readHead(client, signal, range.key);
  const newest = range.rangeEnd === undefined ? await readKey(client, range.key, revision, signal) : undefined;
  if (
    newest !== undefined &&
    options.isDeletedOnly !== true &&
    (confirmScan !== undefined || newest.version > versionsMax)
  )
    return { revision, ...(await readBackwards(client, newest, revision, options)) };
  if (confirmScan?.() === false)
    return {
      revision,
      versions: [],
      compactRevision: 0,
      isComplete: true,
      omitted: 0,
      isOmittedExact: false,
      unsearchedBefore: revision + 1,
    };
  return { revision, ...(await readByScan(client, range, newest?.modRevision ?? revision, revision, options)) };
}

/** Returns the versions of one key or of a range. It needs only the permission to read them. */
export function historyOf(client: Client, range: RequestRange, options: HistoryOptions): Promise<KeyHistory> {
  return againAfterCompaction(() => readHistory(client, range, options));
}

/** Returns for each put the previous value of its key, if that is among the versions. */
export function previousValuesOf(versions: readonly KeyVersion[]): (Uint8Array | undefined)[] {
  const values = new Map<string, Uint8Array>();
  const oldestFirst = versions.toReversed().map(({ type, kv }) => {
    const name = textOfBytes(kv.key);
    const previous = values.get(name);
    if (type === "delete") return undefined;
    values.set(name, kv.value);
    return previous;
  });
  return oldestFirst.reverse();
}
