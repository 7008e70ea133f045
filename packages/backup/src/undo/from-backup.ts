import { decodeKeyValue, encodeKeyValue, type KeyValue } from "@quorate/api";
import { compareBytes, copyBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type ClusterHead, type RequestRange, readHead, type Selection } from "@quorate/keys";
import { BackupError } from "../errors.ts";
import { compactedAt, liveKeys, rowsAfter, withDatabase } from "../format/database.ts";
import { isBehindCluster, waitForAgent, type AgentWait } from "../restore/catching-up.ts";
import { chooseSafely } from "../restore/choice.ts";
import { recordedRows, revisionsInUse } from "../restore/earlier-rows.ts";
import { retainedAdvice, retainedTimelines, retainedText } from "../restore/retained.ts";
import type { RestoreRequest } from "../restore/point.ts";
import { digestOf, type Timeline } from "../format/names.ts";
import { rebuild, type Rebuilt } from "../restore/rebuild.ts";
import { withScratchFile } from "../scratch.ts";
import { BackupPast } from "../search/backup-past.ts";
import type { BackupTarget } from "../target.ts";

export interface BackupKeys extends Rebuilt, Pick<Selection, "isInBackup"> {
  readonly keys: readonly KeyValue[];
  /** The cluster has skipped the revisions up to this one when it left the timeline, so they hide no deletion. Or 0. */
  readonly jumpedTo: number;
}

async function timelineOfCluster(
  target: BackupTarget,
  timelines: readonly Timeline[],
  request: RestoreRequest,
  clusterId: string,
  work: AgentWait,
): Promise<Timeline> {
  const timeline = await chooseSafely(target, timelines, request, work);
  if (request.timeline !== undefined || timelines.some((one) => one.clusterId === clusterId)) return timeline;
  throw new BackupError(
    `${target.store.name} has the backup of cluster ${timeline.clusterId}, but the endpoints belong to cluster ${clusterId}`,
    `To take the keys of that cluster, add --history ${timeline.name}.`,
  );
}

/** Opens the backup of a cluster, after its agent has had the time to save the newest writes. @throws BackupError */
export async function pastInBackup(
  head: ClusterHead,
  target: BackupTarget,
  request: RestoreRequest,
  work: AgentWait,
): Promise<BackupPast> {
  const { timeline } = request;
  const timelines = await waitForAgent(
    target,
    (newest) => timeline !== undefined || !isBehindCluster(newest, head),
    work,
  );
  const chosen = await timelineOfCluster(target, timelines, request, head.clusterId, work);
  const past = new BackupPast(target, chosen, work);
  if (isBehindCluster(chosen, head) && timeline === undefined && chosen === timelines.at(-1))
    past.warnings.add(
      `the backup ends with revision ${past.last}, but the cluster is at ${head.revision}, so check its agent`,
    );
  return past;
}

/** Returns the keys of some ranges in a backup of the client's cluster, in order. @throws BackupError */
export async function keysInBackup(
  client: Client,
  target: BackupTarget,
  request: RestoreRequest & { readonly ranges: readonly RequestRange[]; readonly lostAfter?: number | undefined },
  work: AgentWait,
): Promise<BackupKeys> {
  const head = await readHead(client, work.signal, request.ranges[0]?.key);
  const { clusterId } = head;
  const { atMs } = request;
  const hasTime = (newest: Timeline): boolean =>
    atMs === undefined || !isBehindCluster(newest, head) || newest.segments.some(({ lastMs }) => lastMs > atMs);
  const timelines = await waitForAgent(target, hasTime, work);
  const timeline = await timelineOfCluster(target, timelines, request, clusterId, work);
  const retained = retainedTimelines(timelines).find(({ name }) => name === timeline.name);
  // The command may come from a log line that is older than the last loss. It would take new writes for old ones.
  if (retained !== undefined && timeline !== timelines.at(-2) && (request.lostAfter ?? 0) > retained.shared)
    throw new BackupError(`--lost-after is too high: ${retainedText(retained)}`, retainedAdvice(target, retained));
  return await withScratchFile(async (path) => {
    const rebuilt = await rebuild(target, timeline, request, path, work);
    // An earlier state than the wanted one would delete good keys.
    const isCurrent =
      timeline === timelines.at(-1) && timeline.clusterId === clusterId && rebuilt.revision === head.revision;
    if (rebuilt.doubt !== undefined && !isCurrent) {
      throw new BackupError(
        `the backup does not know the state of that time: ${rebuilt.doubt}`,
        `The cluster is at revision ${head.revision}. The last known state before that time is --to-revision ${rebuilt.revision}. With --deleted-only, it removes no newer key.`,
      );
    }
    const after = request.lostAfter ?? rebuilt.revision;
    const { rows, later, last } = await withDatabase(path, "read", (database) => ({
      rows: liveKeys(database, request.ranges, copyBytes),
      later: rowsAfter(database, after),
      last: compactedAt(database),
    }));
    const inUse = await revisionsInUse(client, request.ranges, { after, last, revision: head.revision }, work.signal);
    for (const digest of await recordedRows(target, timeline, inUse, work.signal)) later.add(digest);
    const keys = [...rows.values()].map((row) => decodeKeyValue(row));
    const isInBackup = (state: KeyValue): boolean => later.has(digestOf(encodeKeyValue(state)));
    const jump = timeline.notes.find(({ kind, value }) => kind === "jumped" && value <= head.revision);
    const jumpedTo = timeline === timelines.at(-2) && timeline.clusterId === clusterId ? (jump?.value ?? 0) : 0;
    return { ...rebuilt, jumpedTo, isInBackup, keys: keys.sort((a, b) => compareBytes(a.key, b.key)) };
  });
}
