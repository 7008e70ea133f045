import { emptyBytes } from "@quorate/base";
import { scheduledCompact, writeMark } from "./meta-keys.ts";
import type { MetaStore, RowStore } from "./ports.ts";
import { revisionKey } from "./revision.ts";

/**
 * Raises the revision of a database that no store has open, and schedules the compaction of everything older. Clients of
 * a restored cluster then never see a revision twice, and watchers that continue at an old one learn that it is gone.
 *
 * As in etcd, the new revision has a row without content, which no range shows. etcd also marks that revision as
 * compacted. Then the usual cure for NOSPACE fails at `compact`, and the alarm prevents the write that would raise the
 * revision. So the compaction ends one revision earlier, which no client has seen.
 *
 * @param latest the newest revision in `rows`.
 * @param compactsNew compact to the new revision, as etcd does.
 * @returns the new revision, and that of the compaction.
 */
export function bumpRevision(
  rows: Pick<RowStore, "put">,
  meta: MetaStore,
  latest: number,
  by: number,
  compactsNew: boolean = false,
): { revision: number; compactRevision: number } {
  const revision = latest + by;
  rows.put(revisionKey(revision, 0, false), emptyBytes);
  const compactRevision = compactsNew ? revision : Math.max(latest + 1, revision - 1);
  writeMark(meta, scheduledCompact, compactRevision);
  return { revision, compactRevision };
}
