/** Continues with a snapshot, where the events cannot follow the end of the target. */
import { DiskError } from "@quorate/base";
import { ClientError, Status } from "@quorate/client";
import { type ClusterHead, readHead } from "../cluster.ts";
import { UnrestorableError } from "../errors.ts";
import { withDatabase } from "../format/database.ts";
import type { History } from "../format/names.ts";
import { rebuild } from "../restore/rebuild.ts";
import { withScratchFile } from "../scratch.ts";
import type { AgentContext } from "./context.ts";
import { type Lineage, lineageByMarks, lineageByRows } from "./lineage.ts";
import type { Position } from "./recording.ts";
import { readSample } from "./row-sample.ts";
import { type Place, saveSnapshot } from "./snapshots.ts";

export interface FreshStart {
  readonly head: ClusterHead;
  /** The newest history, if it has the cluster's ID. */
  readonly newest: History | undefined;
  /** The name for a new history. */
  readonly next: string;
  /** False if the cluster is known to have left `newest`. */
  readonly mayContinue: boolean;
  /** The agent has followed `newest` until just now, so that needs no proof. */
  readonly wasFollowing: boolean;
}

async function findLineage(context: AgentContext, outline: History, path: string): Promise<Lineage> {
  const { target } = context;
  const revision = outline.pieces.at(-1)?.last ?? 1;
  const history = outline.isFolded ? await target.history(outline) : outline;
  return await withDatabase(path, "read", async (snapshot) => {
    // Another agent may have written more since the snapshot.
    const byMarks = async (): Promise<Lineage> =>
      lineageByMarks(
        snapshot,
        history.pieces.filter(({ last }) => last <= revision),
        await readSample(target, history.name),
      );
    if (history.pieces.some(({ isEncrypted }) => isEncrypted)) return await byMarks();
    return await withScratchFile(async (copy) => {
      try {
        await rebuild(target, history, { revision }, copy, context);
      } catch (error) {
        if (error instanceof UnrestorableError || error instanceof DiskError) return await byMarks();
        throw error;
      }
      return await withDatabase(copy, "read", (backup) => lineageByRows(snapshot, backup, revision));
    });
  });
}

export async function startWithSnapshot(context: AgentContext, start: FreshStart): Promise<Position> {
  const { client, target, signal, logger, metrics } = context;
  const { head, newest, next } = start;
  let hasOnlyJumped = false;
  const place = async (revision: number, path: string): Promise<Place> => {
    if (revision < head.revision || (await readHead(client, signal)).clusterId !== head.clusterId)
      throw new ClientError(Status.unavailable, "the snapshot has come from a member that is not current", "");
    if (newest !== undefined) {
      const lineage = await findLineage(context, newest, path);
      hasOnlyJumped = lineage.jumpedTo !== undefined;
      if (start.mayContinue && !lineage.hasParted && (lineage.isRelated || start.wasFollowing)) {
        const lostFrom = (newest.pieces.at(-1)?.last ?? 0) + 1;
        return { history: newest.name, lostFrom, reason: "the cluster has not sent the last shipped revision" };
      }
      await target.writeNote(newest.name, { kind: "parted", value: lineage.shared });
      if (lineage.jumpedTo !== undefined)
        await target.writeNote(newest.name, { kind: "jumped", value: lineage.jumpedTo });
    }
    await target.begin(next);
    return { history: next, lostFrom: 1, reason: "a history begins" };
  };
  // A target that takes no writes must not cost a member a snapshot.
  await target.begin(newest?.name ?? next);
  const base = await saveSnapshot(context, place);
  if (base.history !== next && hasOnlyJumped) {
    logger.log("info", "the cluster has raised its revision, and has all writes of the backup", {
      revision: base.last,
    });
  } else if (base.history !== next && base.last > base.lostFrom) {
    metrics.holes_total += 1;
    logger.log("warn", "a compaction or a stalled watch has left a hole in the backup", {
      first: base.lostFrom,
      last: base.last - 1,
    });
  }
  return { clusterId: head.clusterId, history: base.history, tail: base, base };
}
