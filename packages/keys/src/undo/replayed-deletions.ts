/** Searches a long past for large deletions. The memory follows the number of keys, and not the length of the past. */
import { textOfBytes } from "@quorate/base";
import { isMarkedForDeletion } from "../kubernetes/objects.ts";
import type { KeyPast, ReplayRequest } from "../past.ts";
import { burstsOf, type Deletion } from "./bursts.ts";

/** Keeps the deletions of the bursts that could be suggested, and the newest ones, whose burst may still grow. */
function thinned(deletions: readonly Deletion[], burstsMax: number, newestCount: number): Deletion[] {
  const kept = new Set(burstsOf(deletions, burstsMax, () => "").flatMap((burst) => burst.deletions));
  return deletions.filter((one, at) => at >= deletions.length - newestCount || kept.has(one));
}

/** @param thinAt the number of deletions at which the unimportant ones are dropped. */
export async function deletionsIn(
  past: KeyPast,
  replay: ReplayRequest,
  burstsMax: number,
  thinAt = 20_000,
): Promise<Deletion[]> {
  const live = new Map<string, Pick<Deletion, "created" | "written" | "marks">>();
  let deletions: Deletion[] = [];
  let countMax = thinAt;
  await past.replay(replay, ({ type, kv, atMs }) => {
    const key = textOfBytes(kv.key);
    const revision = kv.modRevision;
    if (type === "put") {
      const earlier = isMarkedForDeletion(kv) ? (live.get(key) ?? { written: revision - 1, marks: [] }) : undefined;
      const marks = earlier === undefined ? [] : [...earlier.marks, revision];
      live.set(key, { created: kv.createRevision, written: earlier?.written ?? revision, marks });
      return;
    }
    const life = live.get(key);
    live.delete(key);
    const begun = life?.marks[0] ?? revision;
    if (life === undefined || begun < replay.first) return;
    if (deletions.push({ ...life, key, begun, deleted: revision, atMs }) < countMax) return;
    deletions = thinned(deletions, burstsMax, thinAt / 2);
    countMax = deletions.length + thinAt / 2;
  });
  return deletions;
}
