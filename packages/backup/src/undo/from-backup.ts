import { decodeKeyValue, encodeKeyValue, type KeyValue } from "@quorate/api";
import { compareBytes, copyBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type KeyRange, readHead } from "../cluster.ts";
import { BackupError } from "../errors.ts";
import { liveKeys, rowsAfter, withDatabase } from "../format/database.ts";
import { isBehind, waitForAgent, type Waiting } from "../restore/catching-up.ts";
import { chooseSafely } from "../restore/choice.ts";
import { heldAdvice, heldHistories, heldText } from "../restore/held.ts";
import type { Wish } from "../restore/point.ts";
import { digestOf, type History } from "../format/names.ts";
import { rebuild, type Rebuilt } from "../restore/rebuild.ts";
import { withScratchFile } from "../scratch.ts";
import type { Target } from "../target.ts";
import type { Selection } from "./plan.ts";

export interface BackupKeys extends Rebuilt, Pick<Selection, "isInBackup"> {
  readonly keys: readonly KeyValue[];
  /** The cluster has skipped the revisions up to this one when it left the history, so they hide no deletion. Or 0. */
  readonly jumpedTo: number;
}

/** Returns the keys of some ranges in a backup of the client's cluster, in order. @throws BackupError */
export async function keysInBackup(
  client: Client,
  target: Target,
  wish: Wish & { readonly ranges: readonly KeyRange[]; readonly lostAfter?: number | undefined },
  work: Waiting,
): Promise<BackupKeys> {
  const head = await readHead(client, work.signal, wish.ranges[0]?.key);
  const { clusterId } = head;
  const { atMs } = wish;
  const hasTime = (newest: History): boolean =>
    atMs === undefined || !isBehind(newest, head) || newest.pieces.some(({ lastMs }) => lastMs > atMs);
  const histories = await waitForAgent(target, hasTime, work);
  const history = await chooseSafely(target, histories, wish, work);
  if (wish.history === undefined && !histories.some((one) => one.clusterId === clusterId)) {
    throw new BackupError(
      `${target.store.name} has the backup of cluster ${history.clusterId}, but the endpoints belong to cluster ${clusterId}`,
      `To take the keys of that cluster, add --history ${history.name}.`,
    );
  }
  const held = heldHistories(histories).find(({ name }) => name === history.name);
  // The command may come from a log line that is older than the last loss. It would take new writes for old ones.
  if (held !== undefined && history !== histories.at(-2) && (wish.lostAfter ?? 0) > held.shared)
    throw new BackupError(`--lost-after is too high: ${heldText(held)}`, heldAdvice(target, held));
  return await withScratchFile(async (path) => {
    const rebuilt = await rebuild(target, history, wish, path, work);
    // An earlier state than the wanted one would delete good keys.
    const isCurrent =
      history === histories.at(-1) && history.clusterId === clusterId && rebuilt.revision === head.revision;
    if (rebuilt.doubt !== undefined && !isCurrent) {
      throw new BackupError(
        `the backup does not know the state of that time: ${rebuilt.doubt}`,
        `The cluster is at revision ${head.revision}. The last known state before that time is --to-revision ${rebuilt.revision}. With --deleted-only, it removes no newer key.`,
      );
    }
    const { rows, later } = await withDatabase(path, "read", (database) => ({
      rows: liveKeys(database, wish.ranges, copyBytes),
      later: rowsAfter(database, wish.lostAfter ?? rebuilt.revision),
    }));
    const keys = [...rows.values()].map((row) => decodeKeyValue(row));
    const isInBackup = (state: KeyValue): boolean => later.has(digestOf(encodeKeyValue(state)));
    const jump = history.notes.find(({ kind, value }) => kind === "jumped" && value <= head.revision);
    const jumpedTo = history === histories.at(-2) && history.clusterId === clusterId ? (jump?.value ?? 0) : 0;
    return { ...rebuilt, jumpedTo, isInBackup, keys: keys.sort((a, b) => compareBytes(a.key, b.key)) };
  });
}
