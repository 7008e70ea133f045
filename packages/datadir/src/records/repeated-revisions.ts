/**
 * Remembers that a restore may have repeated revisions that clients have seen.
 *
 * Suppose that you restore one backup twice, with a command for each member. Both clusters begin at the same revision. A
 * client that has seen ten writes of the first one resumes its watch after them, and would miss ten writes of the second.
 * Only a restore that takes its revision from the clock rules that out.
 */
import type { ExtensionRow, StateMachine } from "@quorate/state";

/** The row has the compacted revision at the restore. */
const key = "repeats-revisions";

export const repeatedRevisionsRow = (compactRevision: number): ExtensionRow => ({
  key,
  value: String(compactRevision),
});

/** True from such a restore until the first compaction after it. */
export function mayRepeatRevisions({ extension, store }: Pick<StateMachine, "extension" | "store">): boolean {
  const restoredAt = extension.get(key);
  return restoredAt !== undefined && store.compactRevision <= Number(restoredAt);
}
