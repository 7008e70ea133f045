import { decodeKeyValue, type KeyValue } from "@quorate/api";
import { compareBytes, copyBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type KeyRange, readHead } from "../cluster.ts";
import { BackupError } from "../errors.ts";
import { liveKeys, withDatabase } from "../format/database.ts";
import { chooseHistory, type Wish } from "../restore/point.ts";
import { rebuild, type Rebuilt } from "../restore/rebuild.ts";
import { withScratchFile } from "../scratch.ts";
import type { Target } from "../target.ts";
import type { Work } from "../work.ts";

/** Returns the keys of a range in a backup of the client's cluster, in order. @throws BackupError */
export async function keysInBackup(
  client: Client,
  target: Target,
  wish: Wish & { readonly range: KeyRange },
  work: Work,
): Promise<Rebuilt & { readonly keys: readonly KeyValue[] }> {
  const { clusterId } = await readHead(client, work.signal, wish.range.key);
  const histories = await target.existingHistories();
  const history = chooseHistory(histories, wish);
  if (wish.history === undefined && !histories.some((one) => one.clusterId === clusterId)) {
    throw new BackupError(
      `${target.store.name} has the backup of cluster ${history.clusterId}, but the endpoints belong to cluster ${clusterId}`,
      `To take the keys of that cluster, add --history ${history.name}.`,
    );
  }
  return await withScratchFile(async (path) => {
    const rebuilt = await rebuild(target, history, wish, path, work);
    const rows = await withDatabase(path, "read", (database) => liveKeys(database, wish.range, copyBytes));
    const keys = [...rows.values()].map((row) => decodeKeyValue(row));
    return { ...rebuilt, keys: keys.sort((a, b) => compareBytes(a.key, b.key)) };
  });
}
