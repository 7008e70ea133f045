/** Continues with a snapshot, where the events cannot follow the end of the target. */
import { DiskError } from "@quorate/base";
import { ClientError, Status } from "@quorate/client";
import { type ClusterHead, readHead } from "@quorate/keys";
import { UnrestorableError } from "../errors.ts";
import { compactedAt, withDatabase } from "../format/database.ts";
import { jumpMark } from "../format/marks.ts";
import type { Tail, Timeline } from "../format/names.ts";
import { rebuild } from "../restore/rebuild.ts";
import { withScratchFile } from "../scratch.ts";
import type { AgentContext } from "./context.ts";
import { type Ancestry, ancestryByMarks, ancestryByStates, type BackupAt, explainingJump } from "./ancestry.ts";
import type { RecordingStart } from "./recording.ts";
import { readSample } from "./row-sample.ts";
import { type SnapshotDestination, saveSnapshot } from "./snapshots.ts";

export interface FreshStart {
  readonly head: ClusterHead;
  /** The newest timeline, if it has the cluster's ID. */
  readonly newest: Timeline | undefined;
  /** The name for a new timeline. */
  readonly next: string;
  /** False if the cluster is known to have left `newest`. */
  readonly mayContinue: boolean;
  /** The agent has followed `newest` until just now, so that needs no proof. */
  readonly wasFollowing: boolean;
  /** The cluster has sent the last revision of `newest`, whose mark has another secret and the right shape. */
  readonly isAlike: boolean;
}

async function findAncestry(context: AgentContext, outline: Timeline, path: string): Promise<Ancestry> {
  const { target } = context;
  const revision = outline.segments.at(-1)?.last ?? 1;
  const timeline = outline.isFolded ? await target.timeline(outline) : outline;
  const backupAt: BackupAt = (at, use) =>
    withScratchFile(async (copy) => {
      try {
        await rebuild(target, timeline, { revision: at }, copy, context);
      } catch (error) {
        if (error instanceof UnrestorableError || error instanceof DiskError) return undefined;
        throw error;
      }
      return await withDatabase(copy, "read", use);
    });
  const isReadable = !timeline.segments.some(({ isEncrypted }) => isEncrypted);
  // Another agent may have written more since the snapshot.
  const tails = timeline.segments.filter(({ last }) => last <= revision);
  return await withDatabase(path, "read", async (snapshot) => {
    const byStates = isReadable ? await ancestryByStates(snapshot, backupAt, revision) : undefined;
    return byStates ?? ancestryByMarks(snapshot, tails, await readSample(target, timeline.name), target.marks);
  });
}

/** What has become of the revisions between the end of the target and a snapshot that continues its timeline. */
type Interval =
  | { readonly kind: "readable"; readonly after: Tail }
  | { readonly kind: "jumped"; readonly to: number }
  | { readonly kind: "lost" };

function intervalAfter(tail: Tail | undefined, { wasFollowing, isAlike }: FreshStart, path: string): Promise<Interval> {
  return withDatabase(path, "read", (snapshot): Interval => {
    // No watch repeats the revision of a jump, so only this snapshot has shown that the timeline goes on from there.
    if (tail?.mark === jumpMark && !wasFollowing && compactedAt(snapshot) <= tail.last)
      return { kind: "readable", after: tail };
    if (tail !== undefined && isAlike) return { kind: "readable", after: tail };
    const to = explainingJump(snapshot, tail?.last ?? 1);
    return to === undefined ? { kind: "lost" } : { kind: "jumped", to };
  });
}

export async function startWithSnapshot(context: AgentContext, start: FreshStart): Promise<RecordingStart> {
  const { client, target, signal, logger, metrics } = context;
  const { head, newest, next } = start;
  let interval = undefined as Interval | undefined;
  const chooseDestination = async (revision: number, path: string): Promise<SnapshotDestination> => {
    if (revision < head.revision || (await readHead(client, signal)).clusterId !== head.clusterId)
      throw new ClientError(Status.unavailable, "the snapshot has come from a member that is not current", "");
    if (newest !== undefined) {
      const ancestry = await findAncestry(context, newest, path);
      if (start.mayContinue && !ancestry.hasDiverged && (ancestry.isRelated || start.wasFollowing || start.isAlike)) {
        interval = await intervalAfter(newest.segments.at(-1), start, path);
        const lostFrom = (newest.segments.at(-1)?.last ?? 0) + 1;
        const reason = start.isAlike
          ? "an agent with another secret has written the last segment"
          : "the cluster has not sent the last shipped revision";
        return { timeline: newest.name, lostFrom, reason };
      }
      await target.writeNote(newest.name, { kind: "parted", value: ancestry.shared });
      if (ancestry.jumpedTo !== undefined)
        await target.writeNote(newest.name, { kind: "jumped", value: ancestry.jumpedTo });
    }
    await target.begin(next);
    return { timeline: next, lostFrom: 1, reason: "a timeline begins" };
  };
  // A target that takes no writes must not cost a member a snapshot.
  await target.begin(newest?.name ?? next);
  const base = await saveSnapshot(context, chooseDestination);
  if (interval?.kind === "jumped") {
    await target.writeNote(base.timeline, { kind: "raised", value: interval.to });
    logger.log("info", "the cluster has raised its revision, and has all writes of the backup", {
      revision: base.last,
    });
  } else if (interval?.kind === "lost" && base.last > base.lostFrom) {
    metrics.holes_total += 1;
    logger.log("warn", "a compaction or a stalled watch has left a gap in the backup", {
      first: base.lostFrom,
      last: base.last - 1,
    });
  }
  const tail = interval?.kind === "readable" ? interval.after : base;
  return { clusterId: head.clusterId, timeline: base.timeline, tail, base };
}
