import type { ClusterHead } from "@quorate/keys";
import type { Timeline } from "../format/names.ts";
import { emptyIfDamaged, readRecord, settingsFile, type StoredSettings } from "../format/records.ts";
import type { BackupTarget } from "../target.ts";
import { pause, type LongTask } from "../work.ts";
import { lastRevisionOf } from "./retained.ts";

export interface AgentWait extends LongTask {
  /** How long a working agent may need, in addition to its interval. */
  readonly graceMs?: number;
}

const graceMsDefault = 10_000;
const pollMs = 500;
/** A slow rate, which leaves time to receive, compact and store a snapshot, and for the agent's pause before it. */
const snapshotBytesPerMs = 3000;
const snapshotWaitMsMax = 300_000;

/** Extends a wait by the time for a snapshot of a database with this size. */
export const withTimeForSnapshot = (work: AgentWait, databaseBytes: number): AgentWait => ({
  ...work,
  graceMs: (work.graceMs ?? graceMsDefault) + Math.min(databaseBytes / snapshotBytesPerMs, snapshotWaitMsMax),
});

export const storedSettings = ({ store }: BackupTarget): Promise<StoredSettings> =>
  readRecord(store, settingsFile).catch(emptyIfDamaged);

/** Lists the target until its newest timeline is as wanted, or until a working agent would have made it so. */
export async function waitForAgent(
  target: BackupTarget,
  isWanted: (newest: Timeline) => boolean,
  work: AgentWait,
): Promise<Timeline[]> {
  const { signal, graceMs = graceMsDefault } = work;
  const startedMs = performance.now();
  for (let settings: StoredSettings | undefined; ; await pause(pollMs, signal)) {
    signal.throwIfAborted();
    const waitedMs = performance.now() - startedMs;
    const timelines = await target.existingTimelines();
    if (timelines.slice(-1).every(isWanted)) return timelines;
    settings ??= await storedSettings(target);
    if (waitedMs >= graceMs + (settings.intervalMs ?? 0)) return timelines;
  }
}

export const isBehindCluster = (timeline: Timeline, head: ClusterHead): boolean =>
  timeline.clusterId === head.clusterId && lastRevisionOf(timeline) < head.revision;
