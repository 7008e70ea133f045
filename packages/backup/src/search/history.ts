/** Lists the versions of keys that a backup has. */
import { compareBytes } from "@quorate/base";
import {
  copyOfVersion,
  historyBytesMax,
  isInRequestRange,
  type KeyHistory,
  NewestVersions,
  type RequestRange,
} from "@quorate/keys";
import { chooseTimeline } from "../restore/point.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import { BackupPast } from "./backup-past.ts";

export interface BackupHistoryRequest {
  readonly range: RequestRange;
  /** The name or the number of a timeline. Default: the newest one. */
  readonly timeline: string | undefined;
  /** Leaves out the changes before this revision. */
  readonly since: number;
  /** Leaves out the changes that are known to be older than this time. */
  readonly sinceMs: number;
  readonly isDeletedOnly: boolean;
  readonly versionsMax: number;
}

export interface BackupHistory {
  /** Its `compactRevision` is 0 if a filter has ended the search before the start of the backup. */
  readonly history: KeyHistory;
  /** When the agent has received each revision. It does not know that for the rows of a snapshot. */
  readonly times: ReadonlyMap<number, number>;
  /** Why the history is not complete. */
  readonly warnings: readonly string[];
  /** The names of the timelines that were not searched. */
  readonly otherTimelines: readonly string[];
}

/** It needs no cluster. @throws BackupError */
export async function historyInBackup(
  target: BackupTarget,
  request: BackupHistoryRequest,
  work: LongTask,
): Promise<BackupHistory> {
  const { range, since, sinceMs, isDeletedOnly, versionsMax } = request;
  const timelines = await target.existingTimelines();
  const timeline = chooseTimeline(timelines, { timeline: request.timeline });
  const past = new BackupPast(target, timeline, work);
  const versions = new NewestVersions(versionsMax, historyBytesMax);
  const times = new Map<number, number>();
  let hasEnded = false;
  const isComplete = await past.newestFirst(past.last, ({ type, kv, atMs }, { segment }) => {
    hasEnded = kv.modRevision < since || (atMs ?? segment.lastMs) < sinceMs;
    if (hasEnded || !isInRequestRange(range, kv.key) || (isDeletedOnly && type === "put")) return !hasEnded;
    versions.add({ type, kv: copyOfVersion(kv) });
    if (atMs !== undefined) times.set(kv.modRevision, atMs);
    hasEnded = versions.isFull || versions.kept.length === versionsMax;
    return !hasEnded;
  });
  const history = {
    versions: versions.kept.toSorted((a, b) => b.kv.modRevision - a.kv.modRevision || compareBytes(a.kv.key, b.kv.key)),
    revision: past.last,
    compactRevision: hasEnded ? 0 : past.first,
    isComplete,
    omitted: versions.omitted(Math.max(past.first, since)),
    isOmittedExact: !versions.isFull && versions.kept.length < versionsMax,
  };
  const otherTimelines = timelines.filter((one) => one !== timeline).map(({ name }) => name);
  return { history, times, warnings: [...past.warnings], otherTimelines };
}
